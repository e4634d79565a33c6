import { minionEnv } from '@colonnade/contracts';
import {
  type ChangeKey,
  type Clock,
  digestInventory,
  type EstateSnapshot,
  type EstateSnapshotQuery,
  type InventoryRecord,
  type MasterRecord,
  type MinionRecord,
  type PillarRecord,
  servesGenerations,
  splitMinionKey,
  type TaskRecord,
} from '@colonnade/estate-store';
import {
  type CollectionTree,
  createCollectionTree,
  type EstateLookup,
  type MergedRecords,
} from '@colonnade/merge';
import type { Value } from '@colonnade/value';

export type EstatePieceKey = ChangeKey | `inventory:${string}` | `digest:${string}`;

export type CachedView = EstateLookup & {
  /** Whether the minion's stored inventory is missing or has another digest. */
  lacksInventory(master: string, id: string, digest: string): boolean;
  servesGenerations(master: string): boolean;
  /** Undefined unless a node-ready hook is installed. */
  generationKey(master: string): string | undefined;
};

export type EstatePiece =
  | { kind: 'scope'; records: readonly PillarRecord[] }
  | { kind: 'collections'; tree: CollectionTree; isUnmigrated: boolean }
  | { kind: 'master'; record: MasterRecord | undefined; generationKey: string | undefined }
  | { kind: 'minion'; record: MinionRecord | undefined }
  | { kind: 'inventory'; record: InventoryRecord | undefined }
  | { kind: 'digest'; digest: string | undefined; isAccepted: boolean }
  | { kind: 'task'; record: TaskRecord | undefined };

/** One run of a computation and the pieces that it used. The outcome is only valid if no piece was missing. */
export type ComputeAttempt<T> = {
  used: ReadonlyMap<EstatePieceKey, EstatePiece | undefined>;
  hasMissingPieces: boolean;
  /** Returns the result, or throws what the computation threw. */
  outcome: () => T;
};

const COLLECTIONS_KEY = 'collections' satisfies ChangeKey;
const NO_RECORDS: readonly PillarRecord[] = [];
const EMPTY_TREE = createCollectionTree([]);

function scopeKey(pillarenv: string): ChangeKey {
  return `scope:${pillarenv}`;
}

function masterKey(id: string): ChangeKey {
  return `master:${id}`;
}

function minionKey(master: string, id: string): ChangeKey {
  return `minion:${master}/${id}`;
}

function taskKey(id: string): ChangeKey {
  return `task:${id}`;
}

/**
 * Whether a piece is valid only until the clock advances. The store doesn't report changes to pending inventories.
 * An outdated digest is less harmful than outdated facts, and every merge needs one.
 */
export function expiresOnNextTick(piece: EstatePiece): boolean {
  return piece.kind === 'inventory' || (piece.kind === 'digest' && !piece.isAccepted);
}

/** Returns the pieces that a change invalidates. Deleting a minion also deletes its inventory. */
export function listInvalidatedPieces(key: ChangeKey): readonly EstatePieceKey[] {
  const isMinionKey = key.startsWith('minion:') || key.startsWith('inventory:');
  return isMinionKey ? [key, `digest:${key.slice(key.indexOf(':') + 1)}`] : [key];
}

/**
 * Runs a computation on the cached pieces and records which ones it used. A missing piece reads as empty, which
 * invalidates the outcome, but `used` then shows what to fetch before the next attempt.
 */
export function attemptComputeFromCache<T>(
  lookup: (key: EstatePieceKey) => EstatePiece | undefined,
  compute: (view: CachedView) => T,
): ComputeAttempt<T> {
  const used = new Map<EstatePieceKey, EstatePiece | undefined>();
  let hasMissingPieces = false;
  const getPiece = (key: EstatePieceKey): EstatePiece | undefined => {
    const piece = used.get(key) ?? lookup(key);
    used.set(key, piece);
    hasMissingPieces ||= piece === undefined;
    return piece;
  };
  const outcome = captureOutcome(() => compute(createCachedView(getPiece)));
  return { used, hasMissingPieces, outcome };
}

