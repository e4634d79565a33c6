import { findDefaultStrategy, hasOutline, hasUserOutline, MERGE_OPTIONS_PILLAR } from '@colonnade/contracts';
import {
  type CollectionRecord,
  getExplicitCollections,
  joinMemberships,
  type MinionRecord,
  type Mutation,
  type PillarDraft,
  type PillarRecord,
} from '@colonnade/estate-store';
import { isMapping, type Value } from '@colonnade/value';
import { type CollectionIndex, indexCollections } from '../estate/collection-index.ts';
import { formatMinionKey } from '../minions/reach.ts';
import { checkSimulatedTree } from './simulated-tree.ts';

// Computes what the store would contain after a set of mutations. Only the store decides whether they are allowed.

export type MinionMemberships = Pick<MinionRecord, 'master' | 'id' | 'collections' | 'byRule'> & {
  tick?: number;
};

/** The collections, and the environments of each master. */
export type CollectionsAndEnvs = CollectionIndex & { envs: ReadonlyMap<string, readonly string[]> };

/** An updated pillar appears in both lists. */
export type PillarChanges = { removed: PillarRecord[]; added: PillarRecord[] };

const PLACEHOLDER_METADATA = { createdBy: '', updatedBy: '', createdAtMs: 0, updatedAtMs: 0, tick: 0 };

/** The stored pillar that a mutation changes, if any. */
export function getExistingPid(mutation: Mutation): string | undefined {
  if (mutation.kind === 'pillar.restore') return mutation.record.pid;
  return 'pid' in mutation && mutation.kind !== 'pillar.purgeHistory' ? mutation.pid : undefined;
}

/** Like `getExistingPid`, but includes new pillars. */
export function getWrittenPid(mutation: Mutation): string | undefined {
  return mutation.kind === 'pillar.create' ? mutation.record.pid : getExistingPid(mutation);
}

/** The value that a mutation gives a pillar, or null. */
export function getNewValue(mutation: Mutation): Value {
  if (mutation.kind === 'pillar.create' || mutation.kind === 'pillar.restore') return mutation.record.value;
  return mutation.kind === 'pillar.update' || mutation.kind === 'pillar.move' ? mutation.value : null;
}

/** Returns a mutation with the value that its deferred step has produced. */
export function withDeferredStepValue<M extends Mutation>(mutation: M, value: Value): M {
  const { deferred: _, ...rest } = mutation as M & { deferred?: unknown };
  return (
    'record' in mutation ? { ...rest, record: { ...mutation.record, value } } : { ...rest, value }
  ) as M;
}

/** The minion that a mutation changes, as `master/id`. */
export function getMutatedMinionKey(mutation: Mutation): string | undefined {
  if (mutation.kind === 'minion.put') return formatMinionKey(mutation.record);
  return mutation.kind === 'minion.ruled' || mutation.kind === 'minion.delete'
    ? formatMinionKey(mutation)
    : undefined;
}

/**
 * Excludes task and template pillars, and per-minion generated values.
 * @param stored keyed by pid
 */
export function computePillarChanges(
  mutations: readonly Mutation[],
  stored: ReadonlyMap<string, PillarRecord>,
): PillarChanges {
  const changes: PillarChanges = { removed: [], added: [] };
  for (const mutation of mutations) {
    const before = stored.get(getExistingPid(mutation) ?? '');
    const after = computePillarAfter(mutation, before);
    if (before !== undefined && reachesMinions(before)) changes.removed.push(before);
    if (after !== undefined && reachesMinions(after))
      changes.added.push({ ...PLACEHOLDER_METADATA, ...after });
  }
  return changes;
}

export function computePillarAfter(
  mutation: Mutation,
  before: PillarRecord | undefined,
): PillarDraft | undefined {
  switch (mutation.kind) {
    case 'pillar.create':
    case 'pillar.restore':
      return mutation.record;
    case 'pillar.update':
      return before && { ...before, value: mutation.value, isSecret: mutation.isSecret };
    case 'pillar.move':
      return (
        before && {
          ...before,
          ...mutation.place,
          value: mutation.value,
          isSecret: mutation.isSecret ?? before.isSecret,
        }
      );
    default:
      return undefined;
  }
}

