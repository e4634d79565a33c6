// Runs only in the worker thread (worker.ts). reflect-metadata must be loaded before the X.509 library.
import 'reflect-metadata';
import { generateKeyPairSync, KeyObject, randomBytes, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { DAY_MS } from '@colonnade/contracts/time';
import * as x509 from '@peculiar/x509';
import { getKeys } from 'micro-key-producer/ssh.js';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
/** Certificates are backdated by this much for hosts with slow clocks. */
const BACKDATE_MS = 300_000;
const COMMON_NAME_LENGTH = 64;
/**
 * Certificates stop at their root's end, but may always last this long. Otherwise, they would be renewed constantly once
 * the root expires, and the CA could never finish the rotation that replaces it.
 */
const GRACE_MS = DAY_MS;

/** A CA's root certificate. `secret` is its key's 32-byte private scalar. */
export type CaRoot = { cert: string; secret: Uint8Array };

/** The generators that run in the worker thread. Keys and certificates are in PEM format. */
export const KEY_PAIR_GENERATORS = {
  async sshKey(_: null): Promise<{ private: string; public: string }> {
    const { privateKey, publicKey } = getKeys(randomBytes(32));
    // Unlike OpenSSH, the library writes a blank line after the header.
    return { private: privateKey.replace('-----\n\n', '-----\n'), public: publicKey };
  },

  async root({ name, validMs }: { name: string; validMs: number }): Promise<CaRoot> {
    const keys = await crypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
    const cert = await x509.X509CertificateGenerator.createSelfSigned({
      ...buildCommonCertFields(validMs),
      // Add a random suffix: during a rotation two roots are trusted at once, and some clients tell them apart only by
      // name.
      name: [{ CN: [`Colonnade ${name} ${randomBytes(4).toString('hex')}`] }],
      keys,
      extensions: [
        new x509.BasicConstraintsExtension(true, 0, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
        await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      ],
    });
    const { d = '' } = KeyObject.from(keys.privateKey).export({ format: 'jwk' });
    return { cert: toPem(cert), secret: new Uint8Array(Buffer.from(d, 'base64url')) };
  },

  /** Issues a certificate with a new key, valid for both server and client authentication. */
  async certificate(request: { ca: string; root: CaRoot; names: readonly string[]; validMs: number }) {
    const { ca, root, names, validMs } = request;
    const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const spki = new x509.PublicKey(publicKey.export({ type: 'spki', format: 'der' }));
    const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
    const [first = ''] = names;
    const signer = await getCachedSigner(root);
    const cert = await x509.X509CertificateGenerator.create({
      ...buildCommonCertFields(validMs, signer.expiresAtMs),
      subject: [{ O: [ca] }, ...(first.length > COMMON_NAME_LENGTH ? [] : [{ CN: [first] }])],
      issuer: signer.name,
      signingKey: signer.key,
      publicKey: spki,
      extensions: [
        new x509.BasicConstraintsExtension(false, undefined, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
        new x509.ExtendedKeyUsageExtension([serverAuth, clientAuth]),
        new x509.SubjectAlternativeNameExtension(names.map(toAlternativeName)),
        await x509.SubjectKeyIdentifierExtension.create(spki),
        signer.keyId,
      ],
    });
    return { key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(), cert: toPem(cert) };
  },
};

/**
 * Caches the last root, because parsing one takes as long as signing and a root often signs many certificates in a row.
 */
let lastSigner: { cert: string; signer: Awaited<ReturnType<typeof readSigner>> } | undefined;

async function getCachedSigner(root: CaRoot) {
  if (lastSigner?.cert !== root.cert) lastSigner = { cert: root.cert, signer: await readSigner(root) };
  return lastSigner.signer;
}

async function readSigner({ cert, secret }: CaRoot) {
  const { subjectName: name, publicKey, notAfter } = new x509.X509Certificate(cert);
  const jwk = {
    ...new X509Certificate(cert).publicKey.export({ format: 'jwk' }),
    d: Buffer.from(secret).toString('base64url'),
  };
  const key = await crypto.subtle.importKey('jwk', jwk, ALGORITHM, false, ['sign']);
  return {
    name,
    key,
    expiresAtMs: notAfter.getTime(),
    keyId: await x509.AuthorityKeyIdentifierExtension.create(publicKey),
  };
}

function toAlternativeName(name: string): x509.JsonGeneralName {
  const version = isIP(name);
  if (version === 0) return { type: 'dns', value: name };
  // The library misreads an IPv6 address that ends in dotted IPv4 form, so let the URL parser rewrite it in hexadecimal.
  return { type: 'ip', value: version === 4 ? name : new URL(`tcp://[${name}]`).hostname.slice(1, -1) };
}

function buildCommonCertFields(validMs: number, rootExpiresAtMs = Infinity) {
  const nowMs = Date.now();
  return {
    serialNumber: `01${randomBytes(15).toString('hex')}`,
    notBefore: new Date(nowMs - BACKDATE_MS),
    notAfter: new Date(Math.min(nowMs + validMs, Math.max(rootExpiresAtMs, nowMs + GRACE_MS))),
    signingAlgorithm: ALGORITHM,
  };
}

function toPem(cert: x509.X509Certificate): string {
  return `${cert.toString('pem').trimEnd()}\n`;
}
