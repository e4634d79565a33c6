import type { Bus, StoredMessage } from '@colonnade/bus';
import type { SourceStream } from './subscriber.ts';

export type PageBus = Pick<Bus, 'readStream' | 'readStreamBounds'>;
export type PageRange = { afterSeq: number; endSeq: number; limit: number };
/** Any other events up to `untilSeq` have been removed. */
export type StreamPage = { page: StoredMessage[]; untilSeq: number };

export type PageCache = {
  /** Like `readStreamPage`, but reuses events that were read in the last few seconds or are being read now. */
  read(range: PageRange): Promise<StreamPage>;
  /** Forgets old pages, and stops offering events that have left the start of the stream. */
  expire(firstSeq: number): void;
};

const CACHE_TTL_MS = 5000;
const MAX_CACHE_BYTES = 16 * 2 ** 20;
const MAX_PAGE_BYTES = 2 ** 20;
/** Roughly the memory that a message needs besides its payload. */
const OVERHEAD_BYTES = 1024;

/** Reads up to `limit` events after `afterSeq` and up to `endSeq`. */
export async function readStreamPage(
  bus: PageBus,
  source: SourceStream,
  { afterSeq, endSeq, limit }: PageRange,
): Promise<StreamPage> {
  if (endSeq <= afterSeq) return { page: [], untilSeq: afterSeq };
  const messages = await bus.readStream(source, {
    from: { afterSeq },
    limit: Math.min(limit, endSeq - afterSeq),
  });
  const page = messages.filter(({ seq }) => seq <= endSeq);
  const last = messages.at(-1);
  if (last !== undefined) return { page, untilSeq: Math.min(last.seq, endSeq) };
  // A lagging cluster member also returns nothing. Only the leader knows whether the events are really gone.
  const { firstSeq } = await bus.readStreamBounds(source);
  return { page, untilSeq: Math.min(endSeq, Math.max(afterSeq, firstSeq - 1)) };
}

/** Lets feeds share the scan's reads, and each other's when they catch up together after a takeover. */
export function createPageCache(bus: PageBus, source: SourceStream): PageCache {
  const cache = new Map<number, { message: StoredMessage; atMs: number }>();
  const pendingReads = new Map<PageRange, Promise<StreamPage>>();
  let cachedBytes = 0;
  let removedUntil = 0;

  const evictOld = (): void => {
    const cutoffMs = performance.now() - CACHE_TTL_MS;
    for (const [seq, { message, atMs }] of cache) {
      if (atMs > cutoffMs && cachedBytes <= MAX_CACHE_BYTES) return;
      cache.delete(seq);
      cachedBytes -= message.payload.length + OVERHEAD_BYTES;
    }
  };
  const getCachedPage = ({ afterSeq, endSeq, limit }: PageRange): StreamPage | undefined => {
    if (afterSeq < removedUntil) return undefined;
    const page: StoredMessage[] = [];
    for (let bytes = 0; bytes < MAX_PAGE_BYTES && page.length < Math.min(limit, endSeq - afterSeq);) {
      const message = cache.get(afterSeq + page.length + 1)?.message;
      if (message === undefined) break;
      page.push(message);
      bytes += message.payload.length;
    }
    return page.length === 0 ? undefined : { page, untilSeq: afterSeq + page.length };
  };
  const fetchPage = async (range: PageRange): Promise<StreamPage> => {
    const result = await readStreamPage(bus, source, range).finally(() => pendingReads.delete(range));
    const atMs = performance.now();
    for (const message of result.page.filter(({ seq }) => !cache.has(seq))) {
      cache.set(message.seq, { message, atMs });
      cachedBytes += message.payload.length + OVERHEAD_BYTES;
    }
    evictOld();
    return result;
  };
  return {
    expire(firstSeq) {
      removedUntil = firstSeq - 1;
      evictOld();
    },
    async read(range) {
      const nextSeq = range.afterSeq + 1;
      const [, pending] = [...pendingReads].find(([other]) => covers(other, nextSeq)) ?? [];
      if (pending !== undefined && !cache.has(nextSeq)) await pending;
      const cachedPage = getCachedPage(range);
      if (cachedPage !== undefined) return cachedPage;
      const fetching = fetchPage(range);
      pendingReads.set(range, fetching);
      return await fetching;
    },
  };
}

function covers({ afterSeq, endSeq, limit }: PageRange, seq: number): boolean {
  return seq > afterSeq && seq <= Math.min(endSeq, afterSeq + limit);
}
