// Turns mutations into the before and after of each record, which is what the rest of the pipeline reads.
import {
  type CollectionRecord,
  getDeferredSecretStep,
  type MinionRecord,
  type Mutation,
  type PillarDraft,
  type PillarRecord,
  type TaskRecord,
} from '@colonnade/estate-store';
import { readMinions, readStoredPillars } from '../effects/estate-diff.ts';
import {
  computeCollectionAfter,
  computeMinionAfter,
  computePillarAfter,
  getWrittenPid,
  reachesMinions,
} from '../effects/simulate-mutations.ts';
import type { BookkeepingMutation, Estate } from '../estate/estate.ts';
import { batchKeys } from '../estate/key-batches.ts';
import type {
  ChangeRequest,
  MinionRecordChange,
  PillarRecordChange,
  RecordChange,
  StoredRecord,
} from '../estate/pipeline-types.ts';
import { formatMinionKey } from '../minions/reach.ts';

type Store = Estate['store'];

/** Records that have already been read. `pillars` is keyed by pid and replaces the store, and `minions` by `master/id`. */
type PreloadedRecords = Pick<ChangeRequest, 'known'> & {
  pillars?: ReadonlyMap<string, PillarRecord | undefined>;
  minions?: ReadonlyMap<string, MinionRecordChange> | undefined;
};

const GETTERS = {
  collection: 'getCollection',
  master: 'getMaster',
  schema: 'getSchema',
  protection: 'getProtection',
  repository: 'getRepository',
  task: 'getTask',
  template: 'getTemplate',
  service: 'getService',
} as const;

/** Omits bookkeeping, conditions and rule-based memberships. A record that must be absent is not read. */
export async function buildRecordChanges(
  store: Store,
  mutations: readonly Mutation[],
  { known = [], minions = new Map(), ...preloaded }: PreloadedRecords = {},
): Promise<RecordChange[]> {
  const pillars =
    preloaded.pillars ??
    (await readStoredPillars(
      store,
      mutations,
      known.filter((record) => 'pid' in record),
    ));
  const inventories = new Map(
    known.filter((record) => 'facts' in record).map((inventory) => [formatMinionKey(inventory), inventory]),
  );
  const listUnreadKeys = (kind: string, loaded: ReadonlyMap<string, unknown>) =>
    mutations
      .filter(
        (mutation) => mutation.kind.startsWith(kind) && mutation.kind !== 'minion.ruled' && !isNew(mutation),
      )
      .map((mutation) => formatMinionKey(getRecordRef(mutation) as MinionRecord))
      .filter((key) => !loaded.has(key));
  const minionKeys = listUnreadKeys('minion.', minions);
  const inventoryKeys = listUnreadKeys('inventory.', inventories);
  const storedMinions = await readMinions(store, minionKeys);
  for await (const keys of batchKeys(inventoryKeys))
    for (const [key, inventory] of await store.pickInventories(keys))
      if (inventory) inventories.set(key, inventory);

  async function readBefore({ kind, id, master = '' }: RecordChange): Promise<StoredRecord | undefined> {
    if (kind === 'pillar') return pillars.get(id);
    if (kind === 'minion')
      return storedMinions.get(formatMinionKey({ master, id })) as MinionRecord | undefined;
    if (kind === 'inventory') return inventories.get(formatMinionKey({ master, id }));
    return kind === 'history' || kind === 'authority' ? undefined : await store[GETTERS[kind]](id);
  }

  const records: RecordChange[] = [];
  for (const mutation of mutations) {
    const asNew = buildRecordChange(mutation, undefined);
    if (asNew === undefined) continue;
    const completed =
      asNew.kind === 'minion' && minions.get(formatMinionKey(getRecordRef(mutation) as MinionRecord));
    const record = isNew(mutation) ? asNew : buildRecordChange(mutation, await readBefore(asNew));
    records.push({ ...record, ...completed } as RecordChange);
  }
  return records;
}

/**
 * The switch is exhaustive, so a new kind of mutation doesn't compile until it is listed here.
 * @param stored the record that the mutation replaces, which must be of the same kind
 */
export function buildRecordChange(
  mutation: Mutation,
  stored: StoredRecord | undefined,
): RecordChange | undefined {
  const ref = getRecordRef(mutation);
  switch (mutation.kind) {
    case 'pillar.create':
    case 'pillar.update':
    case 'pillar.move':
    case 'pillar.restore':
    case 'pillar.delete':
    case 'pillar.purge': {
      const before = stored as PillarRecord | undefined;
      const flags = {
        isRestored: mutation.kind === 'pillar.restore',
        isPurged: mutation.kind === 'pillar.purge',
      };
      const after = computePillarAfter(mutation, before);
      const purgesHistory = 'purgesHistory' in mutation && mutation.purgesHistory;
      return {
        kind: 'pillar',
        ...ref,
        before,
        after,
        ...flags,
        purgesHistory,
        deferred: getDeferredSecretStep(mutation),
      };
    }
    case 'pillar.purgeHistory':
      return { kind: 'history', id: mutation.pid, before: undefined, after: undefined };
    case 'minion.put': {
      const before = stored as MinionRecord | undefined;
      return {
        kind: 'minion',
        ...ref,
        before,
        after: { ...mutation.record, ...computeMinionAfter(mutation, before), tick: 0 },
      };
    }
    case 'collection.put':
    case 'collection.rule':
    case 'collection.delete': {
      const before = stored as CollectionRecord | undefined;
      const isRule = mutation.kind === 'collection.rule';
      return { kind: 'collection', ...ref, before, after: computeCollectionAfter(mutation, before), isRule };
    }
    case 'task.setState': {
      const before = stored as TaskRecord | undefined;
      return { kind: 'task', ...ref, before, after: before && { ...before, state: mutation.state } };
    }
    case 'authority.rotate':
      return {
        kind: 'authority',
        ...ref,
        before: { step: mutation.step },
        after: { step: mutation.step + 1 },
      };
    case 'minion.ruled':
    case 'repository.applied':
    case 'scope.requireUnchanged':
    case 'scope.requireSharedUnchanged':
      return undefined;
    default: {
      // The rest put or delete a whole record.
      mutation.kind satisfies
        | BookkeepingMutation['kind']
        | `${keyof typeof GETTERS | 'minion' | 'inventory'}.${'put' | 'create' | 'copy' | 'delete'}`;
      const [kind = ''] = mutation.kind.split('.');
      if (!(kind in GETTERS) && kind !== 'minion' && kind !== 'inventory') return undefined;
      return {
        kind,
        ...ref,
        before: stored,
        after: 'record' in mutation ? mutation.record : undefined,
      } as RecordChange;
    }
  }
}

/** Returns the before and after of the pillars that users wrote for minions, outside a task. */
export function listMinionFacingPillars(pillars: readonly PillarRecordChange[]): PillarDraft[] {
  return pillars.flatMap(({ before, after }) => [before ?? [], after ?? []].flat()).filter(reachesMinions);
}

/** Whether minions may get other scopes. */
export function canChangeMinionScopes(records: readonly RecordChange[]): boolean {
  return records.some(({ kind }) => kind === 'minion' || kind === 'collection' || kind === 'master');
}

function getRecordRef(mutation: Mutation): Pick<RecordChange, 'id' | 'master'> {
  const { id = '', master } = ('record' in mutation ? mutation.record : mutation) as Partial<MinionRecord>;
  return { id: getWrittenPid(mutation) ?? id, master };
}

function isNew(mutation: Mutation): boolean {
  return 'expect' in mutation ? mutation.expect === 'absent' : /\.(?:create|copy)$/u.test(mutation.kind);
}
