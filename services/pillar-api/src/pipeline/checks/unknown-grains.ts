import { ColonnadeError, formatQuantity, formatShortList, type InventoryFacts } from '@colonnade/contracts';
import { getExplicitCollections } from '@colonnade/estate-store';
import {
  canMatchMissingGrain,
  describeUndecidedMembership,
  findUndecidedMemberships,
  type UndecidedMembership,
} from '@colonnade/merge';
import { indexCollections } from '../../estate/collection-index.ts';
import { filterChangesByKind } from '../../estate/pipeline-types.ts';
import { readMinionsWithFacts } from '../../minions/membership/candidates.ts';
import { formatMinionKey } from '../../minions/reach.ts';
import type { ChangeCheck, ChangeCheckDeps, CheckSubject } from './check.ts';

const MAX_LISTED_MINIONS = 5;

/**
 * Only minions that are already registered count, so an export can always be imported into an empty estate. Inventories
 * are never refused, because the minion would then keep the pillar for its old grains.
 */
export const unknownGrainCheck: ChangeCheck = {
  name: 'unknownGrains',
  finds: 'a rule that would fail the pillar of a registered minion, because it depends on an unknown grain',
  reads: 'minions',
  async run({ store }, subject) {
    const failures = await findNewFailures(store, subject);
    const groups = Map.groupBy(failures, ({ collection, grains }) => JSON.stringify([collection, grains]));
    return [...groups.values()].flatMap((group) => {
      const [membership] = group;
      if (membership === undefined) return [];
      const keys = group.map(({ minion }) => minion);
      // A team may not see other teams' minions.
      const minions = subject.viewer
        ? formatQuantity(keys.length, 'minion')
        : formatShortList(keys, MAX_LISTED_MINIONS);
      const detail = `pillars would fail: ${describeUndecidedMembership(membership, minions)}`;
      return { detail, error: new ColonnadeError('unprocessable', detail, { reason: 'unknown_grain' }) };
    });
  },
};

/** Leaves out a minion that already fails for the same grains, so that a faulty rule can be renamed or fixed in steps. */
async function findNewFailures(
  store: ChangeCheckDeps['store'],
  { records, mutations, signal }: CheckSubject,
): Promise<(UndecidedMembership & { minion: string })[]> {
  const newRules = new Map(
    filterChangesByKind(records, 'collection')
      .filter(({ before, after }) => before?.rule !== after?.rule && canMatchMissingGrain(after))
      .map(({ id, after }) => [id, after]),
  );
  if (newRules.size === 0) return [];
  const { collections: storedRules } = indexCollections(await store.listCollections());
  const writtenMinions = new Map(
    filterChangesByKind(records, 'minion').flatMap(({ before, after }) => {
      const minion = after ?? before;
      return minion ? [[formatMinionKey(minion), after] as const] : [];
    }),
  );
  const writtenFacts = new Map(
    mutations.flatMap((mutation) =>
      mutation.kind === 'inventory.put'
        ? [[formatMinionKey(mutation.record), mutation.record.facts as InventoryFacts] as const]
        : [],
    ),
  );
  const failures: (UndecidedMembership & { minion: string })[] = [];
  for await (const page of readMinionsWithFacts(store)) {
    signal?.throwIfAborted();
    for (const { minion, facts } of page) {
      const key = formatMinionKey(minion);
      const after = writtenMinions.has(key) ? writtenMinions.get(key) : minion;
      if (after === undefined) continue;
      const explicit = getExplicitCollections(after);
      const byRule = [...newRules.keys()].filter((id) => !explicit.includes(id));
      const readFacts = () => writtenFacts.get(key) ?? facts;
      const undecided = findUndecidedMemberships({ ...minion, byRule }, newRules, readFacts);
      if (undecided.length === 0) continue;
      const failingGrains = findUndecidedMemberships(minion, storedRules, () => facts).flatMap(
        ({ grains }) => grains,
      );
      for (const membership of undecided)
        if (membership.grains.some((grain) => !failingGrains.includes(grain)))
          failures.push({ ...membership, minion: key });
    }
  }
  return failures;
}
