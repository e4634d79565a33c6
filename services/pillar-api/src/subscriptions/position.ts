import type { Inbox, StoredMessage, StreamBounds } from '@colonnade/bus';
import { matchesPatterns } from './select.ts';
import type { SourceStream, StreamPositions, Subscriber } from './subscriber.ts';

/**
 * A range of a stream that a full inbox has scanned but not yet copied. Counting the subscriber's events in it allows
 * other events to be removed, while a loss can still be detected when the inbox catches up.
 */
export type BacklogRange = {
  untilSeq: number;
  /** The patterns used for counting. */
  patterns: readonly string[];
  /** The number of events still to be copied, including any that were removed before they could be counted. */
  owed: number;
  /** None of the owed events was stored before this time. */
  sinceMs: number;
  /** Set once copying has begun. The range then stops growing, so that it can be finished. */
  isBegun?: true;
};

/** How far an inbox had read a stream that a newer one replaced, in case its volume was only missing for a while. */
export type FormerPosition = { source: SourceStream; seq: number; replacedAtMs: number };

/** An inbox's progress. Each stream's backlog ranges are contiguous and start at its position. */
export type InboxProgress = {
  position: StreamPositions;
  backlog: Partial<Record<SourceStream, BacklogRange[]>>;
  /** Oldest first. */
  former?: FormerPosition[];
};

/** Servers in a cluster may disagree by this much about when a stream was created. */
export const CLUSTER_SKEW_MS = 2000;
const MAX_FORMER_POSITIONS = 16;

/**
 * Reads an inbox's progress. A position is valid only for the inbox that recorded it, so a new inbox is filled from the
 * start.
 */
export async function readInboxProgress(
  inbox: Inbox,
  subscriber: Subscriber,
  incarnation: string | undefined,
): Promise<InboxProgress> {
  return parseInboxProgress(await inbox.readPosition(), subscriber, incarnation);
}

export function parseInboxProgress(
  text: string | undefined,
  { start }: Subscriber,
  incarnation: string | undefined,
): InboxProgress {
  const saved = JSON.parse(text ?? '{}');
  const { position, backlog = {}, former } = saved.incarnation === incarnation ? saved : { position: {} };
  return { position: { ...start, ...position }, backlog, ...(former && { former }) };
}

/** Returns the sequence number of the last event that was copied, skipped or counted. */
export function getLastScannedSeq({ position, backlog }: InboxProgress, source: SourceStream): number {
  return backlog[source]?.at(-1)?.untilSeq ?? position[source].seq;
}

/** Whether the stream appears to have been replaced since the inbox recorded its progress. */
export function isStreamLikelyReplaced(
  { lastSeq, createdMs }: Pick<StreamBounds, 'lastSeq' | 'createdMs'>,
  progress: InboxProgress,
  source: SourceStream,
): boolean {
  return (
    lastSeq < getLastScannedSeq(progress, source) ||
    createdMs > progress.position[source].atMs + CLUSTER_SKEW_MS ||
    listFormerPositions(createdMs, progress, source).length > 0
  );
}

/** If this stream has come back, returns the position in it, followed by those in the streams that stood in for it. */
function listFormerPositions(createdMs: number, { former = [] }: InboxProgress, source: SourceStream) {
  return former.filter(
    (entry) => entry.source === source && createdMs < entry.replacedAtMs - CLUSTER_SKEW_MS,
  );
}

/** Decides where to continue in a replaced stream: at its start, or where the inbox left it if it has come back. */
export function planRestart(
  { firstSeq, lastSeq, createdMs }: Pick<StreamBounds, 'firstSeq' | 'lastSeq' | 'createdMs'>,
  progress: InboxProgress,
  source: SourceStream,
): { seq: number; former: FormerPosition[] } {
  const { seq, atMs } = progress.position[source];
  const obsolete = listFormerPositions(createdMs, progress, source);
  const former = (progress.former ?? []).filter((entry) => !obsolete.includes(entry));
  if (createdMs > atMs) former.push({ source, seq, replacedAtMs: createdMs });
  const leftAtSeq = obsolete[0]?.seq ?? 0;
  return {
    seq: Math.max(firstSeq - 1, leftAtSeq <= lastSeq ? leftAtSeq : 0),
    former: former.slice(-MAX_FORMER_POSITIONS),
  };
}

/**
 * Counts the page that follows the backlog's ranges.
 * @param range the range that the page covers. The page has fewer events if some were removed
 */
export function addPageToBacklog(
  ranges: readonly BacklogRange[],
  patterns: readonly string[],
  page: readonly StoredMessage[],
  { afterSeq, untilSeq }: { afterSeq: number; untilSeq: number },
): BacklogRange[] {
  const matchingMessages = page.filter((message) => matchesPatterns(patterns, message));
  const owed = matchingMessages.length + (untilSeq - afterSeq - page.length);
  const sinceMs = matchingMessages[0]?.storedAtMs ?? Date.now();
  const last = ranges.at(-1);
  if (last === undefined && owed === 0) return [];
  if (last === undefined || last.isBegun || String(last.patterns) !== String(patterns))
    return [...ranges, { untilSeq, patterns, owed, sinceMs }];
  return ranges.with(-1, {
    ...last,
    untilSeq,
    owed: last.owed + owed,
    sinceMs: last.owed > 0 ? last.sinceMs : sinceMs,
  });
}

/**
 * Subtracts a page from the first range.
 * @returns the remaining ranges, and the number of events that turned out to be lost
 */
export function subtractPageFromBacklog(
  [first, ...rest]: readonly [BacklogRange, ...BacklogRange[]],
  page: readonly StoredMessage[],
  untilSeq: number,
): { remainingRanges: BacklogRange[]; missed: number } {
  const owed = Math.max(
    0,
    first.owed - page.filter((message) => matchesPatterns(first.patterns, message)).length,
  );
  if (untilSeq >= first.untilSeq) return { remainingRanges: rest, missed: owed };
  const sinceMs = page.at(-1)?.storedAtMs ?? first.sinceMs;
  return { remainingRanges: [{ ...first, owed, sinceMs, isBegun: true }, ...rest], missed: 0 };
}
