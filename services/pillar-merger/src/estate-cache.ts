import { type CallContext, ColonnadeError, remainingMs, startCall } from '@colonnade/contracts';
import type { ChangeKey, Clock, EstateReader, EstateSnapshot } from '@colonnade/estate-store';
import { withTimeout } from '@colonnade/service-kit';
import { withSpan } from '@colonnade/service-kit/spans';
import { LRUCache } from 'lru-cache';
import {
  attemptComputeFromCache,
  buildEstateQuery,
  type CachedView,
  type ComputeAttempt,
  type EstatePiece,
  type EstatePieceKey,
  expiresOnNextTick,
  listInvalidatedPieces,
  splitSnapshot,
} from './estate-view.ts';

type EstateCacheOptions = {
  reader: Pick<EstateReader, 'snapshot'>;
  /** `off` disables caching between reads. Use it if other programs also write to the store. */
  mode: 'on' | 'off';
  maxBytes: number;
  /** A store read that takes longer than this fails with `unavailable`. */
  readTimeoutMs: number;
  /** Called whenever a master may have been added, changed or removed. */
  onMastersChanged?: () => void;
  onRead?: (stats: { keys: number; durationMs: number; cleared: boolean }) => void;
};

export type EstateCache = {
  /**
   * Runs a pure function on a consistent snapshot of the estate that is no older than this call.
   * @param options set `fresh` to bypass the cache
   * @throws ColonnadeError `unavailable`, or whatever the function throws
   */
  read<T>(
    call: CallContext,
    compute: (view: CachedView) => T,
    options?: { fresh: boolean },
  ): Promise<{ clock: Clock; result: T }>;
  /** Reads the store's clock and drops the pieces that have changed. */
  refresh(call: CallContext): Promise<Clock>;
  readonly bytes: number;
};

/** How many attempts may use cached pieces. Later attempts fetch everything from one snapshot. */
const CACHED_ROUNDS = 3;
const MAX_ROUNDS = 10;

/**
 * Caches pieces of the estate, all valid at the same clock. Each computation waits for a store read that started after
 * the computation was requested. Concurrent computations share that read, which reports the changed pieces and fetches
 * the missing ones.
 */
export function createEstateCache(options: EstateCacheOptions): EstateCache {
  const pieceCache = createPieceCache(options);
  const queue = createReadQueue(pieceCache.readBatch);
  return {
    async read(call, compute, { fresh } = { fresh: false }) {
      // The first attempt discovers which pieces are needed. Its result is used if the read shows that none has
      // changed.
      let lastAttempt = attemptComputeFromCache(pieceCache.get, compute);
      for (let round = 1; round <= MAX_ROUNDS; round++) {
        const force = fresh || round > CACHED_ROUNDS;
        await withSpan('store read', { kind: 'client' }, () =>
          withTimeout(queue.join(lastAttempt.used.keys(), force), remainingMs(call), createStoreTimeoutError),
        );
        if (lastAttempt.hasMissingPieces || !isAttemptCurrent(lastAttempt, pieceCache.get))
          lastAttempt = attemptComputeFromCache(pieceCache.get, compute);
        if (!lastAttempt.hasMissingPieces)
          return { clock: pieceCache.clock(), result: lastAttempt.outcome() };
      }
      throw new ColonnadeError('unavailable', 'the estate is changing faster than it can be read');
    },
    async refresh(call) {
      await withTimeout(queue.join([], false), remainingMs(call), createStoreTimeoutError);
      return pieceCache.clock();
    },
    get bytes() {
      return pieceCache.bytes();
    },
  };
}

/** Holds the cached pieces and the clock at which they are all valid. */
function createPieceCache(options: EstateCacheOptions) {
  const pieces = createByteLru<EstatePieceKey, EstatePiece>(options.maxBytes);
  const inventories = new Set<EstatePieceKey>();
  let clock: Clock | undefined;
  let isUnmigrated: true | undefined;

  const apply = (snapshot: EstateSnapshot): boolean => {
    // Each master's piece says whether a veto hook is installed, so that a merge reads nothing more.
    const cleared =
      isClockReset(clock, snapshot) ||
      snapshot.changed === 'all' ||
      snapshot.changed.includes('veto-hook') ||
      snapshot.isUnmigrated !== isUnmigrated;
    ({ isUnmigrated } = snapshot);
    if (cleared) pieces.clear();
    else
      for (const key of (snapshot.changed as readonly ChangeKey[]).flatMap(listInvalidatedPieces))
        pieces.delete(key);
    if (clock?.tick !== snapshot.clock.tick) {
      for (const key of inventories) pieces.delete(key);
      inventories.clear();
    }
    clock = snapshot.clock;
    return cleared;
  };
  return {
    get: pieces.get,
    bytes: () => pieces.bytes,
    clock(): Clock {
      if (clock === undefined) throw new ColonnadeError('internal', 'the estate was not read');
      return clock;
    },
    async readBatch(
      keys: ReadonlySet<EstatePieceKey>,
      forcedKeys: ReadonlySet<EstatePieceKey>,
    ): Promise<void> {
      if (options.mode === 'off') {
        pieces.clear();
        clock = undefined;
      }
      pieces.evict(keys);
      const keysToRead = [...keys].filter((key) => forcedKeys.has(key) || !pieces.has(key));
      const query = buildEstateQuery(clock, keysToRead);
      const startedMs = performance.now();
      const snapshot = await withTimeout(
        options.reader.snapshot(query),
        options.readTimeoutMs,
        createStoreTimeoutError,
      );
      const cleared = apply(snapshot);
      const loadedPieces = splitSnapshot(keysToRead, query, snapshot);
      for (const { key, piece, bytes } of loadedPieces) {
        pieces.set(key, piece, bytes);
        if (expiresOnNextTick(piece)) inventories.add(key);
      }
      options.onRead?.({ keys: loadedPieces.length, durationMs: performance.now() - startedMs, cleared });
      if (cleared || hasMasterChanges(snapshot)) options.onMastersChanged?.();
    },
  };
}

