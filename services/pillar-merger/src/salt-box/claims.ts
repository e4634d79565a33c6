// Every merger hears every request. One key in Redis says who works on a request, and then that it is answered.
import type { Redis } from 'ioredis';
import { fromRedisError } from '../bridge/redis.ts';

/** `held`: another merger works on the request. */
export type Claim = 'mine' | 'held' | 'answered';

/** `claim` and `publish` throw ColonnadeError `redis_unavailable`. */
export type Claims = {
  /** Claims a request that nobody holds, or renews this merger's claim. */
  claim(replyTo: string): Promise<Claim>;
  /** Publishes a reply, unless a merger has done so. `unheard`: the master no longer waits. */
  publish(replyTo: string, text: string): Promise<'heard' | 'unheard' | 'answered'>;
};

/** A merger that stood still for so long still learns that its requests are answered. */
const ANSWERED_MS = 60_000;

const CLAIM = `
local holder = redis.call('GET', KEYS[1])
if holder == 'answered' then return 'answered' end
if holder and holder ~= ARGV[1] then return 'held' end
redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
return 'mine'`;

// One step, so that no merger can die between the mark and the reply.
const PUBLISH = `
if redis.call('GET', KEYS[1]) == 'answered' then return 'answered' end
redis.call('SET', KEYS[1], 'answered', 'PX', ${ANSWERED_MS})
return redis.call('PUBLISH', ARGV[1], ARGV[2]) > 0 and 'heard' or 'unheard'`;

/** @param leaseMs a claim that is not renewed ends after so many milliseconds */
export function createClaims(redis: Redis, merger: string, leaseMs: number): Claims {
  const run = async <T>(script: string, replyTo: string, ...args: (string | number)[]) => {
    try {
      return (await redis.eval(script, 1, `colonnade:salt-box:${replyTo}`, ...args)) as T;
    } catch (thrown) {
      throw fromRedisError(thrown);
    }
  };
  return {
    claim: (replyTo) => run(CLAIM, replyTo, merger, leaseMs),
    publish: (replyTo, text) => run(PUBLISH, replyTo, replyTo, text),
  };
}
