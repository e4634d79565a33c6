import type { Inbox, StoredMessage, StreamEnds } from '@colonnade/bus';
import { mayWant } from './select.ts';
import type { Position, Source, Subscriber } from './subscriber.ts';

/**
 * A part of a stream that a full inbox has looked at, but not taken. Its events for the subscriber are counted. So other
 * events can make room, and a loss still shows when the inbox catches up.
 */
export type Stretch = {
  untilSeq: number;
  /** The patterns by which it was counted. */
  patterns: readonly string[];
  /** Events that the inbox has yet to take. Those that were gone before they were counted are included. */
  owed: number;
  /** No owed event was stored before this time. */
  sinceMs: number;
  /** The inbox has begun to take it. It grows no more, so that its end comes. */
  isBegun?: true;
};

/** How far an inbox is. The stretches of a stream follow its position, and each other. */
export type Progress = { position: Position; backlog: Partial<Record<Source, Stretch[]>> };

/** The servers of a cluster may differ by so much about when a stream was created. */
export const DOUBT_MS = 2000;

/** A position counts only in the inbox that it was reached in. Any other inbox is filled from the start. */
export async function readProgress(
  inbox: Inbox,
  { start }: Subscriber,
  incarnation: string | undefined,
): Promise<Progress> {
  const kept = JSON.parse((await inbox.readPosition()) ?? '{}');
  const { position, backlog = {} } = kept.incarnation === incarnation ? kept : { position: {} };
  return { position: { ...start, ...position }, backlog };
}

export function writeProgress(
  inbox: Inbox,
  progress: Progress,
  incarnation: string | undefined,
): Promise<void> {
  return inbox.writePosition(JSON.stringify({ incarnation, ...progress }));
}

/** The last event of a stream that was taken, passed over or counted. */
export function lookedUntil({ position, backlog }: Progress, source: Source): number {
  return backlog[source]?.at(-1)?.untilSeq ?? position[source].seq;
}

/** Whether the stream is another one than that in which the inbox got so far. */
export function looksReplaced(
  { lastSeq, createdMs }: Pick<StreamEnds, 'lastSeq' | 'createdMs'>,
  progress: Progress,
  source: Source,
): boolean {
  return lastSeq < lookedUntil(progress, source) || createdMs > progress.position[source].atMs + DOUBT_MS;
}

/**
 * Counts a page that follows the stretches.
 * @param range what the page stands for. It has fewer events if some are gone
 */
export function countPage(
  stretches: readonly Stretch[],
  patterns: readonly string[],
  page: readonly StoredMessage[],
  { afterSeq, untilSeq }: { afterSeq: number; untilSeq: number },
): Stretch[] {
  const wanted = page.filter((one) => mayWant(patterns, one));
  const owed = wanted.length + (untilSeq - afterSeq - page.length);
  const sinceMs = wanted[0]?.storedAtMs ?? Date.now();
  const last = stretches.at(-1);
  if (last === undefined && owed === 0) return [];
  if (last === undefined || last.isBegun || String(last.patterns) !== String(patterns))
    return [...stretches, { untilSeq, patterns, owed, sinceMs }];
  return stretches.with(-1, {
    ...last,
    untilSeq,
    owed: last.owed + owed,
    sinceMs: last.owed > 0 ? last.sinceMs : sinceMs,
  });
}

/**
 * Takes a page out of the first stretch.
 * @returns the stretches that are left, and the events that have proved to be gone
 */
export function takePage(
  [first, ...later]: readonly [Stretch, ...Stretch[]],
  page: readonly StoredMessage[],
  untilSeq: number,
): { left: Stretch[]; missed: number } {
  const owed = Math.max(0, first.owed - page.filter((one) => mayWant(first.patterns, one)).length);
  if (untilSeq >= first.untilSeq) return { left: later, missed: owed };
  const sinceMs = page.at(-1)?.storedAtMs ?? first.sinceMs;
  return { left: [{ ...first, owed, sinceMs, isBegun: true }, ...later], missed: 0 };
}
