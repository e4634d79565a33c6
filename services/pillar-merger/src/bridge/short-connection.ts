// Health checks use connections of their own, so that they never hold up a merge.
import { addAbortListener } from 'node:events';
import type { Redis } from 'ioredis';

export async function withConnection<T>(redis: Redis, ask: (redis: Redis) => Promise<T>): Promise<T> {
  try {
    // `connect` only reports that the connection closed. The error event has the reason.
    await new Promise((resolve, reject) => redis.on('error', reject).connect().then(resolve, reject));
    return await ask(redis);
  } finally {
    redis.disconnect();
  }
}

/** A silent host takes seconds to time out, which must not delay a shutdown. */
export async function unlessAborted<T>(answer: Promise<T>, signal: AbortSignal): Promise<T | undefined> {
  const stopped = Promise.withResolvers<undefined>();
  using _listener = addAbortListener(signal, () => stopped.resolve(undefined));
  return await Promise.race([answer, stopped.promise]);
}