function createCachedView(getPiece: (key: EstatePieceKey) => EstatePiece | undefined): CachedView {
  return {
    master: (id) => {
      const piece = getPiece(masterKey(id));
      return piece?.kind === 'master' ? piece.record : undefined;
    },
    servesGenerations: (id) => {
      const piece = getPiece(masterKey(id));
      return piece?.kind === 'master' && servesGenerations(piece.record, piece.generationKey !== undefined);
    },
    generationKey: (id) => {
      const piece = getPiece(masterKey(id));
      return piece?.kind === 'master' ? piece.generationKey : undefined;
    },
    minion: (master, id) => {
      const piece = getPiece(minionKey(master, id));
      // The minion's own pillars are needed next. Fetching them now saves a store read on its first merge.
      if (piece === undefined) getPiece(scopeKey(minionEnv(id, master)));
      return piece?.kind === 'minion' ? piece.record : undefined;
    },
    inventory: (master, id) => {
      const piece = getPiece(`inventory:${master}/${id}`);
      return piece?.kind === 'inventory' ? piece.record : undefined;
    },
    lacksInventory: (master, id, digest) => {
      // An unread digest counts as a match, so that the attempt continues and one read fetches all of its pieces.
      const piece = getPiece(`digest:${master}/${id}`);
      return piece?.kind === 'digest' && piece.digest !== digest;
    },
    task: (id) => {
      const piece = getPiece(taskKey(id));
      return piece?.kind === 'task' ? piece.record : undefined;
    },
    tree: () => {
      const piece = getPiece(COLLECTIONS_KEY);
      return piece?.kind === 'collections' ? piece.tree : EMPTY_TREE;
    },
    isUnmigrated: () => {
      const piece = getPiece(COLLECTIONS_KEY);
      return piece?.kind === 'collections' && piece.isUnmigrated;
    },
    scope: (pillarenv) => {
      const piece = getPiece(scopeKey(pillarenv));
      return piece?.kind === 'scope' ? piece.records : NO_RECORDS;
    },
  };
}

function captureOutcome<T>(work: () => T): () => T {
  try {
    const result = work();
    return () => result;
  } catch (error) {
    return () => {
      throw error;
    };
  }
}

/** A piece with its approximate size in memory. */
type LoadedPiece = { key: EstatePieceKey; piece: EstatePiece; bytes: number };

function listNamesWithPrefix(keys: readonly EstatePieceKey[], prefix: string): string[] {
  return keys.filter((key) => key.startsWith(prefix)).map((key) => key.slice(prefix.length));
}

export function buildEstateQuery(
  since: Clock | undefined,
  keys: readonly EstatePieceKey[],
): EstateSnapshotQuery {
  const listNames = (prefix: string) => listNamesWithPrefix(keys, prefix);
  const inventories = [...new Set([...listNames('inventory:'), ...listNames('digest:')])];
  const masters = listNames('master:');
  return {
    since,
    scopes: listNames('scope:'),
    collections: keys.includes(COLLECTIONS_KEY),
    masters,
    ...(masters.length > 0 && { vetoHook: true }),
    minions: listNames('minion:').map(splitMinionKey),
    tasks: listNames('task:'),
    ...(inventories.length > 0 && { inventories }),
  };
}

