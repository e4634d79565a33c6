import type { ParsedEvent } from '@colonnade/audit-log';
import { truncateEvent } from './truncate.ts';

/** An encoded event to send to the webhook. Callers extend this type to track where the event came from. */
export type WebhookEvent = {
  bytes: Uint8Array;
  /** The event's `stageTimestamp`. */
  time?: string;
};

export type SizeLimits = {
  truncate: boolean;
  maxEventBytes: number;
  maxBatchEvents: number;
  maxBatchBytes: number;
};

const LEVELS_WITH_BODIES: ReadonlySet<string> = new Set(['Request', 'RequestResponse']);

/**
 * Fits an event into the size limit by dropping its bodies, as Kubernetes does.
 * @returns undefined if the event is too large even without them
 */
export function truncateToLimit(
  bytes: Uint8Array,
  event: ParsedEvent,
  limits: SizeLimits,
): Uint8Array | undefined {
  if (!limits.truncate || bytes.length <= limits.maxEventBytes) return bytes;
  if (!LEVELS_WITH_BODIES.has(event.level)) return undefined;
  const truncated = truncateEvent(bytes);
  return truncated.length > limits.maxEventBytes ? undefined : truncated;
}

/** Splits events into lists within the batch limits. An event that exceeds the byte limit gets its own list. */
export function splitIntoBatches<T extends WebhookEvent>(
  items: readonly T[],
  { maxBatchEvents, maxBatchBytes }: SizeLimits,
): T[][] {
  const batches: T[][] = [];
  let batch: T[] = [];
  let size = 0;
  for (const item of items) {
    const isFull = batch.length >= maxBatchEvents || size + item.bytes.length > maxBatchBytes;
    if (batch.length > 0 && isFull) {
      batches.push(batch);
      batch = [];
      size = 0;
    }
    batch.push(item);
    size += item.bytes.length;
  }
  return batch.length > 0 ? [...batches, batch] : batches;
}
