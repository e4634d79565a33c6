// Describes the minions of an effect by the collections that they cover completely, as in "all 80 of prod-shop".
import {
  type EffectCollectionCoverage,
  type Effects,
  isServiceMember,
  type MergeWarning,
  type PlanOutcome,
} from '@colonnade/contracts';
import type { BatchLookups } from '@colonnade/estate-store';
import type { CollectionTree } from '@colonnade/merge';
import { stringifyOrdered } from '@colonnade/value';
import { formatMinionKey } from '../minions/reach.ts';
import type { AffectedCollections } from './affected-minions.ts';
import type { EstateDiff } from './estate-diff.ts';
import type { MinionMemberships } from './simulate-mutations.ts';

type Row = Effects['changes'][number];
export type CollectionCoverageLookup = (row: Row) => EffectCollectionCoverage;

/** Minions with the same memberships. `collections` includes the ancestors. */
type Group = { collections: ReadonlySet<string>; size: number };
type Counts = ReadonlyMap<Group, number>;

const MAX_LISTED_COLLECTIONS = 3;

/**
 * Counts minions by their memberships after a change. It must see those in `reach`, and those that the change writes.
 * @param canRead limits the result to a team's collections. It then never says that the minions are the whole estate
 */
export function createCollectionCoverageTracker(
  view: Pick<BatchLookups, 'pickMinionKeys'>,
  change: EstateDiff,
  reach: AffectedCollections,
  canRead?: (collectionId: string) => boolean,
) {
  const { tree, withDescendants } = change.fleets[1];
  const writtenMinions = change.minions[1];
  const seen = new Set<string>();
  const groups = new Map<string, Group>();
  // Services count toward a row, but not toward the size of a collection or of the estate.
  const services: Group = { collections: new Set(), size: 0 };
  const rows = new Map<Row, Map<Group, number>>();

  function getGroup(memberships: readonly string[]): Group {
    const key = memberships.join();
    const group = groups.get(key) ?? { collections: new Set(memberships.flatMap(tree.branch)), size: 0 };
    groups.set(key, group);
    return group;
  }

  /** Whether a collection, or else the estate, has no minions besides the `count` that were seen. */
  async function isAllSeen(id: string | undefined, count: number): Promise<boolean> {
    if (reach === 'all' || (id !== undefined && reach.has(id))) return true;
    const collections = id === undefined ? undefined : [...withDescendants([id])];
    const keys = await view.pickMinionKeys({ collections, limit: count + writtenMinions.size + 1 });
    return keys.every((key) => seen.has(key) || writtenMinions.has(key));
  }

  return {
    addMinion(minion: MinionMemberships): void {
      if (reach !== 'all') seen.add(formatMinionKey(minion));
      if (!isServiceMember(minion)) getGroup(minion.collections).size += 1;
    },
    /** Returns a function that counts one minion toward a row. */
    createCounter(minion: MinionMemberships): (row: Row) => void {
      const group = isServiceMember(minion) ? services : getGroup(minion.collections);
      return (row) => {
        const counts = rows.get(row) ?? new Map<Group, number>();
        rows.set(row, counts.set(group, (counts.get(group) ?? 0) + 1));
      };
    },
    async result(): Promise<CollectionCoverageLookup> {
      const groupSizes = new Map([...groups.values()].map((group) => [group, group.size]));
      const total = sumCounts(groupSizes);
      const sizes = countByCollection(groupSizes);
      const isEstate = canRead === undefined && (await isAllSeen(undefined, total));
      for (const [id, size] of sizes)
        if (canRead?.(id) === false || (!isEstate && size > 1 && !(await isAllSeen(id, size))))
          sizes.delete(id);
      const byId = new Map([...rows].map(([row, counts]) => [getEffectRowKey(row), counts]));
      return (row) => {
        const counts = byId.get(getEffectRowKey(row));
        if (counts === undefined) return {};
        return isEstate && !counts.has(services) && sumCounts(counts) === total
          ? { all: true }
          : chooseCollections(counts, sizes, tree);
      };
    },
  };
}

/** Picks the largest collections whose members are all counted. In a tie, the deeper one is more specific. */
function chooseCollections(
  counts: Counts,
  sizes: ReadonlyMap<string, number>,
  tree: CollectionTree,
): EffectCollectionCoverage {
  const fullyCovered = [...countByCollection(counts)]
    .flatMap(([id, count]) => (count > 1 && count === sizes.get(id) ? { id, count } : []))
    .sort((a, b) => b.count - a.count || tree.branch(b.id).length - tree.branch(a.id).length);
  const rest = new Map(counts);
  const collections: typeof fullyCovered = [];
  for (const collection of fullyCovered) {
    if (collections.length === MAX_LISTED_COLLECTIONS || rest.size === 0) break;
    const members = [...rest.keys()].filter((group) => group.collections.has(collection.id));
    if (members.length > 0) collections.push(collection);
    for (const group of members) rest.delete(group);
  }
  return collections.length === 0 ? {} : { collections, others: sumCounts(rest) };
}

function countByCollection(counts: Counts): Map<string, number> {
  const sums = new Map<string, number>();
  for (const [{ collections }, count] of counts)
    for (const id of collections) sums.set(id, (sums.get(id) ?? 0) + count);
  return sums;
}

function sumCounts(counts: Counts): number {
  return [...counts.values()].reduce((sum, count) => sum + count, 0);
}

/** Identifies a row by what it shows, regardless of its minions. */
export function getEffectRowKey({ env, path, secret, before, after }: Row): string {
  return stringifyOrdered([
    env ?? '',
    path,
    secret ?? '',
    ...[before, after].map((value) => (value === undefined ? [] : [value])),
  ]);
}

/** Builds a plan's `outcome` for the rows that it shows. */
export function viewPlanOutcome(
  effects: Effects | undefined,
  {
    getCoverage,
    warnings,
  }: { getCoverage?: CollectionCoverageLookup | undefined; warnings?: MergeWarning[] | undefined } = {},
): PlanOutcome | undefined {
  if (effects === undefined) return undefined;
  return {
    // A change to a few minions has no coverage, because their names describe it.
    coverage: effects.changes.map((row) => getCoverage?.(row) ?? {}),
    warnings: warnings?.length ? warnings : undefined,
    effects_more: effects.more_names,
  };
}
