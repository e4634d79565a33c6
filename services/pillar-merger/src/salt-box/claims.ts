// Every merger receives every request. A Redis key records which merger is handling a request, and whether it has been
// answered.
import type { Redis } from 'ioredis';
import { fromRedisError } from '../bridge/redis.ts';

/** `held` means that another merger is handling the request. */
export type RequestClaimState = 'mine' | 'held' | 'answered';

/** `claim` and `publish` throw ColonnadeError `redis_unavailable`. */
export type RequestClaimStore = {
  /** Claims a request that nobody holds, or renews this merger's claim. */
  claim(replyTo: string): Promise<RequestClaimState>;
  /** Publishes a reply unless a merger already has. `unheard` means that the master has stopped waiting. */
  publish(replyTo: string, text: string): Promise<'heard' | 'unheard' | 'answered'>;
};

/** Long enough that a stalled merger still learns that its requests were answered. */
const ANSWERED_TTL_MS = 60_000;

const CLAIM_SCRIPT = `
local holder = redis.call('GET', KEYS[1])
if holder == 'answered' then return 'answered' end
if holder and holder ~= ARGV[1] then return 'held' end
redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
return 'mine'`;

// This is atomic, so a merger cannot die between marking the request and publishing the reply.
const PUBLISH_SCRIPT = `
if redis.call('GET', KEYS[1]) == 'answered' then return 'answered' end
redis.call('SET', KEYS[1], 'answered', 'PX', ${ANSWERED_TTL_MS})
return redis.call('PUBLISH', ARGV[1], ARGV[2]) > 0 and 'heard' or 'unheard'`;

/** @param leaseMs how long a claim lasts unless it is renewed */
export function createRequestClaimStore(redis: Redis, merger: string, leaseMs: number): RequestClaimStore {
  const runScript = async <T>(script: string, replyTo: string, ...args: (string | number)[]) => {
    try {
      return (await redis.eval(script, 1, `colonnade:salt-box:${replyTo}`, ...args)) as T;
    } catch (error) {
      throw fromRedisError(error);
    }
  };
  return {
    claim: (replyTo) => runScript(CLAIM_SCRIPT, replyTo, merger, leaseMs),
    publish: (replyTo, text) => runScript(PUBLISH_SCRIPT, replyTo, replyTo, text),
  };
}
