// Turns mutations into the before and after of each record, which is what the rest of the pipeline reads.
import {
  type CollectionRecord,
  deferredOf,
  type MinionRecord,
  type Mutation,
  type PillarDraft,
  type PillarRecord,
  type TaskRecord,
} from '@colonnade/estate-store';
import {
  collectionAfter,
  minionAfter,
  pillarAfter,
  reachesMinions,
  writtenPidOf,
} from '../effects/mutated.ts';
import { inPieces } from '../effects/pieces.ts';
import { readMinions, readStored } from '../effects/read-change.ts';
import type { Bookkeeping, Estate } from '../estate/estate.ts';
import type {
  Change,
  MinionChange,
  PillarChange,
  RecordChange,
  StoredRecord,
} from '../estate/pipeline-types.ts';
import { keyOf } from '../minions/reach.ts';

type Store = Estate['store'];

/** Records that have already been read. `pillars` is keyed by pid and replaces the store, and `minions` by `master/id`. */
type Read = Pick<Change, 'known'> & {
  pillars?: ReadonlyMap<string, PillarRecord | undefined>;
  minions?: ReadonlyMap<string, MinionChange> | undefined;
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
export async function compareRecords(
  store: Store,
  mutations: readonly Mutation[],
  { known = [], minions = new Map(), ...read }: Read = {},
): Promise<RecordChange[]> {
  const pillars =
    read.pillars ??
    (await readStored(
      store,
      mutations,
      known.filter((one) => 'pid' in one),
    ));
  const inventories = new Map(known.filter((one) => 'facts' in one).map((one) => [keyOf(one), one]));
  const unread = (kind: string, has: ReadonlyMap<string, unknown>) =>
    mutations
      .filter((one) => one.kind.startsWith(kind) && one.kind !== 'minion.ruled' && !isNew(one))
      .map((one) => keyOf(nameOf(one) as MinionRecord))
      .filter((key) => !has.has(key));
  const [minionKeys, inventoryKeys] = [unread('minion.', minions), unread('inventory.', inventories)];
  const storedMinions = await readMinions(store, minionKeys);
  for await (const keys of inPieces(inventoryKeys))
    for (const [key, one] of await store.pickInventories(keys)) if (one) inventories.set(key, one);

  async function readBefore({ kind, id, master = '' }: RecordChange): Promise<StoredRecord | undefined> {
    if (kind === 'pillar') return pillars.get(id);
    if (kind === 'minion') return storedMinions.get(keyOf({ master, id })) as MinionRecord | undefined;
    if (kind === 'inventory') return inventories.get(keyOf({ master, id }));
    return kind === 'history' || kind === 'authority' ? undefined : await store[GETTERS[kind]](id);
  }

  const records: RecordChange[] = [];
  for (const one of mutations) {
    const asNew = compareRecord(one, undefined);
    if (asNew === undefined) continue;
    const completed = asNew.kind === 'minion' && minions.get(keyOf(nameOf(one) as MinionRecord));
    const record = isNew(one) ? asNew : compareRecord(one, await readBefore(asNew));
    records.push({ ...record, ...completed } as RecordChange);
  }
  return records;
}

/**
 * The switch is exhaustive, so a new kind of mutation doesn't compile until it is listed here.
 * @param stored the record that the mutation replaces, which must be of the same kind
 */
export function compareRecord(one: Mutation, stored: StoredRecord | undefined): RecordChange | undefined {
  const named = nameOf(one);
  switch (one.kind) {
    case 'pillar.create':
    case 'pillar.update':
    case 'pillar.move':
    case 'pillar.restore':
    case 'pillar.delete':
    case 'pillar.purge': {
      const before = stored as PillarRecord | undefined;
      const how = { isRestored: one.kind === 'pillar.restore', isPurged: one.kind === 'pillar.purge' };
      const after = pillarAfter(one, before);
      const purgesHistory = 'purgesHistory' in one && one.purgesHistory;
      return { kind: 'pillar', ...named, before, after, ...how, purgesHistory, deferred: deferredOf(one) };
    }
    case 'pillar.purgeHistory':
      return { kind: 'history', id: one.pid, before: undefined, after: undefined };
    case 'minion.put': {
      const before = stored as MinionRecord | undefined;
      return {
        kind: 'minion',
        ...named,
        before,
        after: { ...one.record, ...minionAfter(one, before), tick: 0 },
      };
    }
    case 'collection.put':
    case 'collection.rule':
    case 'collection.delete': {
      const before = stored as CollectionRecord | undefined;
      const isRule = one.kind === 'collection.rule';
      return { kind: 'collection', ...named, before, after: collectionAfter(one, before), isRule };
    }
    case 'task.setState': {
      const before = stored as TaskRecord | undefined;
      return { kind: 'task', ...named, before, after: before && { ...before, state: one.state } };
    }
    case 'authority.rotate':
      return { kind: 'authority', ...named, before: { step: one.step }, after: { step: one.step + 1 } };
    case 'minion.ruled':
    case 'repository.applied':
    case 'scope.requireUnchanged':
    case 'scope.requireSharedUnchanged':
      return undefined;
    default: {
      // The rest put or delete a whole record.
      one.kind satisfies
        | Bookkeeping['kind']
        | `${keyof typeof GETTERS | 'minion' | 'inventory'}.${'put' | 'create' | 'copy' | 'delete'}`;
      const [kind = ''] = one.kind.split('.');
      if (!(kind in GETTERS) && kind !== 'minion' && kind !== 'inventory') return undefined;
      return {
        kind,
        ...named,
        before: stored,
        after: 'record' in one ? one.record : undefined,
      } as RecordChange;
    }
  }
}

/** Returns the before and after of the pillars that users wrote for minions, outside a task. */
export function receivedSides(pillars: readonly PillarChange[]): PillarDraft[] {
  return pillars.flatMap(({ before, after }) => [before ?? [], after ?? []].flat()).filter(reachesMinions);
}

/** Whether minions may get other scopes. */
export function movesMinions(records: readonly RecordChange[]): boolean {
  return records.some(({ kind }) => kind === 'minion' || kind === 'collection' || kind === 'master');
}

function nameOf(mutation: Mutation): Pick<RecordChange, 'id' | 'master'> {
  const { id = '', master } = ('record' in mutation ? mutation.record : mutation) as Partial<MinionRecord>;
  return { id: writtenPidOf(mutation) ?? id, master };
}

function isNew(mutation: Mutation): boolean {
  return 'expect' in mutation ? mutation.expect === 'absent' : /\.(?:create|copy)$/u.test(mutation.kind);
}
