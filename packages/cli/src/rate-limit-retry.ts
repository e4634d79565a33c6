import { setTimeout as sleep } from 'node:timers/promises';
import { ColonnadeError } from '@colonnade/contracts';
import type { Session } from './session.ts';

/** Waits and retries when rate-limited, because updating thousands of minions exceeds a caller's burst limit. */
export async function retryIfRateLimited<T>(session: Session, send: () => Promise<T>): Promise<T> {
  try {
    return await send();
  } catch (error) {
    if (!(error instanceof ColonnadeError) || error.code !== 'rate_limited') throw error;
    await sleep(1000, undefined, { signal: session.signal });
    return await retryIfRateLimited(session, send);
  }
}
