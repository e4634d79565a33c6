import { randomUUID } from 'node:crypto';
import { LIMITS } from '@colonnade/contracts';

/** Sends records in batches. `add` resolves once the stream has the record, and rejects if that is not confirmed. */
export type Batcher = {
  /** @param event one encoded Event */
  add(event: Uint8Array): Promise<void>;
};

export type AuditBatch = { msgId: string; payload: Uint8Array; count: number };

/**
 * Stores a batch with one acknowledgement. `isRetry` means that an earlier attempt may have stored it under the same
 * ID.
 */
export type BatchPublisher = {
  publishBatch(batch: AuditBatch, options?: { isRetry: boolean }): Promise<void>;
};

export type BatcherOptions = {
  send: (batch: AuditBatch, events: readonly Uint8Array[]) => Promise<void>;
  maxRecords?: number;
  maxBytes?: number;
  maxInFlight?: number;
  /**
   * The longest that a record waits for the batches in flight before it is sent anyway. By default there is no limit.
   */
  maxWaitMs?: number;
  /**
   * Defers sending by a microtask, so that records added synchronously share a batch even when nothing is in flight.
   */
  coalesce?: boolean;
  /**
   * For records that no caller waits for: the first record waits up to this many milliseconds for others, or until
   * `flushCount` are queued. 0 disables the wait.
   */
  lingerMs?: number;
  flushCount?: number;
};

type QueuedRecord = { event: Uint8Array; resolve: () => void; reject: (error: unknown) => void };

const HEAD = Buffer.from('{"apiVersion":"audit.k8s.io/v1","items":[');
const TAIL = Buffer.from('],"kind":"EventList","metadata":{}}');
const COMMA = Buffer.from(',');

/**
 * Implements group commit. When nothing is in flight, a record is sent immediately. Records that arrive in the meantime
 * are sent together as one EventList, with one acknowledgement. No record waits for a timer, and under load the stream
 * stores hundreds of records per write.
 */
export function createBatcher(options: BatcherOptions): Batcher {
  const { send, maxRecords = 500, maxBytes = LIMITS.natsPayloadBytes, maxInFlight = 2 } = options;
  const { lingerMs = 0, flushCount = maxRecords, maxWaitMs } = options;
  let queue: QueuedRecord[] = [];
  let inFlight = 0;
  let timer: NodeJS.Timeout | undefined;
  let maxWaitTimer: NodeJS.Timeout | undefined;

  const dispatch = async () => {
    const batch = takeBatch(queue, maxRecords, maxBytes - HEAD.length - TAIL.length);
    queue = queue.slice(batch.length);
    if (queue.length === 0) {
      clearTimeout(maxWaitTimer);
      maxWaitTimer = undefined;
    }
    inFlight += 1;
    try {
      const events = batch.map(({ event }) => event);
      await send({ msgId: randomUUID(), payload: joinEvents(events), count: batch.length }, events);
      for (const { resolve } of batch) resolve();
    } catch (error) {
      for (const { reject } of batch) reject(error);
    } finally {
      inFlight -= 1;
      dispatchIfReady();
    }
  };
  const dispatchAll = (): void => {
    while (queue.length > 0) void dispatch();
  };
  const dispatchIfReady = (): void => {
    if (queue.length === 0) return;
    if (inFlight >= maxInFlight) {
      if (maxWaitMs !== undefined) maxWaitTimer ??= setTimeout(dispatchAll, maxWaitMs);
      return;
    }
    if (lingerMs > 0 && queue.length < flushCount) {
      timer ??= setTimeout(() => {
        timer = undefined;
        if (queue.length > 0 && inFlight < maxInFlight) void dispatch();
      }, lingerMs);
      return;
    }
    clearTimeout(timer);
    timer = undefined;
    void dispatch();
  };

  return {
    add(event) {
      const { promise, resolve, reject } = Promise.withResolvers<void>();
      queue.push({ event, resolve, reject });
      if (options.coalesce) queueMicrotask(dispatchIfReady);
      else dispatchIfReady();
      return promise;
    },
  };
}

function takeBatch(queue: readonly QueuedRecord[], maxRecords: number, maxBytes: number): QueuedRecord[] {
  const batch: QueuedRecord[] = [];
  let bytes = 0;
  for (const record of queue) {
    bytes += record.event.length + 1;
    if (batch.length > 0 && (batch.length === maxRecords || bytes > maxBytes)) break;
    batch.push(record);
  }
  return batch;
}

/** Returns a single event unchanged, and wraps several in an EventList, which is canonical because its parts are. */
function joinEvents(events: readonly Uint8Array[]): Uint8Array {
  const [first] = events;
  if (first !== undefined && events.length === 1) return first;
  const chunks = events.flatMap((event, index) => (index === 0 ? [event] : [COMMA, event]));
  return Buffer.concat([HEAD, ...chunks, TAIL]);
}
