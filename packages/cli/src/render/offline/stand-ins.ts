// Builds stand-ins for generated values. Each is derived from its seed alone, so it is stable, and it is not secret.
import { createECDH, createHash, createPrivateKey, createPublicKey, hash } from 'node:crypto';
import { isIP } from 'node:net';
import { p256 } from '@noble/curves/nist.js';
import { getKeys } from 'micro-key-producer/ssh.js';

/** Every stand-in contains this word. It has only letters, so that it fits into a generated password. */
const STAND_IN_MARKER = 'STANDIN';
/** Parsers of keys and certificates ignore any text after the END line. */
const TRAILER = `${STAND_IN_MARKER}: made for tests by colonnade render. Anyone can derive the key.\n`;

function deriveBytes(seed: string, length: number): Buffer {
  return createHash('shake256', { outputLength: length }).update(seed).digest();
}

export function fakePassword(seed: string, length = 32): string {
  return `${STAND_IN_MARKER}${deriveBytes(seed, length).toString('hex')}`.slice(0, length);
}

export function fakeSshKey(seed: string): { private: string; public: string } {
  const { privateKey, publicKey } = getKeys(deriveBytes(seed, 32), STAND_IN_MARKER, deriveBytes(seed, 4));
  // Unlike OpenSSH, the library writes a blank line after the header.
  return {
    private: `${privateKey.replace('-----\n\n', '-----\n').trimEnd()}\n${TRAILER}`,
    public: publicKey,
  };
}

/** Issues a certificate that never expires, for servers and clients. CAs with the same name share one root. */
export function fakeCertificate(
  seed: string,
  ca: string,
  names: readonly string[],
): { key: string; cert: string; ca: string } {
  const root = roots.get(ca) ?? createRoot(ca);
  roots.set(ca, root);
  const { privateKey, publicKey } = deriveKeys(seed);
  const [first = ''] = names;
  const cert = sign(
    root,
    encodeDistinguishedName(first.length > COMMON_NAME_LENGTH ? STAND_IN_MARKER : first),
    publicKey,
    [
      extension('551d13', sequence(), CRITICAL), // basicConstraints: not a CA
      extension('551d0f', hex('03020780'), CRITICAL), // keyUsage: digitalSignature
      extension('551d25', sequence(oid('2b06010505070301'), oid('2b06010505070302'))), // serverAuth, clientAuth
      extension('551d11', sequence(...names.map(encodeAlternativeName))),
      extension('551d23', sequence(der(0x80, root.keyId))),
    ],
  );
  return { key: `${privateKey.export({ type: 'pkcs8', format: 'pem' })}${TRAILER}`, cert, ca: root.cert };
}

// The X.509 library that crypto-kms uses can't sign reproducibly, so these certificates are assembled from DER here.

type Issuer = { name: Buffer; secret: Buffer; keyId: Buffer };

const COMMON_NAME_LENGTH = 64;
const CRITICAL = hex('0101ff');
const ECDSA_WITH_SHA256 = sequence(oid('2a8648ce3d040302'));
const UNLIMITED_VALIDITY = sequence(
  der(0x17, Buffer.from('200101000000Z')),
  der(0x18, Buffer.from('99991231235959Z')),
);

const roots = new Map<string, Issuer & { cert: string }>();

function createRoot(ca: string): Issuer & { cert: string } {
  const { secret, publicKey } = deriveKeys(`ca ${ca}`);
  const issuer = {
    name: encodeDistinguishedName(`${STAND_IN_MARKER} ${ca}`.slice(0, COMMON_NAME_LENGTH)),
    secret,
    keyId: computeKeyId(publicKey),
  };
  const cert = sign(issuer, issuer.name, publicKey, [
    extension('551d13', sequence(hex('0101ff')), CRITICAL), // basicConstraints: a CA
    extension('551d0f', hex('03020106'), CRITICAL), // keyUsage: keyCertSign, cRLSign
  ]);
  return { ...issuer, cert };
}

function deriveKeys(seed: string) {
  // The leading 1 keeps the number within the curve's order.
  const secret = Buffer.concat([hex('01'), deriveBytes(seed, 31)]);
  const curve = createECDH('prime256v1');
  curve.setPrivateKey(secret);
  const point = curve.getPublicKey();
  const d = secret.toString('base64url');
  const x = point.subarray(1, 33).toString('base64url');
  const y = point.subarray(33).toString('base64url');
  const privateKey = createPrivateKey({ format: 'jwk', key: { kty: 'EC', crv: 'P-256', d, x, y } });
  return {
    secret,
    privateKey,
    publicKey: createPublicKey(privateKey).export({ type: 'spki', format: 'der' }),
  };
}

function sign(issuer: Issuer, subject: Buffer, publicKey: Buffer, extensions: readonly Buffer[]): string {
  const keyId = computeKeyId(publicKey);
  const body = sequence(
    hex('a003020102'), // version 3
    der(0x02, hex('01'), keyId.subarray(0, 15)), // serial number
    ECDSA_WITH_SHA256,
    issuer.name,
    UNLIMITED_VALIDITY,
    subject,
    publicKey,
    der(0xa3, sequence(...extensions, extension('551d0e', der(0x04, keyId)))),
  );
  // Unlike node:crypto, this library derives the nonce from the message (RFC 6979).
  const signature = p256.sign(body, issuer.secret, { format: 'der' });
  const base64 = sequence(body, ECDSA_WITH_SHA256, der(0x03, hex('00'), signature)).toString('base64');
  return `-----BEGIN CERTIFICATE-----\n${base64.replaceAll(/.{1,64}/gu, '$&\n')}-----END CERTIFICATE-----\n${TRAILER}`;
}

function computeKeyId(publicKey: Buffer): Buffer {
  return hash('sha256', publicKey, 'buffer').subarray(0, 20);
}

function encodeDistinguishedName(commonName: string): Buffer {
  const encodeAttribute = (type: string, text: string) =>
    der(0x31, sequence(oid(type), der(0x0c, Buffer.from(text))));
  return sequence(encodeAttribute('55040a', STAND_IN_MARKER), encodeAttribute('550403', commonName));
}

function encodeAlternativeName(name: string): Buffer {
  const version = isIP(name);
  if (version === 0 || name.includes('%')) return der(0x82, Buffer.from(name));
  if (version === 4) return der(0x87, Buffer.from(name.split('.').map(Number)));
  // The URL parser rewrites an embedded IPv4 address as hexadecimal groups.
  const [head = '', tail = ''] = new URL(`http://[${name}]`).hostname
    .slice(1, -1)
    .split('::')
    .map((half) =>
      half
        .split(':')
        .map((group) => group.padStart(4, '0'))
        .join(''),
    );
  return der(0x87, hex(head + tail.padStart(32 - head.length, '0')));
}

function extension(id: string, value: Buffer, ...flags: readonly Buffer[]): Buffer {
  return sequence(oid(id), ...flags, der(0x04, value));
}

function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const size =
    length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from([tag, ...size]), content]);
}

function sequence(...parts: readonly Uint8Array[]): Buffer {
  return der(0x30, ...parts);
}

function oid(digits: string): Buffer {
  return der(0x06, hex(digits));
}

function hex(digits: string): Buffer {
  return Buffer.from(digits, 'hex');
}
