import { type CallContext, ColonnadeError, remainingMs, toColonnadeError } from '@colonnade/contracts';
import { pause } from '@colonnade/service-kit/scheduling';
import fastq from 'fastq';

type Publish = () => Promise<void>;

/** Queues audit records so that replies don't have to wait for them to be stored. */
export type AuditRecordQueue = AsyncDisposable & {
  /**
   * Queues a record. If the buffer is full, this waits for room until the caller's deadline.
   * @param publish retries until the stream has the record, and throws only if it can never be stored
   * @throws ColonnadeError `overloaded` if the record wasn't queued, in which case the result must be withheld
   */
  add(publish: Publish, call: CallContext): Promise<void>;
};

export type AuditQueueTelemetry = {
  /** Reports the number of records that are queued but not yet acknowledged. */
  recordsPending(count: number): void;
  /** Reports the number of records dropped at shutdown. */
  recordsLost(count: number): void;
  /** Reports a record that can never be stored, because it can't be encoded or isn't one of ours. */
  recordUnstorable(error: ColonnadeError): void;
};

const PUBLISHERS = 32;
/**
 * How long disposal waits for the remaining records. The process has ten seconds to stop, and the rest of the shutdown
 * needs most of that.
 */
const FLUSH_MS = 4000;
const OVERLOADED_MESSAGE = 'crypto-kms cannot store its audit records fast enough: try again later';

/**
 * Creates a bounded buffer, drained by publishers that each wait for the stream to acknowledge a record. If the bus is
 * down, the buffer fills up, and then requests fail rather than go unrecorded. packages/audit handles the retries.
 * @param limit how many records may wait for a publisher
 */
export function createAuditRecordQueue(limit: number, watcher: AuditQueueTelemetry): AuditRecordQueue {
  /** The callers waiting for room, oldest first. Calling an entry queues its record. */
  const waiting = new Set<() => void>();
  // Keep our own count, because fastq walks its whole list to get its length.
  let pending = 0;

  const publishers = fastq((publish: Publish, done) => {
    publish().then(
      () => done(null),
      (error: unknown) => {
        watcher.recordUnstorable(toColonnadeError(error));
        done(null);
      },
    );
  }, PUBLISHERS);
  const enqueue = (publish: Publish): void => {
    pending += 1;
    watcher.recordsPending(pending);
    publishers.push(publish, release);
  };
  const release = (): void => {
    pending -= 1;
    watcher.recordsPending(pending);
    const [admitOldest] = waiting;
    admitOldest?.();
  };
  const waitAndEnqueue = (publish: Publish, call: CallContext): Promise<void> =>
    new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        waiting.delete(admit);
        reject(new ColonnadeError('overloaded', OVERLOADED_MESSAGE));
      }, remainingMs(call));
      const admit = (): void => {
        clearTimeout(timer);
        waiting.delete(admit);
        enqueue(publish);
        resolve();
      };
      waiting.add(admit);
    });

  return {
    async add(publish, call) {
      if (pending < PUBLISHERS + limit) enqueue(publish);
      else await waitAndEnqueue(publish, call);
    },
    async [Symbol.asyncDispose]() {
      const drained = new AbortController();
      publishers.drain = () => drained.abort();
      if (pending > 0) await pause(FLUSH_MS, drained.signal);
      publishers.pause();
      if (pending > 0) watcher.recordsLost(pending);
    },
  };
}
