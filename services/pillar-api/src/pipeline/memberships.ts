import { decodeTree, LIMITS, zInventoryFacts } from '@colonnade/contracts';
import {
  type InventoryRecord,
  joinMemberships,
  type MinionRecord,
  type Mutation,
  namedCollections,
  splitMinionKey,
} from '@colonnade/estate-store';
import { compareCodePoints } from '@colonnade/value';
import { minionKeyOf, mutateFleet, mutateMinions } from '../effects/mutated.ts';
import { readMinions } from '../effects/read-change.ts';
import { type Estate, everyRow } from '../estate/estate.ts';
import type { Change, MinionChange, Outcome } from '../estate/pipeline-types.ts';
import { isChange, matchRules, rulingOf, writeRuled } from '../minions/membership/settle.ts';
import { keyOf } from '../minions/reach.ts';
import { deletesCollection } from './stage.ts';

type Store = Estate['store'];
type Facts = Pick<InventoryRecord, 'facts'>;

type Completed = Pick<Outcome, 'mutations' | 'ruled' | 'changesRules' | 'matches'> & {
  minions?: Map<string, MinionChange>;
};

/** Whether a mutation can change which rules match a minion. */
function mayChangeMemberships({ kind }: Mutation): boolean {
  return /^(?:minion\.(?:put|delete)|inventory\.put|collection\.)/u.test(kind);
}

/**
 * Adds the rule-based memberships that result from these mutations, so that both commit together. A batch cannot change
 * a minion twice, so if it already writes the minion, the memberships are folded into that mutation.
 */
export async function completeMemberships(
  store: Store,
  mutations: readonly Mutation[],
  { bulk, proposal, showsMatches = false }: Pick<Change, 'bulk' | 'proposal' | 'showsMatches'>,
): Promise<Completed> {
  const unchanged = { mutations, ruled: writeRuled([]), changesRules: false };
  if (!mutations.some(mayChangeMemberships)) return unchanged;
  // Only a bulk change can delete a collection along with its rule. Otherwise the store refuses while the collection
  // has members.
  if (!bulk && mutations.some(deletesCollection)) return unchanged;
  const before = new Map((await store.listCollections()).map((one) => [one.id, one]));
  const after = mutateFleet(mutations, { collections: before, envs: new Map() }).collections;
  const changesRules = [...before.keys(), ...after.keys()].some(
    (id) => before.get(id)?.rule !== after.get(id)?.rule,
  );
  const ruling = rulingOf([...after.values()].sort((a, b) => compareCodePoints(a.id, b.id)));
  if (bulk && !changesRules && ruling.rules.length === 0) return unchanged;

  const { stored, inventories } = await readCandidates(store, mutations, changesRules || showsMatches);
  const written = afterWrite(mutations, stored);
  const matches: NonNullable<Outcome['matches']>[number][] = [];
  const changes = [...new Map([...stored, ...written])].flatMap(([key, minion]) => {
    if (minion === undefined) return [];
    const matched = matchRules(minion, inventories.get(key), ruling);
    if (showsMatches) matches.push({ minion, held: matched.held, collections: matched.collections });
    return isChange(matched) ? matched : [];
  });
  if (bulk) return { ...unchanged, changesRules, ruled: writeRuled(changes) };

  const byRule = new Map(changes.map(({ minion, collections }) => [keyOf(minion), collections]));
  const complete = (one: Mutation): Mutation => {
    if (one.kind === 'minion.put') return { ...one, byRule: byRule.get(keyOf(one.record)) ?? one.byRule };
    if (one.kind !== 'inventory.put') return one;
    const key = keyOf(one.record);
    return { ...one, isHarmless: stored.get(key) !== undefined && !byRule.has(key) };
  };
  const minions = [...written].map(([key, minion]): [string, MinionChange] => {
    const [ruled, inventory] = [byRule.get(key), inventories.get(key)];
    const { byRule: _, ...rest } = minion ?? {};
    const joined = minion && ruled && { ...rest, ...joinMemberships(namedCollections(minion), ruled) };
    const facts = inventory && decodeTree(zInventoryFacts, inventory.facts);
    return [key, { before: stored.get(key), after: (joined as MinionRecord | undefined) ?? minion, facts }];
  });
  const ruled = writeRuled(changes.filter(({ minion }) => !written.has(keyOf(minion))));
  // A proposal's stored events list the memberships as they were when it was created.
  if (proposal !== undefined) ruled.events = writeRuled(changes).events;
  return { mutations: mutations.map(complete), ruled, changesRules, matches, minions: new Map(minions) };
}

/** Returns the minions that the mutations write, each with tick 0. Deleted minions map to undefined. */
function afterWrite(mutations: readonly Mutation[], stored: ReadonlyMap<string, MinionRecord | undefined>) {
  const records = mutations.flatMap((one) => (one.kind === 'minion.put' ? one.record : []));
  const registrars = new Map(records.map((record) => [keyOf(record), record.registeredBy]));
  const written = new Map<string, MinionRecord | undefined>();
  for (const [key, minion] of mutateMinions(mutations, stored))
    written.set(key, minion && { ...minion, registeredBy: registrars.get(key) ?? '', tick: 0 });
  return written;
}

/** The stored minions whose memberships may change, and the inventories that they will have. */
async function readCandidates(store: Store, mutations: readonly Mutation[], isEverybody: boolean) {
  const sent = mutations.flatMap((one) => (one.kind === 'inventory.put' ? one.record : []));
  const keys = new Set([...mutations.flatMap((one) => minionKeyOf(one) ?? []), ...sent.map(keyOf)]);
  const stored = (await readMinions(store, keys)) as Map<string, MinionRecord | undefined>;
  if (isEverybody)
    for await (const one of everyRow((page) => store.listMinions({}, page))) stored.set(keyOf(one), one);
  const inventories = new Map<string, Facts | undefined>(sent.map((one) => [keyOf(one), one]));
  if (stored.size > LIMITS.batchPillars) {
    for await (const one of everyRow((page) => store.listInventories({}, page)))
      if (stored.has(keyOf(one)) && !inventories.has(keyOf(one))) inventories.set(keyOf(one), one);
    return { stored, inventories };
  }
  for (const key of new Set(stored.keys()).difference(inventories)) {
    const { master, id } = splitMinionKey(key);
    inventories.set(key, await store.getInventory(master, id));
  }
  return { stored, inventories };
}
