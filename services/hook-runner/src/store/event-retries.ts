import { ColonnadeError, LIMITS, type TraceContext } from '@colonnade/contracts';
import type { Database, FencedWrite } from './database.ts';
import { IS_DUE_SQL } from './touched-targets.ts';

export type FailedEvent = {
  run: string;
  subject: string;
  seq: number;
  payload: Uint8Array;
  trace?: TraceContext | undefined;
};

export type EventAwaitingRetry = FailedEvent & {
  /** How many times the hooks have failed. */
  tries: number;
  /** The time since the first failure. */
  ageMs: number;
  /** 1 if an admin requested the retry. */
  isAsked: 0 | 1;
};

/** The retry queue. Keeping failed events here instead of in the stream lets later events go ahead of them. */
export type EventRetryQueue = {
  /**
   * Records a first failure. An event that is already queued is left unchanged.
   * @throws ColonnadeError `unavailable` if the queue is full
   */
  add(failed: FailedEvent, delayMs: number): void;
  /** Returns the events that are due, most overdue first. */
  listDue(limit: number): readonly EventAwaitingRetry[];
  /** Schedules the next attempt in `delayMs` milliseconds. */
  postpone(run: string, tries: number, delayMs: number): void;
  /** Makes the event due immediately at an admin's request, and resets its backoff. */
  requestRetry(run: string): void;
  drop(run: string): void;
  /**
   * Stops retrying the event, but keeps it so that `find` still works after the stream has dropped it. If too many
   * abandoned events pile up, the oldest are removed.
   */
  giveUp(run: string): void;
  /** Finds an event by its stream sequence, whether it is still queued or was abandoned. */
  find(seq: number): FailedEvent | undefined;
  findByRun(run: string): FailedEvent | undefined;
  count(): { waiting: number; given_up: number };
  /** Removes abandoned events that first failed before this time. */
  pruneBefore(ms: number): void;
};

type StoredTrace = { trace: string | null };

/** Each queued event takes at most 64 KiB. When the queue is full, further events wait in the stream. */
const MAX_WAITING = 10_000;
/** The `due_ms` of an abandoned event. */
const NEVER = Number.MAX_SAFE_INTEGER;

export function createEventRetryQueue(
  db: Database,
  write: FencedWrite,
  nowMs: () => number,
): EventRetryQueue {
  const countDue = (operator: '<' | '=') =>
    db.get<{ n: number }>(`SELECT count(*) AS n FROM retries WHERE due_ms ${operator} ?`, NEVER)?.n ?? 0;
  return {
    add: ({ run, subject, seq, payload, trace }, delayMs) =>
      write(() => {
        const waiting = countDue('<');
        if (waiting >= MAX_WAITING) {
          throw new ColonnadeError(
            'unavailable',
            `${waiting} events are already waiting for their hooks to be retried`,
          );
        }
        const abandoned = db.get<StoredTrace>(
          'DELETE FROM retries WHERE run = ? AND due_ms = ? RETURNING trace',
          run,
          NEVER,
        );
        const storedTrace = trace ? JSON.stringify(trace) : (abandoned?.trace ?? null);
        db.run(
          `INSERT OR IGNORE INTO retries (run, subject, seq, payload, trace, tries, since_ms, due_ms)
           VALUES (?, ?, ?, ?, ?, 1, ?, ?)`,
          run,
          subject,
          seq,
          payload,
          storedTrace,
          nowMs(),
          Math.ceil(nowMs() + delayMs),
        );
      }),
    listDue: (limit) =>
      db
        .all<Omit<EventAwaitingRetry, 'trace'> & StoredTrace>(
          `SELECT run, subject, seq, payload, trace, tries, is_asked AS isAsked, ?1 - since_ms AS ageMs FROM retries
           WHERE ${IS_DUE_SQL} AND due_ms < ${NEVER} ORDER BY due_ms, rowid LIMIT ?2`,
          nowMs(),
          limit,
        )
        .map(({ trace, ...event }) => ({ ...event, trace: trace === null ? undefined : JSON.parse(trace) })),
    postpone: (run, tries, delayMs) =>
      write(() =>
        db.run(
          'UPDATE retries SET tries = ?, due_ms = ?, since_ms = min(since_ms, ?) WHERE run = ?',
          tries,
          Math.ceil(nowMs() + delayMs),
          nowMs(),
          run,
        ),
      ),
    requestRetry: (run) =>
      write(() =>
        db.run(
          'UPDATE retries SET is_asked = 1, tries = 1, due_ms = ? WHERE run = ?',
          Math.ceil(nowMs()),
          run,
        ),
      ),
    drop: (run) => write(() => db.run('DELETE FROM retries WHERE run = ?', run)),
    giveUp: (run) =>
      write(() => {
        db.run('UPDATE retries SET due_ms = ? WHERE run = ?', NEVER, run);
        db.run(
          `DELETE FROM retries WHERE rowid IN
             (SELECT rowid FROM retries WHERE due_ms = ? ORDER BY rowid DESC LIMIT -1 OFFSET ?)`,
          NEVER,
          LIMITS.failedHookEvents,
        );
      }),
    find: (seq) =>
      db.get<FailedEvent>(
        'SELECT run, subject, seq, payload FROM retries WHERE seq = ? ORDER BY rowid DESC',
        seq,
      ),
    findByRun: (run) =>
      db.get<FailedEvent>('SELECT run, subject, seq, payload FROM retries WHERE run = ?', run),
    count: () => ({ waiting: countDue('<'), given_up: countDue('=') }),
    pruneBefore: (ms) =>
      write(() => db.run('DELETE FROM retries WHERE due_ms = ? AND since_ms < ?', NEVER, ms)),
  };
}
