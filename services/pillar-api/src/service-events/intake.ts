import type { IncomingPublication } from '@colonnade/bus';
import { ColonnadeError, LIMITS, toColonnadeError } from '@colonnade/contracts';
import { pause } from '@colonnade/service-kit';
import { HTTP_PROBLEMS } from '../http/problem.ts';
import { NoRoom } from './stream-capacity.ts';

type StoreResult = Parameters<IncomingPublication['accept']>[0];

export type NatsIntakeHandlers = {
  /** @throws ColonnadeError `rate_limited` */
  admit(service: string): void;
  /** Prepares for a batch of one service's events. Checking an event yields the step that stores it. */
  begin(service: string): (publication: IncomingPublication) => Promise<() => Promise<StoreResult>>;
  /** Reports events whose sender was told of the refusal. */
  refused(service: string, count: number, error: ColonnadeError): void;
  /** Reports events that were refused although their sender is not listening for the answer. */
  dropped(service: string, count: number, error: ColonnadeError): void;
};

/** Disposing of the intake stores the events that are waiting, and reports any that it has no time for. */
type Intake = AsyncDisposable & { enqueue(publication: IncomingPublication): void };

type QueueEntry = { publication: IncomingPublication; bytes: number; receivedAtMs: number };
/** One service's queue. `count` and `bytes` include the events that are being stored. */
type ServiceQueue = {
  waiting: QueueEntry[];
  count: number;
  bytes: number;
  draining: Promise<void> | undefined;
};

/** An allowance for the objects that hold an event. */
const OVERHEAD_BYTES = 512;
/** This is small enough for a slow disk to store a batch within the request budget. */
const BATCH_SIZE = 128;
const RETRY_PAUSE_MS = 1000;
const DRAIN_TIMEOUT_MS = 4000;

/**
 * Queues the events that services publish over NATS, in order for each service. The sender of a plain publish can
 * neither slow down nor try again, so its events wait in memory, and are retried here during a short outage.
 */
export function createNatsIntakeQueue(
  steps: NatsIntakeHandlers,
  nowMs: () => number = () => performance.now(),
): Intake {
  const queues = new Map<string, ServiceQueue>();
  const stopping = new AbortController();
  let totalBytes = 0;
  /** Set once nothing will be stored anymore. Events still arrive then if the exchange was slow to stop sending. */
  let stopError: ColonnadeError | undefined;

  const refuse = (
    { from, isPlain, refuse: sendRefusal }: IncomingPublication,
    error: ColonnadeError,
  ): void => {
    steps[isPlain ? 'dropped' : 'refused'](from.service, 1, error);
    if (!isPlain) sendRefusal(HTTP_PROBLEMS[error.code].status, error.message);
  };
  const adjustUsage = (queue: ServiceQueue, { bytes }: QueueEntry, sign: 1 | -1): void => {
    queue.count += sign;
    queue.bytes += sign * bytes;
    totalBytes += sign * bytes;
  };
  const canRetry = ({ publication, receivedAtMs }: QueueEntry, error: ColonnadeError): boolean =>
    publication.isPlain &&
    error.retryable &&
    // The event has already waited for room.
    !(error instanceof NoRoom) &&
    !stopping.signal.aborted &&
    nowMs() - receivedAtMs < LIMITS.plainPublishMs;

  /** @returns the entry, if it should be tried again */
  const settle = async (
    queue: ServiceQueue,
    entry: QueueEntry,
    storing: Promise<StoreResult>,
  ): Promise<QueueEntry[]> => {
    try {
      entry.publication.accept(await storing);
    } catch (cause) {
      const error = toColonnadeError(cause);
      if (canRetry(entry, error)) return [entry];
      refuse(entry.publication, error);
    }
    adjustUsage(queue, entry, -1);
    return [];
  };
  const drainQueue = async (service: string, queue: ServiceQueue): Promise<void> => {
    while (queue.waiting.length > 0) {
      const batch = queue.waiting.splice(0, BATCH_SIZE);
      const check = steps.begin(service);
      const settling: Promise<QueueEntry[]>[] = [];
      for (const entry of batch) {
        const checked = check(entry.publication);
        const storing = checked.then((store) => store());
        settling.push(settle(queue, entry, storing));
        await checked.catch(() => undefined);
      }
      // Senders that wait for answers limit themselves.
      if (!batch.some(({ publication }) => publication.isPlain)) continue;
      const retries = (await Promise.all(settling)).flat();
      queue.waiting.unshift(...retries);
      if (retries.length > 0) await pause(RETRY_PAUSE_MS, stopping.signal);
    }
    queue.draining = undefined;
  };

  return {
    enqueue(publication) {
      if (stopError !== undefined) return refuse(publication, stopError);
      const { service } = publication.from;
      const queue = queues.get(service) ?? { waiting: [], count: 0, bytes: 0, draining: undefined };
      queues.set(service, queue);
      const entry = { publication, bytes: estimateBytes(publication), receivedAtMs: nowMs() };
      try {
        requireSpace(queue, entry, totalBytes);
        steps.admit(service);
      } catch (error) {
        return refuse(publication, toColonnadeError(error));
      }
      adjustUsage(queue, entry, 1);
      queue.waiting.push(entry);
      queue.draining ??= drainQueue(service, queue);
    },
    async [Symbol.asyncDispose]() {
      stopping.abort();
      const drained = new AbortController();
      void Promise.all(Array.from(queues.values(), ({ draining }) => draining)).then(() => drained.abort());
      await pause(DRAIN_TIMEOUT_MS, drained.signal);
      const error = new ColonnadeError('unavailable', 'pillar-api is stopping');
      stopError = error;
      for (const [service, queue] of queues) {
        const { plain = [], requests = [] } = Object.groupBy(queue.waiting.splice(0), ({ publication }) =>
          publication.isPlain ? 'plain' : 'requests',
        );
        for (const { publication } of requests) refuse(publication, error);
        if (plain.length > 0) steps.dropped(service, plain.length, error);
      }
    },
  };
}

function estimateBytes({ headers, payload }: IncomingPublication): number {
  return payload.length + Object.entries(headers).join().length + OVERHEAD_BYTES;
}

/**
 * Services share the memory for plain publishes, but each can take only half of what the others leave free.
 * @throws ColonnadeError `overloaded`
 */
function requireSpace(queue: ServiceQueue, { publication, bytes }: QueueEntry, totalBytes: number): void {
  if (!publication.isPlain && queue.count >= LIMITS.unansweredEvents)
    throw new ColonnadeError(
      'overloaded',
      `${queue.count} events are still waiting for a reply: send fewer at once`,
    );
  if (publication.isPlain && queue.bytes + bytes > LIMITS.plainPublishBytes - totalBytes)
    throw new ColonnadeError('overloaded', 'too many events are waiting to be stored: send fewer at once');
}
