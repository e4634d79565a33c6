import { ColonnadeError } from '@colonnade/contracts';
import { type BackoffOptions, computeBackoffMs } from '@colonnade/service-kit/backoff';
import { pause } from '@colonnade/service-kit/scheduling';
import { type AuditBatch, type BatchPublisher, createBatcher } from './batcher.ts';
import type { AuditTelemetry } from './telemetry.ts';

/** A bounded queue of records that no caller waits for. They are retried until the stream has them. */
export type AuditBacklog = AsyncDisposable & {
  /**
   * Queues a record. If the backlog is full, the record is dropped and counted.
   * @param attemptedBatch the message that already carried the record. The stream may have stored it, so the same message is
   * resent, once for all its records.
   */
  add(event: Uint8Array, attemptedBatch?: AuditBatch): void;
};

export type AuditBacklogOptions = {
  auditor: BatchPublisher;
  telemetry: AuditTelemetry;
  maxRecords?: number;
  maxBytes?: number;
  /** How many milliseconds disposal waits for the remaining records. */
  flushMs?: number;
};

const BACKOFF: BackoffOptions = { firstMs: 100, maxMs: 2000 };

export function createAuditBacklog(options: AuditBacklogOptions): AuditBacklog {
  const { auditor, telemetry, maxRecords = 10_000, maxBytes = 64 * 1024 * 1024, flushMs = 4000 } = options;
  const stopped = new AbortController();
  const batcher = createBatcher({ send: (batch) => sendUntilStored(auditor, batch, stopped.signal) });
  const resends = new WeakMap<AuditBatch, Promise<void>>();
  const resend = (batch: AuditBatch): Promise<void> => {
    const sending = resends.get(batch) ?? sendUntilStored(auditor, batch, stopped.signal, 1);
    resends.set(batch, sending);
    return sending;
  };
  let records = 0;
  let bytes = 0;
  let onEmpty: (() => void) | undefined;
  const release = (event: Uint8Array) => {
    records -= 1;
    bytes -= event.length;
    telemetry.waiting({ count: records });
    if (records === 0) onEmpty?.();
  };
  return {
    add(event, attemptedBatch) {
      if (stopped.signal.aborted || records >= maxRecords || bytes + event.length > maxBytes) {
        telemetry.dropped({ count: 1 });
        return;
      }
      records += 1;
      bytes += event.length;
      telemetry.waiting({ count: records });
      void (attemptedBatch === undefined ? batcher.add(event) : resend(attemptedBatch))
        .catch(() => telemetry.dropped({ count: 1 }))
        .finally(() => release(event));
    },
    async [Symbol.asyncDispose]() {
      onEmpty = () => stopped.abort();
      if (records > 0) await pause(flushMs, stopped.signal);
      stopped.abort();
    },
  };
}

/**
 * Retries a batch until the stream has it or `stop` aborts. Without `stop`, the waits do not keep the process alive.
 * @throws ColonnadeError if the error is not retryable, or the last error once `stop` has aborted
 */
export async function sendUntilStored(
  auditor: BatchPublisher,
  batch: AuditBatch,
  stop?: AbortSignal,
  previousAttempts = 0,
): Promise<void> {
  for (let attempts = previousAttempts; ; attempts += 1) {
    try {
      // If only the acknowledgement was lost, the batch is already stored and the stream recognizes its message ID.
      return await auditor.publishBatch(batch, { isRetry: attempts > 0 });
    } catch (error) {
      if (stop?.aborted || (error instanceof ColonnadeError && !error.retryable)) throw error;
      await pause(computeBackoffMs(attempts + 1, BACKOFF), stop, { ref: stop !== undefined });
    }
  }
}
