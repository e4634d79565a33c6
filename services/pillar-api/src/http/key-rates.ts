import { hash } from 'node:crypto';
import type { RateLimiter } from '@colonnade/service-kit/rate-limiter';

const ownRateKey = (key: string) => `key:${hash('sha256', key)}`;

/**
 * The rate that a host's key or a one-time token counts against. Only crypto-kms can check them, so they share the rate
 * of their address until it has accepted them. Wrong keys then use up no rate of a known host.
 */
export function rateKeyOfHost(rates: RateLimiter, key: string, address: string): string {
  const own = ownRateKey(key);
  return rates.has(own) ? own : `address:${address}`;
}

/** Gives a key that crypto-kms has accepted a rate of its own. */
export function noteAcceptedKey(rates: RateLimiter, key: string): void {
  rates.take(ownRateKey(key), 0);
}
