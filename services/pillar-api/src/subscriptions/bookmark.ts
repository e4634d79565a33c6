import type { Inbox } from '@colonnade/bus';
import { type Progress, parseProgress, type Stretch } from './position.ts';
import type { Source, Subscriber } from './subscriber.ts';

type Move = {
  seq: number;
  atMs: number;
  stretches?: Stretch[];
  /** The part of the stream's capacity that the move passes. Without it, the move is due to be stored at once. */
  share?: number | undefined;
  hasDelivered?: boolean;
};

/**
 * A feed's progress, which moves in memory and is stored now and then, because each write is synced to disk. Trimming
 * trusts only the stored copy, so after a crash the next feed can read the same events again.
 */
export type Bookmark = {
  progress: Progress;
  move(source: Source, to: Move): void;
  /** Whether the stored copy is so far behind that it gets in the way of trimming. */
  isFarAhead(): boolean;
  /** Makes any unstored progress due at once. */
  hurry(): void;
  /** @returns the milliseconds until it should be called again */
  storeIfDue(): Promise<number>;
};

const SKIPPED_MS = 60_000;
/** Well within the two minutes for which an inbox recognizes a repeated event. */
const DELIVERED_MS = 5000;
const UNSTORED_SHARE = 0.02;

/** Storing fails if another process has stored a position since this one was read. */
export async function openBookmark(
  inbox: Inbox,
  subscriber: Subscriber,
  incarnation: string | undefined,
): Promise<Bookmark> {
  const stored = await inbox.openPosition();
  const progress = parseProgress(stored.text, subscriber, incarnation);
  // Keep subscribers from all writing at the same moment.
  const jitter = 1 - Math.random() / 2;
  let unstored: { share: number; hasDelivered: boolean } | undefined;
  let storedAtMs = Number.NEGATIVE_INFINITY;
  const isFarAhead = (): boolean => (unstored?.share ?? 0) >= UNSTORED_SHARE;
  const dueInMs = (): number => {
    if (unstored === undefined) return SKIPPED_MS * jitter;
    const everyMs = unstored.hasDelivered ? DELIVERED_MS : SKIPPED_MS;
    return isFarAhead() ? 0 : Math.max(0, storedAtMs + everyMs * jitter - performance.now());
  };
  return {
    progress,
    isFarAhead,
    move(source, { seq, atMs, stretches = [], share = 1, hasDelivered = false }) {
      progress.position[source] = { seq, atMs: Math.max(atMs, progress.position[source].atMs) };
      progress.backlog[source] = stretches;
      unstored ??= { share: 0, hasDelivered };
      unstored.share += share;
      unstored.hasDelivered ||= hasDelivered;
    },
    hurry() {
      if (unstored !== undefined) unstored.share = 1;
    },
    async storeIfDue() {
      if (dueInMs() === 0) {
        [unstored, storedAtMs] = [undefined, performance.now()];
        await stored.write(JSON.stringify({ incarnation, ...progress }));
      }
      return dueInMs();
    },
  };
}
