// Runs only in the thread of worker.ts. The X.509 library needs reflect-metadata to be loaded before it.
import 'reflect-metadata';
import { generateKeyPairSync, KeyObject, randomBytes, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import * as x509 from '@peculiar/x509';
import { getKeys } from 'micro-key-producer/ssh.js';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
/** A certificate begins this much earlier, for hosts whose clocks are late. */
const BACKDATE_MS = 300_000;
const COMMON_NAME_LENGTH = 64;

/** The root of a CA. `secret` is the private number of its key, 32 bytes. */
export type Root = { cert: string; secret: Uint8Array };

/** What the thread makes. Keys and certificates are PEM, and times are milliseconds. */
export const KEY_PAIRS = {
  async sshKey(_: null): Promise<{ private: string; public: string }> {
    const { privateKey, publicKey } = getKeys(randomBytes(32));
    // The library writes an empty line after the first, which OpenSSH does not.
    return { private: privateKey.replace('-----\n\n', '-----\n'), public: publicKey };
  },

  async root({ name, validMs }: { name: string; validMs: number }): Promise<Root> {
    const keys = await crypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
    const cert = await x509.X509CertificateGenerator.createSelfSigned({
      ...lifeOf(validMs),
      // Two roots of one CA are trusted side by side, and some clients tell them apart only by name.
      name: [{ CN: [`Colonnade ${name} ${randomBytes(4).toString('hex')}`] }],
      keys,
      extensions: [
        new x509.BasicConstraintsExtension(true, 0, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
        await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      ],
    });
    const { d = '' } = KeyObject.from(keys.privateKey).export({ format: 'jwk' });
    return { cert: pemOf(cert), secret: new Uint8Array(Buffer.from(d, 'base64url')) };
  },

  /** A certificate for servers and clients, with a new key. */
  async certificate(asked: { ca: string; root: Root; names: readonly string[]; validMs: number }) {
    const { ca, root, names, validMs } = asked;
    const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const spki = new x509.PublicKey(publicKey.export({ type: 'spki', format: 'der' }));
    const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
    const [first = ''] = names;
    const signer = await signerOf(root);
    const cert = await x509.X509CertificateGenerator.create({
      ...lifeOf(validMs),
      subject: [{ O: [ca] }, ...(first.length > COMMON_NAME_LENGTH ? [] : [{ CN: [first] }])],
      issuer: signer.name,
      signingKey: signer.key,
      publicKey: spki,
      extensions: [
        new x509.BasicConstraintsExtension(false, undefined, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
        new x509.ExtendedKeyUsageExtension([serverAuth, clientAuth]),
        new x509.SubjectAlternativeNameExtension(
          names.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value })),
        ),
        await x509.SubjectKeyIdentifierExtension.create(spki),
        signer.keyId,
      ],
    });
    return { key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(), cert: pemOf(cert) };
  },
};

/** Reading a root takes as long as signing, and one root signs many certificates in a row. */
let lastSigner: { cert: string; signer: Awaited<ReturnType<typeof readSigner>> } | undefined;

async function signerOf(root: Root) {
  if (lastSigner?.cert !== root.cert) lastSigner = { cert: root.cert, signer: await readSigner(root) };
  return lastSigner.signer;
}

async function readSigner({ cert, secret }: Root) {
  const { subjectName: name, publicKey } = new x509.X509Certificate(cert);
  const jwk = {
    ...new X509Certificate(cert).publicKey.export({ format: 'jwk' }),
    d: Buffer.from(secret).toString('base64url'),
  };
  const key = await crypto.subtle.importKey('jwk', jwk, ALGORITHM, false, ['sign']);
  return { name, key, keyId: await x509.AuthorityKeyIdentifierExtension.create(publicKey) };
}

function lifeOf(validMs: number) {
  const nowMs = Date.now();
  return {
    serialNumber: `01${randomBytes(15).toString('hex')}`,
    notBefore: new Date(nowMs - BACKDATE_MS),
    notAfter: new Date(nowMs + validMs),
    signingAlgorithm: ALGORITHM,
  };
}

function pemOf(cert: x509.X509Certificate): string {
  return `${cert.toString('pem').trimEnd()}\n`;
}
