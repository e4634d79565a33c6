import type { StoredMessage, StreamBoundsAndSize } from '@colonnade/bus';
import { LIMITS } from '@colonnade/contracts';
import type { NextRound } from '@colonnade/service-kit/jobs';
import { pause } from '@colonnade/service-kit/scheduling';
import { estimateEventBytes } from '../service-events/usage.ts';
import { createPageCache, type PageBus, type PageCache } from './stream-pages.ts';
import { SOURCE_STREAMS, type SourceStream } from './subscriber.ts';

/** A stream as far as it has been scanned, so `bounds.lastSeq` may be behind the server's. No feed reads beyond it. */
export type ScannedStream = { bounds: StreamBoundsAndSize; pages: PageCache };

/** Summarizes a page from which no event is missing. */
export type ScannedPageSummary = {
  afterSeq: number;
  untilSeq: number;
  atMs: number;
  bytes: number;
  subjects: string[];
};

/** Gets no summary if something happened that every feed must look at, such as a hole or a replaced stream. */
type Listener = (source: SourceStream, summary: ScannedPageSummary | undefined) => void;
type ScanStep = ScannedStream & {
  source: SourceStream;
  summary?: ScannedPageSummary | undefined;
  hasMore?: boolean;
};

export type StreamScanner = {
  /** Runs one round of the job, which reads a page of each stream. */
  read(): Promise<NextRound>;
  /** Notes that a stream has new events, so that the next round can skip the other if it has just been read. */
  markChanged(stream: string): void;
  getScanned(source: SourceStream): ScannedStream | undefined;
  listen(listener: Listener): Disposable;
};

export const SCAN_POLL_MS = 100;
/** The pause after a round that found events, unless a hint ends it. */
const BUSY_PAUSE_MS = 40;
/** However often hints arrive, rounds that find events start this far apart, so that a burst is read in pages. */
const MIN_SPACING_MS = 10;
/** Slow rounds mean a busy machine, so they are spaced by this multiple of their duration, up to the busy pause. */
const SPACING_FACTOR = 4;

/**
 * Reads each stream once for all the subscribers of this process.
 * @param stopOutdated stops the feeds whose subscriptions have changed
 */
export function createStreamScanner(bus: PageBus, stopOutdated: () => Promise<void>): StreamScanner {
  const streams = new Map<SourceStream, ScannedStream>();
  const listeners = new Set<Listener>();
  const changedStreams = new Set<string>();
  let allReadAtMs = Number.NEGATIVE_INFINITY;
  let nextRoundAtMs = 0;
  const takeDueSources = (nowMs: number): readonly SourceStream[] => {
    const changed = SOURCE_STREAMS.filter((source) => changedStreams.delete(source));
    if (changed.length > 0 && nowMs - allReadAtMs < SCAN_POLL_MS) return changed;
    allReadAtMs = nowMs;
    return SOURCE_STREAMS;
  };
  return {
    markChanged: (stream) => void changedStreams.add(stream),
    async read() {
      if (listeners.size === 0) return streams.clear();
      const waitMs = nextRoundAtMs - performance.now();
      if (waitMs > 0) await pause(waitMs, undefined);
      const startedAtMs = performance.now();
      const results = await Promise.all(
        takeDueSources(startedAtMs).map((source) => readStep(bus, source, streams.get(source))),
      );
      const steps = results.filter((step) => step !== undefined);
      if (steps.length === 0) return;
      // Check after reading, so that an event published after a subscription changed is filtered by the new one.
      await stopOutdated();
      for (const { source, bounds, pages, summary } of steps) {
        streams.set(source, { bounds, pages });
        for (const listener of listeners) listener(source, summary);
      }
      const unfinished = steps.filter(({ hasMore }) => hasMore);
      for (const { source } of unfinished) changedStreams.add(source);
      if (unfinished.length > 0) return 'more';
      const spacingMs = Math.max(MIN_SPACING_MS, SPACING_FACTOR * (performance.now() - startedAtMs));
      nextRoundAtMs = startedAtMs + Math.min(spacingMs, BUSY_PAUSE_MS);
      return { pauseMs: BUSY_PAUSE_MS };
    },
    getScanned: (source) => streams.get(source),
    listen(listener) {
      listeners.add(listener);
      return { [Symbol.dispose]: () => void listeners.delete(listener) };
    },
  };
}

/** Returns undefined if the stream has not changed. */
async function readStep(
  bus: PageBus,
  source: SourceStream,
  before: ScannedStream | undefined,
): Promise<ScanStep | undefined> {
  const bounds = await bus.readStreamBounds(source);
  if (before === undefined || !isContinuation(before.bounds, bounds))
    return { source, bounds, pages: createPageCache(bus, source) };
  const { pages } = before;
  pages.expire(bounds.firstSeq);
  const afterSeq = before.bounds.lastSeq;
  const { page, untilSeq } = await pages.read({ afterSeq, endSeq: bounds.lastSeq, limit: LIMITS.pageRows });
  if (untilSeq === afterSeq) return undefined;
  const summary = summarizePage(page, afterSeq, untilSeq);
  return {
    source,
    bounds: { ...bounds, lastSeq: untilSeq },
    pages,
    summary,
    hasMore: untilSeq < bounds.lastSeq,
  };
}

function isContinuation(previous: StreamBoundsAndSize, current: StreamBoundsAndSize): boolean {
  return (
    current.createdMs === previous.createdMs &&
    current.maxBytes === previous.maxBytes &&
    current.lastSeq >= previous.lastSeq
  );
}

function summarizePage(
  page: readonly StoredMessage[],
  afterSeq: number,
  untilSeq: number,
): ScannedPageSummary | undefined {
  const last = page.at(-1);
  if (last === undefined || page.length < untilSeq - afterSeq) return undefined;
  const subjects = [...new Set(page.map(({ subject }) => subject))];
  return { afterSeq, untilSeq, atMs: last.storedAtMs, bytes: estimatePageBytes(page), subjects };
}

export function estimatePageBytes(page: readonly StoredMessage[]): number {
  return page.reduce((sum, message) => sum + estimateEventBytes(message), 0);
}