/** Pieces are immutable, so identical objects mean that the estate is unchanged. */
function isAttemptCurrent<T>(
  lastAttempt: ComputeAttempt<T>,
  lookup: (key: EstatePieceKey) => EstatePiece | undefined,
): boolean {
  for (const [key, piece] of lastAttempt.used) if (lookup(key) !== piece) return false;
  return true;
}

/** A new incarnation or a clock that went backward means that the estate was restored, which invalidates the cache. */
function isClockReset(previousClock: Clock | undefined, { clock }: EstateSnapshot): boolean {
  return (
    previousClock === undefined ||
    clock.incarnation !== previousClock.incarnation ||
    clock.tick < previousClock.tick
  );
}

function hasMasterChanges({ changed }: EstateSnapshot): boolean {
  return changed !== 'all' && changed.some((key) => key.startsWith('master:'));
}

function createStoreTimeoutError(): ColonnadeError {
  return new ColonnadeError('unavailable', 'the store does not answer in time');
}

/**
 * Callers that arrive during a read share the next one, so that nobody gets data from a read that started before they
 * called.
 */
type ReadQueue<K> = {
  /** Waits for a new read that covers these keys. With `force`, they are read even if cached. */
  join(keys: Iterable<K>, force: boolean): Promise<void>;
};

type ReadBatch<K> = { keys: Set<K>; forced: Set<K>; done: PromiseWithResolvers<void> };

function createReadQueue<K>(
  readBatch: (keys: ReadonlySet<K>, forced: ReadonlySet<K>) => Promise<void>,
): ReadQueue<K> {
  let nextBatch: ReadBatch<K> | undefined;
  let busy = false;

  // Start in the next turn of the event loop, so that all requests from one batch share a read.
  const schedule = (): void => {
    if (busy || nextBatch === undefined) return;
    busy = true;
    setImmediate(() => void run());
  };
  const run = async (): Promise<void> => {
    const batch = nextBatch;
    nextBatch = undefined;
    if (batch !== undefined)
      await readBatch(batch.keys, batch.forced).then(batch.done.resolve, batch.done.reject);
    busy = false;
    schedule();
  };

  return {
    join(keys, force) {
      nextBatch ??= createReadBatch();
      for (const key of keys) {
        nextBatch.keys.add(key);
        if (force) nextBatch.forced.add(key);
      }
      const { promise } = nextBatch.done;
      schedule();
      return promise;
    },
  };
}

function createReadBatch<K>(): ReadBatch<K> {
  const done = Promise.withResolvers<void>();
  // If every caller has timed out, nothing else handles this rejection.
  done.promise.catch(() => {});
  return { keys: new Set(), forced: new Set(), done };
}

/** A least-recently-used cache, bounded by the declared sizes of its entries. */
type ByteLru<K, V> = {
  /** Marks the entry as recently used. */
  get(key: K): V | undefined;
  has(key: K): boolean;
  set(key: K, value: V, bytes: number): void;
  delete(key: K): void;
  clear(): void;
  /** Drops the least recently used entries, except those in `keep`, until the rest fit. */
  evict(keep: ReadonlySet<K>): void;
  readonly bytes: number;
  readonly size: number;
};

/** Entries are only dropped by `evict`, because a merge needs all of its pieces at once, however large they are. */
export function createByteLru<K extends string, V extends NonNullable<unknown>>(
  maxBytes: number,
): ByteLru<K, V> {
  const entries = new LRUCache<K, V>({ maxSize: Number.MAX_SAFE_INTEGER });
  return {
    get: (key) => entries.get(key),
    has: (key) => entries.has(key),
    set: (key, value, size) => void entries.set(key, value, { size }),
    delete: (key) => void entries.delete(key),
    clear: () => entries.clear(),
    evict(keep) {
      const oldest: K[] = [];
      let excess = entries.calculatedSize - maxBytes;
      for (const key of entries.rkeys()) {
        if (excess <= 0) break;
        if (keep.has(key)) continue;
        oldest.push(key);
        excess -= entries.info(key)?.size ?? 0;
      }
      for (const key of oldest) entries.delete(key);
    },
    get bytes() {
      return entries.calculatedSize;
    },
    get size() {
      return entries.size;
    },
  };
}

const WATCH_TIMEOUT_MS = 1000;

export type MasterListWatch = {
  /** Call this when the estate's masters may have changed. */
  markChanged(): void;
  /** Reads the estate's clock, so that a new master is noticed even when no requests arrive. */
  poll(estate: Pick<EstateCache, 'refresh'>, bridge: { refreshMasters(): Promise<void> }): Promise<void>;
};

export function createMasterListWatch(): MasterListWatch {
  let hasChanged = false;
  return {
    markChanged() {
      hasChanged = true;
    },
    async poll(estate, bridge) {
      await estate.refresh(startCall(WATCH_TIMEOUT_MS));
      if (!hasChanged) return;
      hasChanged = false;
      await bridge.refreshMasters().catch((error) => {
        hasChanged = true;
        throw error;
      });
    },
  };
}
