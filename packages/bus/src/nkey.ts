import { createPrivateKey, createPublicKey, type KeyObject, randomBytes, sign } from 'node:crypto';
import { type BusUser, ColonnadeError } from '@colonnade/contracts';
import { Prefix } from '@nats-io/nkeys';
import { Codec } from '@nats-io/nkeys/lib/codec.js';
import type { Authenticator } from '@nats-io/transport-node';

/** An Ed25519 key of one NATS user. The server knows only the public key, so its configuration holds no secret. */
export type UserNkey = {
  /** `SU…`, base32: what the user keeps in a file of mode 0600. */
  seed: string;
  /** `U…`, base32: what the server's configuration names. */
  publicKey: string;
};

/** What stands before the 32 bytes of an Ed25519 key in PKCS #8 (RFC 8410). */
const PKCS8_HEAD = Buffer.from('302e020100300506032b657004220420', 'hex');

/**
 * The keys of an nkey seed, computed by OpenSSL: the library of nkeys does it in JavaScript, far more slowly.
 * @throws Error for a text that is not an nkey seed
 */
export function openSeed(seed: string): { privateKey: KeyObject; publicKey: string } {
  const { prefix, buf } = Codec.decodeSeed(Buffer.from(seed));
  if (buf.length !== 32) throw new RangeError('a seed has 32 bytes');
  const privateKey = createPrivateKey({
    key: Buffer.concat([PKCS8_HEAD, buf]),
    format: 'der',
    type: 'pkcs8',
  });
  const raw = createPublicKey(privateKey).export({ format: 'der', type: 'spki' }).subarray(-32);
  return { privateKey, publicKey: Buffer.from(Codec.encode(prefix, raw)).toString() };
}

export function createUserNkey(): UserNkey {
  return readUserNkey(Buffer.from(Codec.encodeSeed(Prefix.User, randomBytes(32))).toString());
}

/** @throws ColonnadeError `misconfigured` when it is no seed of a user nkey; the text of the seed is not in the error */
export function readUserNkey(seed: string): UserNkey {
  let publicKey: string | undefined;
  try {
    publicKey = openSeed(seed).publicKey;
  } catch {
    // Below, with how it should look.
  }
  if (publicKey?.startsWith('U')) return { seed, publicKey };
  throw new ColonnadeError(
    'misconfigured',
    'the nkey seed is not that of a NATS user, which begins with SU; "colonnade bus creds USER" creates one',
  );
}

/** Signs the server's nonce; the seed never leaves the process. @throws ColonnadeError `misconfigured` */
export function authenticateWith(seed: string): Authenticator {
  // A variable from a Kubernetes Secret keeps the line end of its file.
  const { privateKey, publicKey } = openSeed(readUserNkey(seed.trim()).seed);
  return (nonce) => ({
    nkey: publicKey,
    sig: nonce ? sign(null, Buffer.from(nonce), privateKey).toString('base64') : '',
  });
}

/** What `renderNatsConfig` takes. */
export function publicKeysOf(nkeys: Readonly<Record<BusUser, UserNkey>>): Record<BusUser, string> {
  const entries = Object.entries(nkeys).map(([user, { publicKey }]) => [user, publicKey]);
  return Object.fromEntries(entries) as Record<BusUser, string>;
}
