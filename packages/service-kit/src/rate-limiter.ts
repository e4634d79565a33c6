/** An in-memory token bucket for each key. New buckets start full. */
export type RateLimiter = {
  /** Takes `count` tokens, or none if the bucket has fewer. */
  take(key: string, count?: number): RateLimitDecision;
  /** Whether the key has a bucket. */
  has(key: string): boolean;
};

export type RateLimitDecision = {
  allowed: boolean;
  /** The bucket's capacity. */
  limit: number;
  /** Whole tokens left. */
  remaining: number;
  /** The time until the bucket is full again or, after a refusal, until it has the requested tokens. */
  resetMs: number;
};

export type RateLimit = ({ perSecond: number } | { perMinute: number }) & {
  /** The bucket's capacity. */
  burst: number;
};

/** Beyond this many buckets, the least recently used one is evicted. */
const MAX_KEYS = 10_000;

/** @param nowMs a monotonic clock */
export function createRateLimiter(
  rate: RateLimit,
  nowMs: () => number = () => performance.now(),
): RateLimiter {
  const { burst } = rate;
  const perMs = 'perSecond' in rate ? rate.perSecond / 1000 : rate.perMinute / 60_000;
  const buckets = new Map<string, { tokens: number; atMs: number }>();
  return {
    has: (key) => buckets.has(key),
    take(key, count = 1) {
      const atMs = nowMs();
      const before = buckets.get(key) ?? { tokens: burst, atMs };
      const available = Math.min(burst, before.tokens + (atMs - before.atMs) * perMs);
      const allowed = available >= count;
      const tokens = allowed ? available - count : available;
      // A Map preserves insertion order, so its first key is the least recently used.
      buckets.delete(key);
      if (buckets.size >= MAX_KEYS) buckets.delete(buckets.keys().next().value as string);
      buckets.set(key, { tokens, atMs });
      const missing = (allowed ? burst : count) - tokens;
      return { allowed, limit: burst, remaining: Math.floor(tokens), resetMs: missing / perMs };
    },
  };
}