/** Splits a snapshot into pieces. A record that doesn't exist also gets a piece, so that its absence is cached. */
export function splitSnapshot(
  keys: readonly EstatePieceKey[],
  query: EstateSnapshotQuery,
  snapshot: EstateSnapshot,
): readonly LoadedPiece[] {
  const scopes = query.scopes.map((scope): LoadedPiece => {
    const records = snapshot.scopes.get(scope) ?? [];
    return {
      key: scopeKey(scope),
      piece: { kind: 'scope', records },
      bytes: estimateScopeBytes(scope, records),
    };
  });
  const masters = query.masters.map((id): LoadedPiece => {
    const record = snapshot.masters.get(id);
    const piece: EstatePiece = { kind: 'master', record, generationKey: snapshot.generationKey };
    return { key: masterKey(id), piece, bytes: 4 * ENTRY_BYTES };
  });
  const minions = query.minions.map(({ master, id }): LoadedPiece => {
    const record = snapshot.minions.get(`${master}/${id}`);
    const bytes = ENTRY_BYTES * (4 + (record?.collections.length ?? 0));
    return { key: minionKey(master, id), piece: { kind: 'minion', record }, bytes };
  });
  const tasks = (query.tasks ?? []).map((id): LoadedPiece => {
    const record = snapshot.tasks.get(id);
    const targetCount = (record?.minions.length ?? 0) + (record?.collections.length ?? 0);
    return { key: taskKey(id), piece: { kind: 'task', record }, bytes: ENTRY_BYTES * (8 + 4 * targetCount) };
  });
  return [
    ...scopes,
    ...masters,
    ...minions,
    ...tasks,
    ...buildInventoryPieces(keys, snapshot),
    ...buildCollectionsPiece(snapshot),
  ];
}

function buildInventoryPieces(
  keys: readonly EstatePieceKey[],
  { inventories }: EstateSnapshot,
): readonly LoadedPiece[] {
  const fullInventories = listNamesWithPrefix(keys, 'inventory:').map((name): LoadedPiece => {
    const record = inventories?.get(name);
    const bytes = 4 * ENTRY_BYTES + estimateValueBytes(record?.facts ?? null);
    return { key: `inventory:${name}`, piece: { kind: 'inventory', record }, bytes };
  });
  const digests = listNamesWithPrefix(keys, 'digest:').map((name): LoadedPiece => {
    const record = inventories?.get(name);
    const digest = record && digestInventory(record);
    const piece: EstatePiece = { kind: 'digest', digest, isAccepted: record?.accepted === true };
    return { key: `digest:${name}`, piece, bytes: 3 * ENTRY_BYTES };
  });
  return [...fullInventories, ...digests];
}

function buildCollectionsPiece(snapshot: EstateSnapshot): readonly LoadedPiece[] {
  const records = snapshot.collections;
  if (records === undefined) return [];
  const piece: EstatePiece = {
    kind: 'collections',
    tree: createCollectionTree(records),
    isUnmigrated: snapshot.isUnmigrated === true,
  };
  return [{ key: COLLECTIONS_KEY, piece, bytes: ENTRY_BYTES * (4 + 8 * records.length) }];
}

/** The estimated size of an object, a map entry or a short string. */
const ENTRY_BYTES = 64;

function estimateScopeBytes(scope: string, records: readonly PillarRecord[]): number {
  const recordSizes = records.map(
    (record) =>
      12 * ENTRY_BYTES + 2 * (record.name.length + record.tgtId.length) + estimateValueBytes(record.value),
  );
  return recordSizes.reduce((sum, bytes) => sum + bytes, 4 * ENTRY_BYTES + 2 * scope.length);
}

/** The approximate size of all layers of a merge, in bytes. */
export function estimateMergeBytes(merged: MergedRecords): number {
  let bytes = 0;
  for (const { winner, overrode } of merged.values()) {
    bytes += ENTRY_BYTES + measureOnce(winner.value);
    for (const { value } of overrode) bytes += measureOnce(value);
  }
  return bytes;
}

/** Stored values never change, and many merges share them. */
const sizeCache = new WeakMap<object, number>();

function measureOnce(value: Value): number {
  if (typeof value !== 'object' || value === null) return estimateValueBytes(value);
  if (!sizeCache.has(value)) sizeCache.set(value, estimateValueBytes(value));
  return sizeCache.get(value) as number;
}

function estimateValueBytes(value: Value): number {
  if (typeof value === 'string') return 16 + 2 * value.length;
  if (typeof value !== 'object' || value === null) return 16;
  if (Array.isArray(value)) return value.reduce<number>((sum, item) => sum + estimateValueBytes(item), 32);
  return Object.entries(value).reduce(
    (sum, [key, item]) => sum + 2 * key.length + estimateValueBytes(item),
    ENTRY_BYTES,
  );
}
