import { randomBytes } from 'node:crypto';
import { deriveExchangeSecret } from '@colonnade/bus';
import { DAY_MS } from '@colonnade/contracts';
import type { PreviousSecret, Subscriber } from './subscriber.ts';

/** After more rotations within a day, the oldest secrets stop signing early. */
const MAX_PREVIOUS_SECRETS = 4;

/** Derives the secret that signs a subscriber's requests. It changes with the URL and is never stored. */
export function deriveWebhookSecret(exchangeKey: string, subscriber: Subscriber): Buffer {
  return deriveSaltedSecret(exchangeKey, subscriber, subscriber.rotation?.salt);
}

/** Returns the current secret, followed by the previous ones that still sign requests. */
export function listSigningSecrets(exchangeKey: string, subscriber: Subscriber, nowMs: number): Buffer[] {
  const previousSalts = listPreviousSecrets(subscriber, nowMs).map(({ salt }) => salt);
  return [subscriber.rotation?.salt, ...previousSalts].map((salt) =>
    deriveSaltedSecret(exchangeKey, subscriber, salt),
  );
}

function deriveSaltedSecret(exchangeKey: string, { id, wants }: Subscriber, salt?: string): Buffer {
  // Receivers hold the secrets, so this text must never change.
  const suffix = salt === undefined ? '' : `#${salt}`;
  return deriveExchangeSecret(exchangeKey, `webhook ${id} ${wants.webhook ?? ''}${suffix}`);
}

/** Lists the previous secrets that still sign requests, newest first. */
export function listPreviousSecrets({ rotation }: Subscriber, nowMs: number): PreviousSecret[] {
  return rotation?.previous.filter(({ expiresAtMs }) => expiresAtMs > nowMs) ?? [];
}

export function rotateWebhookSecret(subscriber: Subscriber, nowMs: number): Subscriber {
  const replaced = { salt: subscriber.rotation?.salt, expiresAtMs: nowMs + DAY_MS };
  const previous = [replaced, ...listPreviousSecrets(subscriber, nowMs)].slice(0, MAX_PREVIOUS_SECRETS);
  return { ...subscriber, rotation: { salt: randomBytes(12).toString('hex'), previous } };
}
