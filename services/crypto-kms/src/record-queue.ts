import { type Call, ColonnadeError, remainingMs, toColonnadeError } from '@colonnade/contracts';
import { pause } from '@colonnade/service-kit/scheduling';
import fastq from 'fastq';

type Publish = () => Promise<void>;

/** Audit records of answers that do not wait for their record. */
export type RecordQueue = AsyncDisposable & {
  /**
   * Takes a record over. With the buffer full it waits for room as long as the caller waits for its answer.
   * @param publish tries until the stream has the record; its throw says that no try will store it
   * @throws ColonnadeError `overloaded`: the record is not taken, so no result may be given
   */
  add(publish: Publish, call: Call): Promise<void>;
};

export type QueueWatcher = {
  /** Records taken and not yet acknowledged. */
  recordsPending(count: number): void;
  /** Records given up because the process has to end. */
  recordsLost(count: number): void;
  /** A record that no further try will store: it cannot be encoded, or is none of ours. */
  recordUnstorable(error: ColonnadeError): void;
};

const PUBLISHERS = 32;
/** Disposing waits so long for what is left. A stopping process has ten seconds, and its other parts need the rest. */
const FLUSH_MS = 4000;
const TOO_SLOW = 'crypto-kms cannot store its audit records fast enough: try again later';

/**
 * A bounded buffer with a few publishers, each of which waits until the stream has acknowledged its record. While the
 * bus is away the buffer fills, and then requests fail instead of going unrecorded. packages/audit does the retries.
 * @param limit records that may wait for a publisher
 */
export function createRecordQueue(limit: number, watcher: QueueWatcher): RecordQueue {
  /** The callers that wait for room, oldest first. Calling one takes its record. */
  const waiting = new Set<() => void>();
  // Counted here, because fastq walks its whole list to tell its length.
  let pending = 0;

  const publishers = fastq((publish: Publish, done) => {
    publish().then(
      () => done(null),
      (thrown: unknown) => {
        watcher.recordUnstorable(toColonnadeError(thrown));
        done(null);
      },
    );
  }, PUBLISHERS);
  const take = (publish: Publish): void => {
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
  const takeWhenThereIsRoom = (publish: Publish, call: Call): Promise<void> =>
    new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        waiting.delete(admit);
        reject(new ColonnadeError('overloaded', TOO_SLOW));
      }, remainingMs(call));
      const admit = (): void => {
        clearTimeout(timer);
        waiting.delete(admit);
        take(publish);
        resolve();
      };
      waiting.add(admit);
    });

  return {
    async add(publish, call) {
      if (pending < PUBLISHERS + limit) take(publish);
      else await takeWhenThereIsRoom(publish, call);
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
