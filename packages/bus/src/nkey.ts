import { createHmac, createPublicKey, type KeyObject, randomBytes, sign } from 'node:crypto';
import { type BusUser, ColonnadeError } from '@colonnade/contracts';
import { createEd25519Key } from '@colonnade/service-kit/ed25519';
import { Prefix } from '@nats-io/nkeys';
import type { Authenticator } from '@nats-io/transport-node';
import { decodeSeed, encodePublicKey, encodeSeed } from './nkey-codec.ts';

/** An Ed25519 key of one NATS user. The server knows only the public key, so its configuration holds no secret. */
export type UserNkey = {
  /** `SU…` in base32. The user keeps this in a file with mode 0600. */
  seed: string;
  /** `U…` in base32. This goes into the server's configuration. */
  publicKey: string;
};

/**
 * Derives the keys from an nkey seed with OpenSSL, because the pure JavaScript nkeys library is much slower.
 * @throws Error if the string is not an nkey seed
 */
export function deriveKeysFromSeed(seed: string): { privateKey: KeyObject; publicKey: string } {
  const { role, seed: rawSeed } = decodeSeed(seed);
  const privateKey = createEd25519Key(rawSeed);
  const raw = createPublicKey(privateKey).export({ format: 'der', type: 'spki' }).subarray(-32);
  return { privateKey, publicKey: encodePublicKey(role, raw) };
}

export function createUserNkey(): UserNkey {
  return parseUserNkey(encodeSeed(Prefix.User, randomBytes(32)));
}

/** The result reveals nothing about `parent`, and changes whenever that does. */
export function deriveUserNkey(parent: UserNkey, purpose: string): UserNkey {
  return parseUserNkey(encodeSeed(Prefix.User, createHmac('sha256', parent.seed).update(purpose).digest()));
}

/** @throws ColonnadeError `misconfigured` if this is not a user's nkey seed; the error never includes the seed */
export function parseUserNkey(seed: string): UserNkey {
  return { seed, publicKey: deriveUserKeys(seed).publicKey };
}

function deriveUserKeys(seed: string): ReturnType<typeof deriveKeysFromSeed> {
  try {
    const keys = deriveKeysFromSeed(seed);
    if (keys.publicKey.startsWith('U')) return keys;
  } catch {
    // Fall through to the error below, which describes a valid seed.
  }
  throw new ColonnadeError(
    'misconfigured',
    'the nkey seed is not a NATS user seed (those begin with SU); create one with "colonnade bus creds USER"',
  );
}

/**
 * Signs the server's nonce; the seed never leaves the process.
 * @param credentials a seed, or the contents of a `.creds` file
 * @throws ColonnadeError `misconfigured`
 */
export function createAuthenticator(credentials: string): Authenticator {
  const { seed, jwt } = parseCredentials(credentials);
  const { privateKey, publicKey } = deriveUserKeys(seed);
  return (nonce) => ({
    ...(jwt !== undefined && { jwt }),
    nkey: publicKey,
    sig: nonce ? sign(null, Buffer.from(nonce), privateKey).toString('base64') : '',
  });
}

function parseCredentials(text: string): { seed: string; jwt?: string } {
  // A variable from a Kubernetes Secret keeps its file's trailing newline.
  if (!/BEGIN NATS USER JWT|^\s*eyJ/u.test(text)) return { seed: text.trim() };
  const jwt = /BEGIN NATS USER JWT-+\s+(\w[\w.=-]+)/u.exec(text)?.[1];
  const seed = /BEGIN USER NKEY SEED-+\s+(SU[A-Z2-7]{56})/u.exec(text)?.[1];
  if (jwt !== undefined && seed !== undefined) return { seed, jwt };
  throw new ColonnadeError(
    'misconfigured',
    "the NATS credentials are incomplete: use the whole .creds file, with both the user's JWT and its seed",
  );
}

export function getPublicKeys(nkeys: Readonly<Record<BusUser, UserNkey>>): Record<BusUser, string> {
  const entries = Object.entries(nkeys).map(([user, { publicKey }]) => [user, publicKey]);
  return Object.fromEntries(entries) as Record<BusUser, string>;
}
