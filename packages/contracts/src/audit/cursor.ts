// An audit search cursor has the form `PLACE~POSITION~LOG`, or just `PLACE` if it has no position. pillar-api writes the
// cursor, and audit-sink reads its place and position.
import { ColonnadeError } from '../errors.ts';

/** Identifies a message in the AUDIT stream, and one line within that message. */
export type StreamPosition = { storedAtNs: bigint; seq: number; index: number };

/** The starting position of a search, before it has scanned any records. */
export const NEWEST_POSITION = 'newest';

/** A search resumes with the records older than this position, which is valid in both logs. */
export type AuditPosition = StreamPosition | typeof NEWEST_POSITION;

export type AuditCursor = {
  /** A file and an offset. They are meaningful only to the log that issued the cursor. */
  place?: string | undefined;
  /** The output of `formatAuditPosition`. */
  position?: string | undefined;
  /** The log to search. */
  log: 'first' | 'copy';
  /** Whether the search has already reached the end of the other log. */
  isLastLog: boolean;
};

const LAST_LOG_SUFFIX = '-only';

export function formatAuditCursor({ place = '', position, log, isLastLog }: AuditCursor): string {
  return position === undefined ? place : `${place}~${position}~${log}${isLastLog ? LAST_LOG_SUFFIX : ''}`;
}

/** Parses a cursor. A string in an unknown format is treated as a `place`, so the log rejects it. */
export function parseAuditCursor(cursor: string | undefined): AuditCursor {
  const [, place, position, log, suffix] = /^([^~]*)~([^~]+)~(first|copy)(-only)?$/u.exec(cursor ?? '') ?? [];
  if (log !== 'first' && log !== 'copy') return { place: cursor, log: 'first', isLastLog: false };
  return { place: place || undefined, position, log, isLastLog: suffix === LAST_LOG_SUFFIX };
}

export function formatAuditPosition(position: AuditPosition): string {
  return position === NEWEST_POSITION
    ? NEWEST_POSITION
    : `${position.storedAtNs}.${position.seq}.${position.index}`;
}

/** @throws ColonnadeError `unprocessable` */
export function parseAuditPosition(text: string | undefined): AuditPosition | undefined {
  if (text === undefined || text === NEWEST_POSITION) return text;
  const [, storedAtNs, seq, index] = /^(\d{1,20})\.(\d{1,15})\.(\d{1,9})$/u.exec(text) ?? [];
  if (storedAtNs === undefined)
    throw new ColonnadeError('unprocessable', 'cursor: does not belong to this list', { field: 'cursor' });
  return { storedAtNs: BigInt(storedAtNs), seq: Number(seq), index: Number(index) };
}