/** Whether a user wrote this pillar in a scope that minions receive outside a task. */
export function reachesMinions({ tgtType, value }: PillarDraft): boolean {
  return tgtType !== 'task' && tgtType !== 'task_tpl' && (!hasOutline(value) || hasUserOutline(value));
}

/** Stands for all names. No pillar has a tab in its name. */
export const EVERY_NAME = '\tevery';

/**
 * Returns the names whose merged values depend directly on these pillars. Merge options affect the names they list, and
 * `EVERY_NAME` if they set a default.
 */
export function listAffectedNames(pillars: Iterable<Pick<PillarRecord, 'name' | 'value'>>): string[] {
  return [...pillars].flatMap(({ name, value }) => {
    if (name !== MERGE_OPTIONS_PILLAR) return name;
    const listedNames = Object.keys(isMapping(value) ? value : {});
    return findDefaultStrategy(value) === undefined ? listedNames : [...listedNames, EVERY_NAME];
  });
}

/** @throws ColonnadeError as for `checkSimulatedTree` */
export function computeCollectionsAndEnvsAfter(
  mutations: readonly Mutation[],
  before: CollectionsAndEnvs,
): CollectionsAndEnvs {
  const envs = new Map(before.envs);
  for (const mutation of mutations)
    if (mutation.kind === 'master.put') envs.set(mutation.record.id, mutation.record.envs);
  const changed = computeCollectionChanges(mutations, before.collections);
  if (changed.size === 0) return { ...before, envs };
  const collections = [...new Map([...before.collections, ...changed]).values()];
  const index = indexCollections(collections.filter((collection) => collection !== undefined));
  checkSimulatedTree(index, [...changed.keys()]);
  return { ...index, envs };
}

/** Returns the changed collections by ID. Deleted collections map to undefined. */
export function computeCollectionChanges(
  mutations: readonly Mutation[],
  stored: CollectionsAndEnvs['collections'],
): Map<string, CollectionRecord | undefined> {
  const changed = new Map<string, CollectionRecord | undefined>();
  for (const mutation of mutations.filter(isCollectionMutation)) {
    const { id } = mutation.kind === 'collection.put' ? mutation.record : mutation;
    changed.set(id, computeCollectionAfter(mutation, (changed.has(id) ? changed : stored).get(id)));
  }
  return changed;
}

type CollectionMutation = Extract<Mutation, { kind: `collection.${string}` }>;

function isCollectionMutation(mutation: Mutation): mutation is CollectionMutation {
  return mutation.kind.startsWith('collection.');
}

export function computeCollectionAfter(
  mutation: CollectionMutation,
  before: CollectionRecord | undefined,
): CollectionRecord | undefined {
  if (mutation.kind === 'collection.delete') return undefined;
  if (mutation.kind === 'collection.rule') return before && { ...before, rule: mutation.rule };
  // The store will refuse the taken ID. Simulating a move instead would run the checks on somebody else's collection.
  if (mutation.expect === 'absent' && before !== undefined) return before;
  const rule = mutation.rule === undefined ? before?.rule : (mutation.rule ?? undefined);
  return { ...mutation.record, rule, tick: 0 };
}

/** Returns the changed minions, keyed by `master/id`. Deleted minions map to undefined. */
export function computeMinionChanges(
  mutations: readonly Mutation[],
  stored: ReadonlyMap<string, MinionMemberships | undefined>,
): Map<string, MinionMemberships | undefined> {
  const changed = new Map<string, MinionMemberships | undefined>();
  for (const mutation of mutations) {
    const key = getMutatedMinionKey(mutation);
    if (key === undefined) continue;
    const before = changed.get(key) ?? stored.get(key);
    changed.set(key, computeMinionAfter(mutation, before));
  }
  return changed;
}

export function computeMinionAfter(
  mutation: Mutation,
  before: MinionMemberships | undefined,
): MinionMemberships | undefined {
  if (mutation.kind === 'minion.put') {
    const { master, id, collections } = mutation.record;
    return { master, id, ...joinMemberships(collections, mutation.byRule ?? before?.byRule ?? []) };
  }
  if (mutation.kind !== 'minion.ruled' || before === undefined) return undefined;
  const { master, id, collections } = mutation;
  return { master, id, ...joinMemberships(getExplicitCollections(before), collections) };
}
