import { generateKeyPairSync } from 'node:crypto';
import { createTestCa, type IssuedCertificate } from '@colonnade/test-support/pki';

type SourceKind = { texts: Record<string, string>; leaf: string; type: string };

/** Creates source Secrets in the forms that cert-manager's issuers write and that people assemble by hand. */
export function createSourceKinds(dir: string): Record<string, SourceKind> {
  const root = createTestCa(dir, 'root');
  const intermediate = root.intermediate('middle');
  const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey;
  const pkcs1 = String(rsa.export({ type: 'pkcs1', format: 'pem' }));
  const pkcs8 = String(rsa.export({ type: 'pkcs8', format: 'pem' }));
  const ed25519 = String(generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }));
  const expired = root.issue('expired', { notAfter: '20210101000000Z' }).cert;
  const issue = (key?: string) => intermediate.issue('ingress', key === undefined ? {} : { key });
  const buildKind = (
    leaf: IssuedCertificate,
    change: (leaf: IssuedCertificate) => SourceKind['texts'],
    type = 'kubernetes.io/tls',
  ): SourceKind => ({
    texts: { 'tls.crt': leaf.cert + intermediate.cert, 'tls.key': leaf.key, ...change(leaf) },
    leaf: leaf.cert,
    type,
  });
  const toWindowsText = (text: string) => `\ufeff${text.replaceAll('\n', '\r\n')}`;
  const addBagAttributes = (text: string) => `Bag Attributes\n    localKeyID: 01 02\n${text}`;
  const parameters = '-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n';
  return {
    'ACME: RSA as PKCS#1, no ca.crt': buildKind(issue(pkcs1), () => ({})),
    'older ACME: an empty ca.crt': buildKind(issue(), () => ({ 'ca.crt': '' })),
    'CA issuer: Ed25519': buildKind(issue(ed25519), () => ({ 'ca.crt': root.cert })),
    'PKCS#8 with an additional output format': buildKind(issue(pkcs8), ({ cert, key }) => ({
      'tls-combined.pem': key + cert,
    })),
    'self-signed': buildKind(root, ({ cert }) => ({ 'tls.crt': cert, 'ca.crt': cert })),
    'no line end at the seam': buildKind(issue(), ({ cert }) => ({
      'tls.crt': cert.trim() + intermediate.cert.trim(),
    })),
    'saved on Windows': buildKind(issue(), ({ cert, key }) => ({
      'tls.crt': toWindowsText(cert + intermediate.cert),
      'tls.key': toWindowsText(key),
    })),
    'exported from PKCS#12': buildKind(issue(), ({ cert, key }) => ({
      'tls.crt': [cert, intermediate.cert, root.cert].map(addBagAttributes).join(''),
      'tls.key': addBagAttributes(key),
    })),
    'Opaque, with EC PARAMETERS': buildKind(
      issue(),
      ({ key }) => ({ 'tls.key': parameters + key }),
      'Opaque',
    ),
    'an expired certificate in ca.crt': buildKind(issue(), () => ({ 'ca.crt': expired + root.cert })),
  };
}
