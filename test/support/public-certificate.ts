import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const CA_CONFIG = `[ca]
default_ca = test
[test]
database = index
new_certs_dir = .
rand_serial = yes
default_md = sha256
unique_subject = no
copy_extensions = copy
policy = any
[any]
commonName = supplied
`;
const EC_KEY = 'ec -pkeyopt ec_paramgen_curve:P-256';
const IS_CA = 'basicConstraints=critical,CA:TRUE';

type IssueOptions = { key?: string; fromDays?: number; toDays?: number; issuer?: string };

const formatDay = (days: number): string =>
  new Date(Date.now() + days * 86_400_000).toISOString().replaceAll(/[-:T]|\.\d+/gu, '');

/** Creates a root and an intermediate CA, as a public CA has them. Their files are `root.crt` and so on, in `dir`. */
export function createPublicCa(dir: string) {
  mkdirSync(dir, { recursive: true });
  writeFileSync(path.join(dir, 'ca.cnf'), CA_CONFIG);
  writeFileSync(path.join(dir, 'index'), '');
  const openssl = (args: string): string =>
    execFileSync('openssl', args.split(' '), { cwd: dir, encoding: 'utf8', stdio: 'pipe' });
  const read = (file: string): string => readFileSync(path.join(dir, file), 'utf8');
  function sign(name: string, extensions: readonly string[], options: IssueOptions) {
    const { key = EC_KEY, fromDays = -1, toDays = 89, issuer = 'intermediate' } = options;
    const added = extensions.map((extension) => `-addext ${extension}`).join(' ');
    openssl(`req -newkey ${key} -noenc -keyout ${name}.key -subj /CN=${name} ${added} -out request`);
    const dates = `-startdate ${formatDay(fromDays)} -enddate ${formatDay(toDays)}`;
    const signer = `-cert ${issuer}.crt -keyfile ${issuer}.key`;
    openssl(`ca -batch -notext -config ca.cnf ${signer} ${dates} -in request -out ${name}.crt`);
    const leaf = read(`${name}.crt`);
    return { leaf, chain: leaf + read(`${issuer}.crt`), key: read(`${name}.key`) };
  }
  const addIntermediate = (name: string, options: IssueOptions) =>
    sign(name, [IS_CA], { ...options, issuer: 'root' });
  openssl(`req -x509 -newkey ${EC_KEY} -noenc -keyout root.key -subj /CN=root -days 999 -out root.crt`);
  return {
    root: read('root.crt'),
    intermediate: addIntermediate('intermediate', { toDays: 900 }).leaf,
    addIntermediate,
    issue: (hostname: string, options: IssueOptions = {}) =>
      sign(
        'leaf',
        [`subjectAltName=DNS:${hostname}`, 'authorityInfoAccess=caIssuers;URI:http://ca.example/ca.der'],
        options,
      ),
  };
}
