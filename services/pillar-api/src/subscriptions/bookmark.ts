import type { Inbox } from '@colonnade/bus';
import {
  type BacklogRange,
  type FormerPosition,
  type InboxProgress,
  parseInboxProgress,
} from './position.ts';
import type { SourceStream, Subscriber } from './subscriber.ts';

type BookmarkMove = {
  seq: number;
  atMs: number;
  ranges?: BacklogRange[];
  former?: FormerPosition[];
  /** The part of the stream's capacity that the move passes. Without it, the move is due to be stored at once. */
  share?: number | undefined;
  hasDelivered?: boolean;
};

/**
 * A feed's progress, which moves in memory and is stored now and then, because each write is synced to disk. Trimming
 * trusts only the stored copy, so after a crash the next feed can read the same events again.
 */
export type Bookmark = {
  progress: InboxProgress;
  move(source: SourceStream, to: BookmarkMove): void;
  /** Whether the stored copy is so far behind that it gets in the way of trimming. */
  isFarAhead(): boolean;
  /** Makes any unstored progress due at once. */
  markDue(): void;
  /** @returns the milliseconds until it should be called again */
  storeIfDue(): Promise<number>;
};

const STORE_AFTER_SKIP_MS = 60_000;
/** Well within the two minutes for which an inbox recognizes a repeated event. */
const STORE_AFTER_DELIVERY_MS = 5000;
const MAX_UNSTORED_SHARE = 0.02;

/** Storing fails if another process has stored a position since this one was read. */
export async function openBookmark(
  inbox: Inbox,
  subscriber: Subscriber,
  incarnation: string | undefined,
): Promise<Bookmark> {
  const storedPosition = await inbox.openPosition();
  const progress = parseInboxProgress(storedPosition.text, subscriber, incarnation);
  // Keep subscribers from all writing at the same moment.
  const jitter = 1 - Math.random() / 2;
  let unstored: { share: number; hasDelivered: boolean } | undefined;
  let storedAtMs = Number.NEGATIVE_INFINITY;
  const isFarAhead = (): boolean => (unstored?.share ?? 0) >= MAX_UNSTORED_SHARE;
  const getDueInMs = (): number => {
    if (unstored === undefined) return STORE_AFTER_SKIP_MS * jitter;
    const intervalMs = unstored.hasDelivered ? STORE_AFTER_DELIVERY_MS : STORE_AFTER_SKIP_MS;
    return isFarAhead() ? 0 : Math.max(0, storedAtMs + intervalMs * jitter - performance.now());
  };
  return {
    progress,
    isFarAhead,
    move(source, { seq, atMs, ranges = [], former, share = 1, hasDelivered = false }) {
      progress.position[source] = { seq, atMs: Math.max(atMs, progress.position[source].atMs) };
      progress.backlog[source] = ranges;
      if (former !== undefined) progress.former = former;
      unstored ??= { share: 0, hasDelivered };
      unstored.share += share;
      unstored.hasDelivered ||= hasDelivered;
    },
    markDue() {
      if (unstored !== undefined) unstored.share = 1;
    },
    async storeIfDue() {
      if (getDueInMs() === 0) {
        unstored = undefined;
        storedAtMs = performance.now();
        await storedPosition.write(JSON.stringify({ incarnation, ...progress }));
      }
      return getDueInMs();
    },
  };
}
