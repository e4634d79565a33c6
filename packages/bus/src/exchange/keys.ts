import { createHmac, randomUUID, sign } from 'node:crypto';
import { ColonnadeError } from '@colonnade/contracts';
import { fromSeed, Prefix } from '@nats-io/nkeys';
import { deriveKeysFromSeed } from '../nkey.ts';
import { encodeSeed } from '../nkey-codec.ts';

/** The accounts in which pillar-api has a user: for inboxes, for logins, and for disconnecting clients. */
export type InternalAccount = 'EXCHANGE' | 'AUTH' | 'SYS';

const MIN_KEY_CHARACTERS = 32;

/**
 * Derives 32 bytes for each purpose, so that operators only manage one secret.
 * @throws ColonnadeError `misconfigured`
 */
export function deriveExchangeSecret(key: string, purpose: string): Buffer {
  if (key.length >= MIN_KEY_CHARACTERS) return createHmac('sha256', key).update(purpose).digest();
  throw new ColonnadeError(
    'misconfigured',
    `the exchange key must be at least ${MIN_KEY_CHARACTERS} characters long; create one with "colonnade bus exchange"`,
  );
}

/** The nkey of pillar-api's user in an account. */
export function deriveExchangeUserKey(key: string, account: InternalAccount) {
  return fromSeed(Buffer.from(encodeSeed(Prefix.User, deriveExchangeSecret(key, account))));
}

/** Signs the JWTs that admit a client. */
export function createJwtIssuer(key: string) {
  const seed = encodeSeed(Prefix.Account, deriveExchangeSecret(key, 'issuer'));
  const { privateKey, publicKey } = deriveKeysFromSeed(seed);
  return {
    publicKey,
    signJwt(claims: object): string {
      const payload = { ...claims, jti: randomUUID(), iat: Math.floor(Date.now() / 1000), iss: publicKey };
      const text = [{ typ: 'JWT', alg: 'ed25519-nkey' }, payload]
        .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
        .join('.');
      return `${text}.${sign(null, Buffer.from(text), privateKey).toString('base64url')}`;
    },
  };
}
