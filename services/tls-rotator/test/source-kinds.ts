import { generateKeyPairSync } from 'node:crypto';
import { type Issued, makeCa } from './pki.ts';

type Kind = { texts: Record<string, string>; leaf: string; type: string };

/** Creates source Secrets in the forms that cert-manager's issuers write and that people assemble by hand. */
export function makeSourceKinds(dir: string): Record<string, Kind> {
  const root = makeCa(dir, 'root');
  const middle = root.intermediate('middle');
  const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey;
  const pkcs1 = String(rsa.export({ type: 'pkcs1', format: 'pem' }));
  const pkcs8 = String(rsa.export({ type: 'pkcs8', format: 'pem' }));
  const ed25519 = String(generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }));
  const expired = root.issue('expired', { notAfter: '20210101000000Z' }).cert;
  const issue = (key?: string) => middle.issue('ingress', key === undefined ? {} : { key });
  const kind = (leaf: Issued, change: (leaf: Issued) => Kind['texts'], type = 'kubernetes.io/tls'): Kind => ({
    texts: { 'tls.crt': leaf.cert + middle.cert, 'tls.key': leaf.key, ...change(leaf) },
    leaf: leaf.cert,
    type,
  });
  const windows = (text: string) => `\ufeff${text.replaceAll('\n', '\r\n')}`;
  const bag = (text: string) => `Bag Attributes\n    localKeyID: 01 02\n${text}`;
  const parameters = '-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n';
  return {
    'ACME: RSA as PKCS#1, no ca.crt': kind(issue(pkcs1), () => ({})),
    'older ACME: an empty ca.crt': kind(issue(), () => ({ 'ca.crt': '' })),
    'CA issuer: Ed25519': kind(issue(ed25519), () => ({ 'ca.crt': root.cert })),
    'PKCS#8 with an additional output format': kind(issue(pkcs8), ({ cert, key }) => ({
      'tls-combined.pem': key + cert,
    })),
    'self-signed': kind(root, ({ cert }) => ({ 'tls.crt': cert, 'ca.crt': cert })),
    'no line end at the seam': kind(issue(), ({ cert }) => ({ 'tls.crt': cert.trim() + middle.cert.trim() })),
    'saved on Windows': kind(issue(), ({ cert, key }) => ({
      'tls.crt': windows(cert + middle.cert),
      'tls.key': windows(key),
    })),
    'exported from PKCS#12': kind(issue(), ({ cert, key }) => ({
      'tls.crt': [cert, middle.cert, root.cert].map(bag).join(''),
      'tls.key': bag(key),
    })),
    'Opaque, with EC PARAMETERS': kind(issue(), ({ key }) => ({ 'tls.key': parameters + key }), 'Opaque'),
    'an expired certificate in ca.crt': kind(issue(), () => ({ 'ca.crt': expired + root.cert })),
  };
}
