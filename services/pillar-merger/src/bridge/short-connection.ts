// Health checks use connections of their own, so that they never hold up a merge.
import { addAbortListener } from 'node:events';
import type { Redis } from 'ioredis';

export async function withConnection<T>(redis: Redis, query: (redis: Redis) => Promise<T>): Promise<T> {
  try {
    // `connect` only reports that the connection closed. The error event has the reason.
    await new Promise((resolve, reject) => redis.on('error', reject).connect().then(resolve, reject));
    return await query(redis);
  } finally {
    redis.disconnect();
  }
}

/** A silent host takes seconds to time out, which must not delay a shutdown. */
export async function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T | undefined> {
  const aborted = Promise.withResolvers<undefined>();
  using _listener = addAbortListener(signal, () => aborted.resolve(undefined));
  return await Promise.race([promise, aborted.promise]);
}
