import { ColonnadeError } from '@colonnade/contracts';
import { type Backoff, backoffMs } from '@colonnade/service-kit/backoff';
import { pause } from '@colonnade/service-kit/scheduling';
import { type Batch, type BatchPublisher, createBatcher } from './batcher.ts';
import type { AuditWatch } from './watch.ts';

/** Records that nobody waits for. They are tried until the stream has them, or there is no room for more. */
export type Backlog = AsyncDisposable & {
  /**
   * Takes a record over; one for which there is no room is given up, and counted.
   * @param triedIn the message in which it was sent before. The stream may have it, so that message is repeated, once for
   *   all its records.
   */
  add(event: Uint8Array, triedIn?: Batch): void;
};

export type BacklogOptions = {
  auditor: BatchPublisher;
  watch: AuditWatch;
  maxRecords?: number;
  maxBytes?: number;
  /** How long disposing waits for what is left, milliseconds. */
  flushMs?: number;
};

const BACKOFF: Backoff = { firstMs: 100, maxMs: 2000 };

export function createBacklog(options: BacklogOptions): Backlog {
  const { auditor, watch, maxRecords = 10_000, maxBytes = 64 * 1024 * 1024, flushMs = 4000 } = options;
  const stopped = new AbortController();
  const batcher = createBatcher({ send: (batch) => sendUntilStored(auditor, batch, stopped.signal) });
  const repeated = new WeakMap<Batch, Promise<void>>();
  const repeat = (batch: Batch): Promise<void> => {
    const sending = repeated.get(batch) ?? sendUntilStored(auditor, batch, stopped.signal, 1);
    repeated.set(batch, sending);
    return sending;
  };
  let records = 0;
  let bytes = 0;
  let onEmpty: (() => void) | undefined;
  const left = (event: Uint8Array) => {
    records -= 1;
    bytes -= event.length;
    watch.waiting({ count: records });
    if (records === 0) onEmpty?.();
  };
  return {
    add(event, triedIn) {
      if (stopped.signal.aborted || records >= maxRecords || bytes + event.length > maxBytes) {
        watch.dropped({ count: 1 });
        return;
      }
      records += 1;
      bytes += event.length;
      watch.waiting({ count: records });
      void (triedIn === undefined ? batcher.add(event) : repeat(triedIn))
        .catch(() => watch.dropped({ count: 1 }))
        .finally(() => left(event));
    },
    async [Symbol.asyncDispose]() {
      onEmpty = () => stopped.abort();
      if (records > 0) await pause(flushMs, stopped.signal);
      stopped.abort();
    },
  };
}

/**
 * Tries a batch until the stream has it, or the signal says that it is too late. Waiting keeps no process alive.
 * @throws ColonnadeError for a batch that no try will store, or the last error when it is too late
 */
export async function sendUntilStored(
  auditor: BatchPublisher,
  batch: Batch,
  stop?: AbortSignal,
  triesBefore = 0,
): Promise<void> {
  for (let tries = triesBefore; ; tries += 1) {
    try {
      // A try whose acknowledgement was lost is stored: the stream then knows the message id.
      return await auditor.publishBatch(batch, { isRetry: tries > 0 });
    } catch (thrown) {
      if (stop?.aborted || (thrown instanceof ColonnadeError && !thrown.retryable)) throw thrown;
      await pause(backoffMs(tries + 1, BACKOFF), stop, { ref: stop !== undefined });
    }
  }
}
