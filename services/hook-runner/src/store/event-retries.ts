import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import type { Database, Write } from './database.ts';

/** A message of the stream whose hooks failed. */
export type FailedEvent = { run: string; subject: string; seq: number; payload: Uint8Array };

export type WaitingEvent = FailedEvent & {
  /** How often its hooks have failed. */
  tries: number;
  /** Since they first failed. */
  ageMs: number;
  /** 1 if an admin has asked for the retry. */
  isAsked: 0 | 1;
};

/** Events that come again. The stream need not keep them waiting, so others go past them. */
export type EventRetries = {
  /** Notes a first failure; one that waits stays as it is. @throws ColonnadeError `unavailable`: too many wait already */
  add(failed: FailedEvent, inMs: number): void;
  /** Those whose time has come, the longest due first. */
  due(limit: number): readonly WaitingEvent[];
  /** It comes again after that. */
  postpone(run: string, tries: number, inMs: number): void;
  /** An admin wants it to come at once, with the pauses of a first failure. */
  noteAsked(run: string): void;
  drop(run: string): void;
  /** It comes no more, but `find` still has it: the stream may remove it to make room. The oldest of too many go. */
  giveUp(run: string): void;
  /** The event with this number in the stream, whether it waits or was given up. */
  find(seq: number): FailedEvent | undefined;
  count(): { waiting: number; given_up: number };
  /** Forgets the events that were given up, and first failed before this time. */
  forgetBefore(ms: number): void;
};

/** Each retry has at most 64 KiB. Beyond this number, events wait in the stream. */
const MOST_WAITING = 10_000;
/** `due_ms` of an event that was given up. */
const NEVER = Number.MAX_SAFE_INTEGER;

export function createEventRetries(db: Database, write: Write, nowMs: () => number): EventRetries {
  const countDue = (is: '<' | '=') =>
    db.get<{ n: number }>(`SELECT count(*) AS n FROM retries WHERE due_ms ${is} ?`, NEVER)?.n ?? 0;
  return {
    add: ({ run, subject, seq, payload }, inMs) =>
      write(() => {
        const waiting = countDue('<');
        if (waiting >= MOST_WAITING) {
          throw new ColonnadeError('unavailable', `${waiting} events wait for their hooks already`);
        }
        db.run('DELETE FROM retries WHERE run = ? AND due_ms = ?', run, NEVER);
        db.run(
          `INSERT OR IGNORE INTO retries (run, subject, seq, payload, tries, since_ms, due_ms) VALUES (?, ?, ?, ?, 1, ?, ?)`,
          ...[run, subject, seq, payload, nowMs(), Math.ceil(nowMs() + inMs)],
        );
      }),
    due: (limit) =>
      db.all<WaitingEvent>(
        `SELECT run, subject, seq, payload, tries, is_asked AS isAsked, ?1 - since_ms AS ageMs FROM retries
         WHERE due_ms <= ?1 ORDER BY due_ms, rowid LIMIT ?2`,
        ...[nowMs(), limit],
      ),
    postpone: (run, tries, inMs) =>
      write(() =>
        db.run(
          'UPDATE retries SET tries = ?, due_ms = ? WHERE run = ?',
          ...[tries, Math.ceil(nowMs() + inMs), run],
        ),
      ),
    noteAsked: (run) =>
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
          ...[NEVER, LIMITS.failedHookEvents],
        );
      }),
    find: (seq) =>
      db.get<FailedEvent>(
        'SELECT run, subject, seq, payload FROM retries WHERE seq = ? ORDER BY rowid DESC',
        seq,
      ),
    count: () => ({ waiting: countDue('<'), given_up: countDue('=') }),
    forgetBefore: (ms) =>
      write(() => db.run('DELETE FROM retries WHERE due_ms = ? AND since_ms < ?', NEVER, ms)),
  };
}
