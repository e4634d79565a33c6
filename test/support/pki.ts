import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';

/** A test certificate and its key, generated with `openssl`. */
export type IssuedCertificate = { cert: string; key: string; certFile: string; keyFile: string };
export type TestCa = IssuedCertificate & {
  issue(name: string, options?: IssueOptions): IssuedCertificate;
  intermediate(name: string): TestCa;
};
type IssueOptions = {
  names?: readonly string[];
  /** The private key in PEM. Defaults to a new P-256 key. */
  key?: string;
  /** Both times use the `openssl` format YYYYMMDDHHMMSSZ. */
  notBefore?: string;
  notAfter?: string;
};

let serial = 0;

/**
 * Creates a self-signed certificate authority.
 * @param serial OpenSSL accepts a negative serial number, but Go rejects it
 */
export function createTestCa(dir: string, name: string, serial?: string): TestCa {
  const files = allocatePaths(dir, name);
  generateKey(files.keyFile);
  const serialArgs = serial === undefined ? [] : ['-set_serial', serial];
  const { keyFile, certFile } = files;
  openssl(
    'req',
    '-x509',
    '-new',
    '-key',
    keyFile,
    '-subj',
    `/CN=${name}`,
    '-days',
    '30',
    ...serialArgs,
    '-out',
    certFile,
  );
  return loadTestCa(dir, files);
}

/** Returns a CA certificate that expires in the given number of days. */
export function createExpiringCa(dir: string, days: number): string {
  const files = allocatePaths(dir, 'expiring');
  generateKey(files.keyFile);
  const { keyFile, certFile } = files;
  openssl('req', '-x509', '-new', '-key', keyFile, '-subj', '/CN=old', '-days', `${days}`, '-out', certFile);
  return readIssued(files).cert;
}

/** Formats a time for `notBefore` or `notAfter`. */
export const formatDaysFromNow = (days: number): string =>
  new Date(Date.now() + days * 86_400_000).toISOString().replaceAll(/[-:T]|\.\d+/gu, '');

/** Issues certificates with an existing CA. */
export function loadTestCa(dir: string, files: { certFile: string; keyFile: string }): TestCa {
  const sign = (name: string, extensions: string, { notBefore, notAfter, key }: IssueOptions) => {
    const leafFiles = allocatePaths(dir, name);
    if (key === undefined) generateKey(leafFiles.keyFile);
    else writeFileSync(leafFiles.keyFile, key);
    const request = `${leafFiles.certFile}.csr`;
    const config = `${leafFiles.certFile}.ext`;
    writeFileSync(config, extensions);
    openssl('req', '-new', '-key', leafFiles.keyFile, '-subj', `/CN=${name}`, '-out', request);
    const times =
      notAfter === undefined
        ? ['-days', '20']
        : ['-startdate', notBefore ?? '20200101000000Z', '-enddate', notAfter];
    if (notAfter === undefined)
      openssl(
        'x509',
        '-req',
        '-in',
        request,
        '-CA',
        files.certFile,
        '-CAkey',
        files.keyFile,
        '-CAcreateserial',
        ...times,
        '-extfile',
        config,
        '-out',
        leafFiles.certFile,
      );
    else signWithDates(dir, { request, config, certFile: leafFiles.certFile, ca: files, times });
    return leafFiles;
  };
  return {
    ...readIssued(files),
    issue(name, options = {}) {
      const names = options.names ?? ['DNS:localhost', 'IP:127.0.0.1'];
      return readIssued(
        sign(name, `subjectAltName=${names.join(',')}\nextendedKeyUsage=serverAuth,clientAuth\n`, options),
      );
    },
    intermediate: (name) =>
      loadTestCa(dir, sign(name, 'basicConstraints=critical,CA:TRUE\nkeyUsage=keyCertSign\n', {})),
  };
}

/** Uses `openssl ca`, the only command that can set dates in the past. */
function signWithDates(
  dir: string,
  job: {
    request: string;
    config: string;
    certFile: string;
    ca: { certFile: string; keyFile: string };
    times: string[];
  },
): void {
  const database = path.join(dir, `db-${serial++}`);
  writeFileSync(database, '');
  const config = `${database}.conf`;
  writeFileSync(
    config,
    `[ca]\ndefault_ca=d\n[d]\ndatabase=${database}\nnew_certs_dir=${dir}\nrand_serial=yes\ndefault_md=sha256\npolicy=p\nunique_subject=no\n[p]\ncommonName=supplied\n`,
  );
  openssl(
    'ca',
    '-batch',
    '-notext',
    '-config',
    config,
    '-cert',
    job.ca.certFile,
    '-keyfile',
    job.ca.keyFile,
    '-in',
    job.request,
    ...job.times,
    '-extfile',
    job.config,
    '-out',
    job.certFile,
  );
}

function allocatePaths(dir: string, name: string) {
  const base = path.join(dir, `${name.replaceAll(/[^a-z0-9-]/giu, '_')}-${serial++}`);
  return { certFile: `${base}.crt`, keyFile: `${base}.key` };
}

function readIssued({ certFile, keyFile }: { certFile: string; keyFile: string }): IssuedCertificate {
  return { certFile, keyFile, cert: readFileSync(certFile, 'utf8'), key: readFileSync(keyFile, 'utf8') };
}

function generateKey(file: string): void {
  openssl('ecparam', '-name', 'prime256v1', '-genkey', '-noout', '-out', file);
}

export function runTool(program: string, ...args: string[]): string {
  return execFileSync(program, args, { stdio: ['ignore', 'pipe', 'pipe'] }).toString();
}

function openssl(...args: string[]): void {
  runTool('openssl', ...args);
}

/** Returns the SHA-256 of the first certificate in a PEM string, formatted as in a status. */
export function getFingerprint(pem: string): string {
  return new X509Certificate(pem).fingerprint256.replaceAll(':', '').toLowerCase();
}
