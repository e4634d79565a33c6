// Turns mutations into the before and after of each record, which is what the rest of the pipeline reads.
import { deferredOf, type MinionRecord, type Mutation, type PillarRecord } from '@colonnade/estate-store';
import { collectionAfter, minionAfter, pillarAfter, writtenPidOf } from '../effects/mutated.ts';
import { inPieces } from '../effects/pieces.ts';
import { readMinions, readStored } from '../effects/read-change.ts';
import type { Bookkeeping, Estate } from '../estate/estate.ts';
import type { Change, MinionChange, RecordChange } from '../estate/pipeline-types.ts';
import { keyOf } from '../minions/reach.ts';

type Store = Estate['store'];

/** Records that have already been read. `pillars` is keyed by pid and replaces the store, and `minions` by `master/id`. */
type Read = Pick<Change, 'known'> & {
  pillars?: ReadonlyMap<string, PillarRecord | undefined>;
  minions?: ReadonlyMap<string, MinionChange> | undefined;
};

const GETTERS = {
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

  /** The switch is exhaustive, so a new kind of mutation doesn't compile until it is listed here. */
  async function compare(one: Mutation): Promise<RecordChange | undefined> {
    const named = nameOf(one);
    const key = keyOf(named as MinionRecord);
    switch (one.kind) {
      case 'pillar.create':
      case 'pillar.update':
      case 'pillar.move':
      case 'pillar.restore':
      case 'pillar.delete':
      case 'pillar.purge': {
        const before = one.kind === 'pillar.create' ? undefined : pillars.get(named.id);
        const how = { isRestored: one.kind === 'pillar.restore', isPurged: one.kind === 'pillar.purge' };
        const after = pillarAfter(one, before);
        const purgesHistory = 'purgesHistory' in one && one.purgesHistory;
        return { kind: 'pillar', ...named, before, after, ...how, purgesHistory, deferred: deferredOf(one) };
      }
      case 'pillar.purgeHistory':
        return { kind: 'history', id: one.pid, before: undefined, after: undefined };
      case 'minion.put':
      case 'minion.delete': {
        const before = storedMinions.get(key) as MinionRecord | undefined;
        const after =
          one.kind === 'minion.put' ? { ...one.record, ...minionAfter(one, before), tick: 0 } : undefined;
        return { kind: 'minion', ...named, ...(minions.get(key) ?? { before, after }) };
      }
      case 'inventory.put':
      case 'inventory.delete': {
        const after = one.kind === 'inventory.put' ? one.record : undefined;
        return { kind: 'inventory', ...named, before: inventories.get(key), after };
      }
      case 'collection.put':
      case 'collection.rule':
      case 'collection.delete': {
        const before = isNew(one) ? undefined : await store.getCollection(named.id);
        const isRule = one.kind === 'collection.rule';
        return { kind: 'collection', ...named, before, after: collectionAfter(one, before), isRule };
      }
      case 'task.setState': {
        const before = await store.getTask(one.id);
        return { kind: 'task', ...named, before, after: before && { ...before, state: one.state } };
      }
      case 'authority.rotate':
        return { kind: 'authority', ...named, before: { step: one.step }, after: { step: one.step + 1 } };
      case 'minion.ruled':
      case 'repository.applied':
      case 'scope.requireUnchanged':
        return undefined;
      default: {
        // The rest put or delete a whole record.
        one.kind satisfies
          | Bookkeeping['kind']
          | `${keyof typeof GETTERS}.${'put' | 'create' | 'copy' | 'delete'}`;
        const kind = one.kind.split('.')[0] as keyof typeof GETTERS;
        if (!(kind in GETTERS)) return undefined;
        const before = isNew(one) ? undefined : await store[GETTERS[kind]](named.id);
        return { kind, ...named, before, after: 'record' in one ? one.record : undefined } as RecordChange;
      }
    }
  }

  const records: RecordChange[] = [];
  for (const one of mutations) {
    const record = await compare(one);
    if (record !== undefined) records.push(record);
  }
  return records;
}

function nameOf(mutation: Mutation): Pick<RecordChange, 'id' | 'master'> {
  const { id = '', master } = ('record' in mutation ? mutation.record : mutation) as Partial<MinionRecord>;
  return { id: writtenPidOf(mutation) ?? id, master };
}

function isNew(mutation: Mutation): boolean {
  return 'expect' in mutation ? mutation.expect === 'absent' : /\.(?:create|copy)$/u.test(mutation.kind);
}
