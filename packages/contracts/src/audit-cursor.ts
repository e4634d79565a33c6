// The cursor of an audit search is `PLACE~POSITION~LOG`, or only `PLACE` if it comes from an earlier release.
// pillar-api writes it, but audit-sink reads it too, because an earlier pillar-api passes it on unchanged.
import { ColonnadeError } from './errors.ts';

/** Identifies a message in the AUDIT stream, and one line within that message. */
export type StreamPosition = { storedAtNs: bigint; seq: number; index: number };

/** The position of a search that has not passed any record of the stream yet. */
export const NEWEST = 'newest';

/** A search continues with the records before its position, in either log. */
export type AuditPosition = StreamPosition | typeof NEWEST;

export type AuditCursor = {
  /** A file and an offset, which only the log that wrote them understands. */
  place?: string | undefined;
  /** The output of `formatPosition`. */
  position?: string | undefined;
  /** The log to search. */
  log: 'first' | 'copy';
  /** Whether the search has already reached the end of the other log. */
  isLastLog: boolean;
};

const LAST = '-only';

export function formatAuditCursor({ place = '', position, log, isLastLog }: AuditCursor): string {
  return position === undefined ? place : `${place}~${position}~${log}${isLastLog ? LAST : ''}`;
}

/** Any other string is taken as a place, which the log then rejects. */
export function parseAuditCursor(cursor: string | undefined): AuditCursor {
  const [, place, position, log, last] = /^([^~]*)~([^~]+)~(first|copy)(-only)?$/u.exec(cursor ?? '') ?? [];
  if (log !== 'first' && log !== 'copy') return { place: cursor, log: 'first', isLastLog: false };
  return { place: place || undefined, position, log, isLastLog: last === LAST };
}

export function formatPosition(position: AuditPosition): string {
  return position === NEWEST ? NEWEST : `${position.storedAtNs}.${position.seq}.${position.index}`;
}

/** @throws ColonnadeError `unprocessable` */
export function parsePosition(text: string | undefined): AuditPosition | undefined {
  if (text === undefined || text === NEWEST) return text;
  const [, storedAtNs, seq, index] = /^(\d{1,20})\.(\d{1,15})\.(\d{1,9})$/u.exec(text) ?? [];
  if (storedAtNs === undefined)
    throw new ColonnadeError('unprocessable', 'cursor: does not belong to this list', { field: 'cursor' });
  return { storedAtNs: BigInt(storedAtNs), seq: Number(seq), index: Number(index) };
}
