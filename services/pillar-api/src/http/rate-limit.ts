import { ColonnadeError } from '@colonnade/contracts';
import type { RateLimiter } from '@colonnade/service-kit/rate-limiter';
import type { FastifyReply } from 'fastify';

/**
 * Counts a request and reports the remaining quota in RateLimit headers, using the form of
 * draft-ietf-httpapi-ratelimit-headers that most clients understand.
 * @throws ColonnadeError `rate_limited`
 */
export function enforceRateLimit(rates: RateLimiter, key: string, reply: FastifyReply, count = 1): void {
  const { allowed, limit, remaining, resetMs } = rates.take(key, count);
  const resetS = Math.ceil(resetMs / 1000);
  reply.header('ratelimit-limit', String(limit));
  reply.header('ratelimit-remaining', String(remaining));
  reply.header('ratelimit-reset', String(resetS));
  if (allowed) return;
  reply.header('retry-after', String(Math.max(1, resetS)));
  const source = reply.request.principal === undefined ? 'from this address' : 'with this token';
  throw new ColonnadeError('rate_limited', `too many requests ${source}: see GET /limits`);
}
