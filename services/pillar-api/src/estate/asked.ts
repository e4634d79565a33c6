import { AsyncLocalStorage } from 'node:async_hooks';
import { ColonnadeError, type Operation } from '@colonnade/contracts';
import type { Principal } from '../auth/authenticate.ts';
import { runUnchecked } from './force.ts';
import { presentReason } from './reasons.ts';

/** How the running request wants to get past protections. */
export type Asked = {
  principal: Principal;
  way: 'write' | 'propose' | 'emergency';
  /** Its operation takes `propose` and `emergency`. */
  isReviewable: boolean;
};

/** Carries that from a request to its writes, so that no handler has to pass it on. */
const running = new AsyncLocalStorage<{ asked: Asked | undefined }>();

/** Runs a handler. Background work that it wakes outlives the request. @throws ColonnadeError `unprocessable` */
export async function runAsked<T>(
  { reviewable }: Operation,
  { principal, query }: { principal: Principal; query: unknown },
  handle: () => Promise<T>,
): Promise<T> {
  const isReviewable = reviewable === true;
  const held: { asked: Asked | undefined } = {
    asked: { principal, isReviewable, way: isReviewable ? readWay(query) : 'write' },
  };
  try {
    return await running.run(held, held.asked?.way === 'emergency' ? () => runUnchecked(handle) : handle);
  } finally {
    held.asked = undefined;
  }
}

function readWay(query: unknown): Asked['way'] {
  const fields = query as Record<string, unknown>;
  const [way, other] = (['propose', 'emergency'] as const).filter((field) => fields[field] === 'true');
  if (way === undefined) return 'write';
  const refuse = (why: string) => new ColonnadeError('unprocessable', `${way}: ${why}`, { field: way });
  if (other !== undefined) throw refuse(`does not go with ${other}`);
  if (presentReason() === undefined)
    throw refuse('needs a reason, in --reason or the header Colonnade-Reason');
  return way;
}

/** Undefined: no request runs. */
export function presentAsked(): Asked | undefined {
  return running.getStore()?.asked;
}
