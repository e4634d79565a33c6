import { X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { runTool } from '@colonnade/test-support/pki';
import { DerReader, TAG } from '../src/rules/go-x509/der.ts';

type PickRandom = <T>(items: readonly T[]) => T;
/** An ASN.1 element. With `isPadded`, its length takes more bytes than DER allows. */
type Element = { tag: number; content: Buffer | Element[]; isPadded?: boolean };

const CONFIG = `[req]
distinguished_name = name
[name]
[all]
basicConstraints = critical,CA:TRUE,pathlen:1
keyUsage = keyCertSign
extendedKeyUsage = serverAuth,clientAuth
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid:always
subjectAltName = DNS:a.example,IP:10.0.0.1,email:a@a.example,URI:https://u@a.example:1/p?q,URI:spiffe://[::1]:2/p,URI://a/b
nameConstraints = permitted;DNS:.example,permitted;IP:10.0.0.0/255.0.0.0,excluded;email:a.b@b.example,excluded;URI:b.example
crlDistributionPoints = URI:http://a.example/crl
authorityInfoAccess = OCSP;URI:http://a.example/ocsp
certificatePolicies = 1.2.3.4,1.2.3.5
policyMappings = 1.2.3.4:1.2.3.6
policyConstraints = requireExplicitPolicy:1,inhibitPolicyMapping:2
inhibitAnyPolicy = 1
`;

const KEYS = [
  ...['prime256v1', 'secp224r1', 'secp384r1', 'secp521r1', 'secp256k1'].map(
    (name) => `ecparam -genkey -name ${name}`,
  ),
  'ecparam -genkey -name prime256v1 -param_enc explicit',
  'dsaparam -genkey 1024',
  ...['RSA', 'RSA-PSS', 'ED25519', 'ED448'].map((name) => `genpkey -algorithm ${name}`),
];
const TAGS = [
  1, 2, 3, 4, 5, 6, 12, 18, 19, 20, 22, 23, 24, 26, 28, 30, 31, 0x30, 0x31, 0x80, 0x81, 0x82, 0x86, 0x87,
  0xa0, 0xa1,
];
const PIECES = [
  ...'\0\x01\x02\t\n\x7f\x80\xd8\xfe\xff ."\\@:/?#%[]_*<09aZ+-',
  '',
  '..',
  '%25',
  '%41',
  '%c3',
  '//',
  '"a b"@',
  '10.0.0.1',
  '::1',
  '\xff\xff\xff\xff\x7f',
  '+0100',
  '.5',
].map((text) => Buffer.from(text, 'latin1'));

/** Creates a certificate for each kind of key, with every extension that Go looks into. */
export function createSampleCertificates(dir: string): Buffer[] {
  const config = path.join(dir, 'openssl.cnf');
  const key = path.join(dir, 'key.pem');
  writeFileSync(config, CONFIG);
  return KEYS.map((command, index) => {
    writeFileSync(key, runTool('openssl', ...command.split(' ')));
    // Dates after 2049 have another format.
    const days = index % 2 === 0 ? '30' : '30000';
    const fields = ['-subj', '/C=US/CN=sample', '-days', days, '-extensions', 'all'];
    return new X509Certificate(runTool('openssl', 'req', '-x509', '-config', config, '-key', key, ...fields))
      .raw;
  });
}

/** Changes one element of a certificate, and corrects the lengths of those around it. */
export function mutateCertificate(sample: Buffer, pick: PickRandom): Buffer {
  const root = decode(sample);
  const { element, siblings } = pick(flatten(root));
  const edit = () => {
    const bytes = Buffer.isBuffer(element.content) ? element.content : encode(element.content);
    const start = pick([...bytes.keys(), bytes.length]);
    const end = pick([start, start + 1, start + 1, bytes.length]);
    element.content = Buffer.concat([bytes.subarray(0, start), pick(PIECES), bytes.subarray(end)]);
  };
  const retag = () => Object.assign(element, { tag: pick(TAGS) });
  const otherMutations = [
    () => Object.assign(element, { isPadded: true }),
    () => siblings.push(element),
    () => siblings.splice(siblings.indexOf(element), 1),
    () => siblings.splice(1, 0, { tag: TAG.boolean, content: pick(PIECES) }),
  ];
  for (const change of pick([[edit], [edit], [edit, edit], [retag], [retag, edit], [pick(otherMutations)]]))
    change();
  return encode(root);
}

function decode(bytes: Buffer): Element[] {
  const elements: Element[] = [];
  for (const der = new DerReader(bytes, 'sample'); !der.isEmpty;) {
    const { tag, body } = der.readAny();
    const isExtensionValue = tag === TAG.octets && der.isEmpty && elements[0]?.tag === TAG.oid;
    elements.push({ tag, content: tag & 0x20 || isExtensionValue ? decode(body.rest) : body.rest });
  }
  return elements;
}

function flatten(siblings: Element[]): { element: Element; siblings: Element[] }[] {
  return siblings.flatMap((element) => [
    { element, siblings },
    ...(Buffer.isBuffer(element.content) ? [] : flatten(element.content)),
  ]);
}

function encode(elements: readonly Element[]): Buffer {
  return Buffer.concat(
    elements.flatMap(({ tag, content, isPadded }) => {
      const body = Buffer.isBuffer(content) ? content : encode(content);
      const size = body.length;
      const digits = [...(isPadded ? [0] : []), ...(size > 255 ? [size >> 8] : []), size % 256];
      const length = size < 128 && !isPadded ? digits : [0x80 + digits.length, ...digits];
      return [Buffer.from([tag, ...length]), body];
    }),
  );
}
