import { hash } from 'node:crypto';
import type { RateLimiter } from '@colonnade/service-kit/rate-limiter';

const toRateKey = (key: string) => `key:${hash('sha256', key)}`;

/**
 * Returns the rate-limit key for a host key or one-time token. Only crypto-kms can verify these, so they count against
 * their address until it has accepted them. That way, invalid keys cannot use up a known host's quota.
 */
export function getHostRateKey(rates: RateLimiter, key: string, address: string): string {
  const rateKey = toRateKey(key);
  return rates.has(rateKey) ? rateKey : `address:${address}`;
}

/** Gives a key its own rate limit once crypto-kms has accepted it. */
export function recordAcceptedKey(rates: RateLimiter, key: string): void {
  rates.take(toRateKey(key), 0);
}
