import { randomUUID } from 'node:crypto';
import { LIMITS } from '@colonnade/contracts';

/** Sends records together. Resolves when the stream has them, and rejects when it is not known to. */
export type Batcher = {
  /** @param event the bytes of one Event */
  add(event: Uint8Array): Promise<void>;
};

export type Batch = { msgId: string; payload: Uint8Array; count: number };

/** Stores a batch with one acknowledgement. `isRetry`: an earlier try may have stored it under the same id. */
export type BatchPublisher = { publishBatch(batch: Batch, options?: { isRetry: boolean }): Promise<void> };

export type BatcherOptions = {
  send: (batch: Batch, events: readonly Uint8Array[]) => Promise<void>;
  maxRecords?: number;
  maxBytes?: number;
  /** Batches on their way at once. */
  maxInFlight?: number;
  /** After so many milliseconds, records no longer wait for the batches in flight. Default: no limit. */
  maxWaitMs?: number;
  /** When nothing is in flight, a record still waits for those that the same synchronous code adds. */
  gathers?: boolean;
  /**
   * For records that no caller waits for: how long the first waits for others, in milliseconds, and how many are enough
   * to leave sooner. 0: no record waits for a timer.
   */
  lingerMs?: number;
  enough?: number;
};

type Waiting = { event: Uint8Array; resolve: () => void; reject: (thrown: unknown) => void };

const HEAD = Buffer.from('{"apiVersion":"audit.k8s.io/v1","items":[');
const TAIL = Buffer.from('],"kind":"EventList","metadata":{}}');
const COMMA = Buffer.from(',');

/**
 * Commits in groups. When nothing is in flight, a record leaves at once. Records that come meanwhile leave together as
 * one EventList, with one acknowledgement. So none waits for a timer, and under load the stream writes once for
 * hundreds of records.
 */
export function createBatcher(options: BatcherOptions): Batcher {
  const { send, maxRecords = 500, maxBytes = LIMITS.natsPayloadBytes, maxInFlight = 2 } = options;
  const { lingerMs = 0, enough = maxRecords, maxWaitMs } = options;
  let queue: Waiting[] = [];
  let inFlight = 0;
  let timer: NodeJS.Timeout | undefined;
  let overdue: NodeJS.Timeout | undefined;

  const dispatch = async () => {
    const batch = takeBatch(queue, maxRecords, maxBytes - HEAD.length - TAIL.length);
    queue = queue.slice(batch.length);
    if (queue.length === 0) {
      clearTimeout(overdue);
      overdue = undefined;
    }
    inFlight += 1;
    try {
      const events = batch.map(({ event }) => event);
      await send({ msgId: randomUUID(), payload: joinEvents(events), count: batch.length }, events);
      for (const { resolve } of batch) resolve();
    } catch (thrown) {
      for (const { reject } of batch) reject(thrown);
    } finally {
      inFlight -= 1;
      leave();
    }
  };
  const dispatchAll = (): void => {
    while (queue.length > 0) void dispatch();
  };
  const leave = (): void => {
    if (queue.length === 0) return;
    if (inFlight >= maxInFlight) {
      if (maxWaitMs !== undefined) overdue ??= setTimeout(dispatchAll, maxWaitMs);
      return;
    }
    if (lingerMs > 0 && queue.length < enough) {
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
      if (options.gathers) queueMicrotask(leave);
      else leave();
      return promise;
    },
  };
}

function takeBatch(queue: readonly Waiting[], maxRecords: number, maxBytes: number): Waiting[] {
  const batch: Waiting[] = [];
  let bytes = 0;
  for (const one of queue) {
    bytes += one.event.length + 1;
    if (batch.length > 0 && (batch.length === maxRecords || bytes > maxBytes)) break;
    batch.push(one);
  }
  return batch;
}

/** One event as it is, several as an EventList: canonical, since its parts are. */
function joinEvents(events: readonly Uint8Array[]): Uint8Array {
  const [first] = events;
  if (first !== undefined && events.length === 1) return first;
  const parts = events.flatMap((event, index) => (index === 0 ? [event] : [COMMA, event]));
  return Buffer.concat([HEAD, ...parts, TAIL]);
}
