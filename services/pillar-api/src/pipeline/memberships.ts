import { decodeTree, type InventoryFacts, zInventoryFacts } from '@colonnade/contracts';
import {
  getExplicitCollections,
  joinMemberships,
  type MinionRecord,
  type Mutation,
} from '@colonnade/estate-store';
import { getRuleSet, isAtMembershipLimit } from '@colonnade/merge';
import { readMinions } from '../effects/estate-diff.ts';
import {
  computeCollectionChanges,
  computeMinionChanges,
  getMutatedMinionKey,
} from '../effects/simulate-mutations.ts';
import { indexCollections } from '../estate/collection-index.ts';
import type { Estate } from '../estate/estate.ts';
import { batchKeys } from '../estate/key-batches.ts';
import type { ChangeEvaluation, ChangeRequest, MinionRecordChange } from '../estate/pipeline-types.ts';
import { readClockAndChangedKeys } from '../estate/read-snapshot.ts';
import {
  listExistingCollections,
  type MinionWithFacts,
  readAffectedMinions,
} from '../minions/membership/candidates.ts';
import { buildMembershipWrite, changesMemberships, matchRules } from '../minions/membership/reconcile.ts';
import { formatMinionKey } from '../minions/reach.ts';
import { type FullMinion, findCrowdedMinions } from './crowded-minions.ts';
import { deletesCollection } from './stage.ts';

type Store = Estate['store'];

type CompletedMemberships = Pick<
  ChangeEvaluation,
  'mutations' | 'ruled' | 'matchedAt' | 'matches' | 'crowded'
> & {
  minions?: Map<string, MinionRecordChange>;
};

/** Whether a mutation can change which rules match a minion. */
function canChangeMemberships({ kind }: Mutation): boolean {
  return /^(?:minion\.(?:put|delete)|inventory\.put|collection\.)/u.test(kind);
}

/**
 * Adds the rule-based memberships that result from these mutations, so that both commit together. A batch cannot change
 * a minion twice, so if it already writes the minion, the memberships are folded into that mutation.
 */
