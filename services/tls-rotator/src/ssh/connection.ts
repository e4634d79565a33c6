import { createPrivateKey, type KeyObject, randomBytes } from 'node:crypto';
import type { Duplex } from 'node:stream';
import { ColonnadeError } from '@colonnade/contracts';
import type { KnownHost } from './known-hosts.ts';

export type SshTarget = {
  host: string;
  port: number;
  user: string;
  privateKey: string;
  knownHosts: readonly KnownHost[];
};
export type SshResult = { code: number; stdout: string; stderr: string };

export type SshConnection = AsyncDisposable & {
  /** @throws ColonnadeError `unavailable` if the connection drops or the command times out */
  run(command: string, input: string, timeoutMs: number): Promise<SshResult>;
  /**
   * Opens a stream from the node to one of its own addresses.
   * @throws ColonnadeError `unavailable`
   */
  forward(host: string, port: number): Promise<Duplex>;
  /** Whether sshd has refused a `forward` because of its configuration. */
  refusesForwarding(): boolean;
  isOpen(): boolean;
};

export function joinHostPort(host: string, port: number): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

const MAX_OUTPUT_BYTES = 1024 * 1024;

/**
 * Collects a program's output up to a limit. It is decoded at the end, because a character may be split across chunks.
 */
export function createOutputCollector() {
  const chunks: Buffer[] = [];
  let bytes = 0;
  return {
    append(chunk: Buffer) {
      if (bytes < MAX_OUTPUT_BYTES) chunks.push(chunk);
      bytes += chunk.length;
    },
    text: () => Buffer.concat(chunks).toString('utf8'),
  };
}

/**
 * Returns a private key in a format that the SSH library can read. OpenSSH and legacy PEM keys pass through unchanged,
 * and PKCS#8 keys are converted.
 * @throws ColonnadeError `unprocessable` if the key is unreadable, encrypted, or of a type that SSH does not support
 */
export function normalizeSshKey(text: string): string {
  if (!/-----BEGIN PRIVATE KEY-----/u.test(text)) return text;
  let key: KeyObject;
  try {
    key = createPrivateKey(text);
  } catch {
    throw new ColonnadeError('unprocessable', 'the SSH key is not a readable PKCS#8 key', {
      field: 'privateKey',
    });
  }
  if (key.asymmetricKeyType === 'rsa') return key.export({ type: 'pkcs1', format: 'pem' }).toString();
  if (key.asymmetricKeyType === 'ec') return key.export({ type: 'sec1', format: 'pem' }).toString();
  if (key.asymmetricKeyType === 'ed25519') return encodeOpenSshKey(key);
  throw new ColonnadeError(
    'unprocessable',
    `the SSH key has an unsupported type: ${key.asymmetricKeyType ?? 'unknown'}`,
    { field: 'privateKey' },
  );
}

/**
 * Encodes a key in OpenSSH's own format (PROTOCOL.key), which is the only format that SSH programs accept for Ed25519
 * keys.
 */
function encodeOpenSshKey(key: KeyObject): string {
  const { x = '', d = '' } = key.export({ format: 'jwk' });
  const publicBytes = Buffer.from(x, 'base64url');
  const privateBytes = Buffer.from(d, 'base64url');
  const publicKey = encodeFields('ssh-ed25519', publicBytes);
  const check = randomBytes(4);
  const plain = Buffer.concat([
    check,
    check,
    publicKey,
    encodeFields(Buffer.concat([privateBytes, publicBytes]), ''),
  ]);
  const padding = Buffer.from([1, 2, 3, 4, 5, 6, 7]).subarray(0, (8 - (plain.length % 8)) % 8);
  const unencrypted = encodeFields('none', 'none', '');
  const keyCount = Buffer.from([0, 0, 0, 1]);
  const keys = encodeFields(publicKey, Buffer.concat([plain, padding]));
  const payload = Buffer.concat([Buffer.from('openssh-key-v1\0'), unencrypted, keyCount, keys]);
  const lines = payload.toString('base64').match(/.{1,70}/gu) ?? [];
  return `-----BEGIN OPENSSH PRIVATE KEY-----\n${lines.join('\n')}\n-----END OPENSSH PRIVATE KEY-----\n`;
}

/** Concatenates the parts, prefixing each with its length. */
function encodeFields(...parts: readonly (string | Buffer)[]): Buffer {
  const chunks = parts.map(Buffer.from).flatMap((bytes) => {
    const length = Buffer.alloc(4);
    length.writeUInt32BE(bytes.length);
    return [length, bytes];
  });
  return Buffer.concat(chunks);
}
