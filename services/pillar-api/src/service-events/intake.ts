import type { Publication } from '@colonnade/bus';
import { ColonnadeError, LIMITS, toColonnadeError } from '@colonnade/contracts';
import { pause } from '@colonnade/service-kit';
import { PROBLEMS } from '../http/problem.ts';
import { NoRoom } from './room.ts';

type Stored = Parameters<Publication['accept']>[0];

export type IntakeSteps = {
  /** @throws ColonnadeError `rate_limited` */
  admit(service: string): void;
  /** Prepares for a batch of one service's events. Checking an event yields the step that stores it. */
  begin(service: string): (publication: Publication) => Promise<() => Promise<Stored>>;
  /** Reports events whose sender was told of the refusal. */
  refused(service: string, count: number, error: ColonnadeError): void;
  /** Reports events that were refused although their sender is not listening for the answer. */
  dropped(service: string, count: number, error: ColonnadeError): void;
};

/** Disposing of the intake stores the events that are waiting, and reports any that it has no time for. */
type Intake = AsyncDisposable & { take(publication: Publication): void };

type Entry = { publication: Publication; bytes: number; cameMs: number };
/** One service's queue. `count` and `bytes` include the events that are being stored. */
type Line = { waiting: Entry[]; count: number; bytes: number; moving: Promise<void> | undefined };

/** An allowance for the objects that hold an event. */
const OVERHEAD_BYTES = 512;
/** This is small enough for a slow disk to store a batch within the request budget. */
const BATCH = 128;
const RETRY_PAUSE_MS = 1000;
const LAST_EVENTS_MS = 4000;

/**
 * Queues the events that services publish over NATS, in order for each service. The sender of a plain publish can
 * neither slow down nor try again, so its events wait in memory, and are retried here during a short outage.
 */
export function createIntake(steps: IntakeSteps, nowMs: () => number = () => performance.now()): Intake {
  const lines = new Map<string, Line>();
  const stopping = new AbortController();
  let totalBytes = 0;
  /** Set once nothing will be stored anymore. Events still arrive then if the exchange was slow to stop sending. */
  let stopped: ColonnadeError | undefined;

  const refuse = ({ from, isPlain, refuse: answer }: Publication, error: ColonnadeError): void => {
    steps[isPlain ? 'dropped' : 'refused'](from.service, 1, error);
    if (!isPlain) answer(PROBLEMS[error.code].status, error.message);
  };
  const weigh = (line: Line, { bytes }: Entry, sign: 1 | -1): void => {
    line.count += sign;
    line.bytes += sign * bytes;
    totalBytes += sign * bytes;
  };
  const mayRetry = ({ publication, cameMs }: Entry, error: ColonnadeError): boolean =>
    publication.isPlain &&
    error.retryable &&
    // The event has already waited for room.
    !(error instanceof NoRoom) &&
    !stopping.signal.aborted &&
    nowMs() - cameMs < LIMITS.plainPublishMs;

  /** @returns the entry, if it should be tried again */
  const settle = async (line: Line, entry: Entry, storing: Promise<Stored>): Promise<Entry[]> => {
    try {
      entry.publication.accept(await storing);
    } catch (thrown) {
      const error = toColonnadeError(thrown);
      if (mayRetry(entry, error)) return [entry];
      refuse(entry.publication, error);
    }
    weigh(line, entry, -1);
    return [];
  };
  const move = async (service: string, line: Line): Promise<void> => {
    while (line.waiting.length > 0) {
      const batch = line.waiting.splice(0, BATCH);
      const check = steps.begin(service);
      const settling: Promise<Entry[]>[] = [];
      for (const entry of batch) {
        const checked = check(entry.publication);
        const storing = checked.then((store) => store());
        settling.push(settle(line, entry, storing));
        await checked.catch(() => undefined);
      }
      // Senders that wait for answers limit themselves.
      if (!batch.some(({ publication }) => publication.isPlain)) continue;
      const again = (await Promise.all(settling)).flat();
      line.waiting.unshift(...again);
      if (again.length > 0) await pause(RETRY_PAUSE_MS, stopping.signal);
    }
    line.moving = undefined;
  };

  return {
    take(publication) {
      if (stopped !== undefined) return refuse(publication, stopped);
      const { service } = publication.from;
      const line = lines.get(service) ?? { waiting: [], count: 0, bytes: 0, moving: undefined };
      lines.set(service, line);
      const entry = { publication, bytes: bytesOf(publication), cameMs: nowMs() };
      try {
        requireSpace(line, entry, totalBytes);
        steps.admit(service);
      } catch (thrown) {
        return refuse(publication, toColonnadeError(thrown));
      }
      weigh(line, entry, 1);
      line.waiting.push(entry);
      line.moving ??= move(service, line);
    },
    async [Symbol.asyncDispose]() {
      stopping.abort();
      const moved = new AbortController();
      void Promise.all(Array.from(lines.values(), ({ moving }) => moving)).then(() => moved.abort());
      await pause(LAST_EVENTS_MS, moved.signal);
      const error = new ColonnadeError('unavailable', 'pillar-api is stopping');
      stopped = error;
      for (const [service, line] of lines) {
        const { plain = [], asked = [] } = Object.groupBy(line.waiting.splice(0), ({ publication }) =>
          publication.isPlain ? 'plain' : 'asked',
        );
        for (const { publication } of asked) refuse(publication, error);
        if (plain.length > 0) steps.dropped(service, plain.length, error);
      }
    },
  };
}

function bytesOf({ headers, payload }: Publication): number {
  return payload.length + Object.entries(headers).join().length + OVERHEAD_BYTES;
}

/**
 * Services share the memory for plain publishes, but each can take only half of what the others leave free.
 * @throws ColonnadeError `overloaded`
 */
function requireSpace(line: Line, { publication, bytes }: Entry, totalBytes: number): void {
  if (!publication.isPlain && line.count >= LIMITS.unansweredEvents)
    throw new ColonnadeError(
      'overloaded',
      `${line.count} events are still waiting for a reply: send fewer at once`,
    );
  if (publication.isPlain && line.bytes + bytes > LIMITS.plainPublishBytes - totalBytes)
    throw new ColonnadeError('overloaded', 'too many events are waiting to be stored: send fewer at once');
}