export async function addRuleMembershipChanges(
  store: Store,
  mutations: readonly Mutation[],
  { bulk, proposal, showsMatches = false }: Pick<ChangeRequest, 'bulk' | 'proposal' | 'showsMatches'>,
): Promise<CompletedMemberships> {
  const unchanged = { mutations, ruled: buildMembershipWrite([]) };
  if (!mutations.some(canChangeMemberships)) return unchanged;
  // Only a bulk change can delete a collection along with its rule. Otherwise the store refuses while the collection
  // has members.
  if (!bulk && mutations.some(deletesCollection)) return unchanged;
  const storedCollections = await store.listCollections();
  const before = indexCollections(storedCollections).collections;
  const after = computeCollectionChanges(mutations, before);
  const changedRules = new Map(
    [...after].filter(([id, collection]) => before.get(id)?.rule !== collection?.rule),
  );
  const ruleSet = getRuleSet(
    changedRules.size === 0
      ? storedCollections
      : listExistingCollections(new Map([...before, ...changedRules])),
  );
  if (bulk && changedRules.size === 0 && !ruleSet.hasRules) return unchanged;
  const matchedAt = changedRules.size === 0 ? undefined : (await readClockAndChangedKeys(store)).clock;

  const { stored, written, factsByKey } = await readMutatedMinions(store, mutations);
  const matches: NonNullable<ChangeEvaluation['matches']>[number][] = [];
  const changes: ReturnType<typeof matchRules>[] = [];
  const fullMinions: FullMinion[] = [];
  const match = (candidate: MinionWithFacts, storedMinion: MinionRecord | undefined) => {
    const matched = matchRules(candidate, ruleSet);
    if (showsMatches)
      matches.push({ minion: matched.minion, held: matched.matchedIds, collections: matched.collections });
    if (changesMemberships(matched)) changes.push(matched);
    const memberships = joinMemberships(getExplicitCollections(matched.minion), matched.collections);
    if (isAtMembershipLimit(memberships) || (storedMinion && isAtMembershipLimit(storedMinion)))
      fullMinions.push({ ...matched, before: storedMinion });
  };
  for (const [key, minion] of new Map([...stored, ...written]))
    if (minion !== undefined) match({ minion, facts: factsByKey.get(key) }, stored.get(key));
  for await (const candidate of readAffectedMinions(store, showsMatches ? after : changedRules))
    if (!stored.has(formatMinionKey(candidate.minion))) match(candidate, candidate.minion);
  const crowded =
    fullMinions.length === 0
      ? []
      : await findCrowdedMinions(store, getRuleSet(storedCollections), fullMinions);
  if (bulk) return { ...unchanged, matchedAt, crowded, ruled: buildMembershipWrite(changes) };

  const byRule = new Map(changes.map(({ minion, collections }) => [formatMinionKey(minion), collections]));
  const complete = (mutation: Mutation): Mutation => {
    if (mutation.kind === 'minion.put')
      return { ...mutation, byRule: byRule.get(formatMinionKey(mutation.record)) ?? mutation.byRule };
    if (mutation.kind !== 'inventory.put') return mutation;
    const key = formatMinionKey(mutation.record);
    return { ...mutation, isHarmless: stored.get(key) !== undefined && !byRule.has(key) };
  };
  const minions = [...written].map(([key, minion]): [string, MinionRecordChange] => {
    const ruleCollections = byRule.get(key);
    const facts = factsByKey.get(key);
    const { byRule: _, ...rest } = minion ?? {};
    const joined = minion &&
      ruleCollections && { ...rest, ...joinMemberships(getExplicitCollections(minion), ruleCollections) };
    return [key, { before: stored.get(key), after: (joined as MinionRecord | undefined) ?? minion, facts }];
  });
  const ruled = buildMembershipWrite(changes.filter(({ minion }) => !written.has(formatMinionKey(minion))));
  // A proposal's stored events list the memberships as they were when it was created.
  if (proposal !== undefined) ruled.events = buildMembershipWrite(changes).events;
  return {
    mutations: mutations.map(complete),
    ruled,
    matchedAt,
    matches,
    crowded,
    minions: new Map(minions),
  };
}

/** Returns the minions that the mutations write, each with tick 0. Deleted minions map to undefined. */
function computeWrittenMinions(
  mutations: readonly Mutation[],
  stored: ReadonlyMap<string, MinionRecord | undefined>,
) {
  const records = mutations.flatMap((mutation) => (mutation.kind === 'minion.put' ? mutation.record : []));
  const registrars = new Map(records.map((record) => [formatMinionKey(record), record.registeredBy]));
  const written = new Map<string, MinionRecord | undefined>();
  for (const [key, minion] of computeMinionChanges(mutations, stored))
    written.set(key, minion && { ...minion, registeredBy: registrars.get(key) ?? '', tick: 0 });
  return written;
}

/** Reads the minions that the mutations name, and the facts that they will have. */
async function readMutatedMinions(store: Store, mutations: readonly Mutation[]) {
  const inventories = new Map(
    mutations.flatMap((mutation) =>
      mutation.kind === 'inventory.put' ? [[formatMinionKey(mutation.record), mutation.record]] : [],
    ),
  );
  const keys = new Set([
    ...mutations.flatMap((mutation) => getMutatedMinionKey(mutation) ?? []),
    ...inventories.keys(),
  ]);
  const stored = (await readMinions(store, keys)) as Map<string, MinionRecord | undefined>;
  const factsByKey = new Map<string, InventoryFacts>();
  for (const [key, { facts }] of inventories) factsByKey.set(key, decodeTree(zInventoryFacts, facts));
  for await (const batch of batchKeys(keys.difference(inventories)))
    for (const [key, inventory] of await store.pickInventories(batch))
      if (inventory !== undefined) factsByKey.set(key, decodeTree(zInventoryFacts, inventory.facts));
  return { stored, written: computeWrittenMinions(mutations, stored), factsByKey };
}
