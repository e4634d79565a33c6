import { setImmediate as yieldToEventLoop } from 'node:timers/promises';
import {
  type CallContext,
  ColonnadeError,
  type ErrorCode,
  LIMITS,
  remainingMs,
  toColonnadeError,
} from '@colonnade/contracts';
import type { Value } from '@colonnade/value';

export type ItemResult<R> =
  { ok: true; result: R } | { ok: false; error: { code: ErrorCode; message: string } };

/** How long a batch may block the event loop before yielding. */
const SLICE_MS = 5;

/**
 * Processes each item independently, so an invalid item gets an error while the rest get results. Yields to other
 * requests along the way, and stops when the caller's deadline passes.
 * @throws ColonnadeError `expired`, or `internal` for a bug
 */
export async function processEachItem<I, R>(
  items: readonly I[],
  call: CallContext,
  processItem: (item: I) => R | Promise<R>,
): Promise<ItemResult<R>[]> {
  const results: ItemResult<R>[] = [];
  let sliceStartMs = performance.now();
  for (const item of items) {
    if (performance.now() - sliceStartMs > SLICE_MS) {
      await yieldToEventLoop();
      sliceStartMs = performance.now();
    }
    if (remainingMs(call) === 0) throw new ColonnadeError('expired', 'the request ran out of time');
    try {
      const result = processItem(item);
      // Merges use this path too, so avoid awaiting their synchronous results.
      results.push({ ok: true, result: result instanceof Promise ? await result : result });
    } catch (error) {
      results.push(toItemError(error));
    }
  }
  return results;
}

function toItemError(error: unknown): ItemResult<never> {
  const { code, message } = toColonnadeError(error);
  if (code === 'internal') throw error;
  return { ok: false, error: { code, message } };
}

export function countOutcomes(results: readonly ItemResult<unknown>[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const result of results) {
    const code = result.ok ? 'ok' : result.error.code;
    counts.set(code, (counts.get(code) ?? 0) + 1);
  }
  return counts;
}

export function buildOutcomeAnnotations(results: readonly ItemResult<unknown>[]): Record<string, string> {
  const entries = [...countOutcomes(results)].map(([code, count]) => [
    `colonnade/items-${code}`,
    String(count),
  ]);
  return Object.fromEntries(entries);
}

/** @throws ColonnadeError `too_large` if the batch's reply wouldn't fit in a message */
export function checkBatchBytes(items: readonly { enc: Value }[]): void {
  const bytes = items.reduce((sum, { enc }) => sum + estimateSealedSize(enc), 0);
  if (bytes <= LIMITS.kmsBatchBytes) return;
  throw new ColonnadeError('too_large', `the batch is over ${LIMITS.kmsBatchBytes} bytes; split it`);
}

/** Estimates a stored value's size in a message by adding up the lengths of its strings. */
function estimateSealedSize(enc: Value): number {
  if (typeof enc === 'string') return enc.length;
  if (typeof enc !== 'object' || enc === null) return 0;
  return Object.values(enc).reduce<number>((sum, part) => sum + estimateSealedSize(part), 0);
}
