import type { Bus, StoredMessage } from '@colonnade/bus';
import type { Source } from './subscriber.ts';

export type PageBus = Pick<Bus, 'readStream' | 'readStreamEnds'>;
export type PageRange = { afterSeq: number; endSeq: number; limit: number };
/** Any other events up to `untilSeq` have been removed. */
export type Page = { page: StoredMessage[]; untilSeq: number };

export type SharedPages = {
  /** Like `readPage`, but reuses events that were read in the last few seconds or are being read now. */
  read(range: PageRange): Promise<Page>;
  /** Forgets old pages, and stops offering events that have left the start of the stream. */
  expire(firstSeq: number): void;
};

const KEEP_MS = 5000;
const KEEP_BYTES = 16 * 2 ** 20;
const PAGE_BYTES = 2 ** 20;
/** Roughly the memory that a message needs besides its payload. */
const OVERHEAD_BYTES = 1024;

/** Reads up to `limit` events after `afterSeq` and up to `endSeq`. */
export async function readPage(
  bus: PageBus,
  source: Source,
  { afterSeq, endSeq, limit }: PageRange,
): Promise<Page> {
  if (endSeq <= afterSeq) return { page: [], untilSeq: afterSeq };
  const found = await bus.readStream(source, {
    from: { afterSeq },
    limit: Math.min(limit, endSeq - afterSeq),
  });
  const page = found.filter(({ seq }) => seq <= endSeq);
  const last = found.at(-1);
  if (last !== undefined) return { page, untilSeq: Math.min(last.seq, endSeq) };
  // A lagging cluster member also returns nothing. Only the leader knows whether the events are really gone.
  const { firstSeq } = await bus.readStreamEnds(source);
  return { page, untilSeq: Math.min(endSeq, Math.max(afterSeq, firstSeq - 1)) };
}

/** Lets feeds share the scan's reads, and each other's when they catch up together after a takeover. */
export function sharePages(bus: PageBus, source: Source): SharedPages {
  const kept = new Map<number, { message: StoredMessage; atMs: number }>();
  const reading = new Map<PageRange, Promise<Page>>();
  let keptBytes = 0;
  let removedUntil = 0;

  const dropOld = (): void => {
    const oldMs = performance.now() - KEEP_MS;
    for (const [seq, { message, atMs }] of kept) {
      if (atMs > oldMs && keptBytes <= KEEP_BYTES) return;
      kept.delete(seq);
      keptBytes -= message.payload.length + OVERHEAD_BYTES;
    }
  };
  const recall = ({ afterSeq, endSeq, limit }: PageRange): Page | undefined => {
    if (afterSeq < removedUntil) return undefined;
    const page: StoredMessage[] = [];
    for (let bytes = 0; bytes < PAGE_BYTES && page.length < Math.min(limit, endSeq - afterSeq); ) {
      const message = kept.get(afterSeq + page.length + 1)?.message;
      if (message === undefined) break;
      page.push(message);
      bytes += message.payload.length;
    }
    return page.length === 0 ? undefined : { page, untilSeq: afterSeq + page.length };
  };
  const fetch = async (range: PageRange): Promise<Page> => {
    const found = await readPage(bus, source, range).finally(() => reading.delete(range));
    const atMs = performance.now();
    for (const message of found.page.filter(({ seq }) => !kept.has(seq))) {
      kept.set(message.seq, { message, atMs });
      keptBytes += message.payload.length + OVERHEAD_BYTES;
    }
    dropOld();
    return found;
  };
  return {
    expire(firstSeq) {
      removedUntil = firstSeq - 1;
      dropOld();
    },
    async read(range) {
      const next = range.afterSeq + 1;
      const [, pending] = [...reading].find(([other]) => covers(other, next)) ?? [];
      if (pending !== undefined && !kept.has(next)) await pending;
      const known = recall(range);
      if (known !== undefined) return known;
      const fetching = fetch(range);
      reading.set(range, fetching);
      return await fetching;
    },
  };
}

function covers({ afterSeq, endSeq, limit }: PageRange, seq: number): boolean {
  return seq > afterSeq && seq <= Math.min(endSeq, afterSeq + limit);
}
