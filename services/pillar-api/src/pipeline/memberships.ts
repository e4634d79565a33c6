import { decodeTree, type InventoryFacts, zInventoryFacts } from '@colonnade/contracts';
import { joinMemberships, type MinionRecord, type Mutation, namedCollections } from '@colonnade/estate-store';
import { minionKeyOf, mutateCollections, mutateMinions } from '../effects/mutated.ts';
import { inPieces } from '../effects/pieces.ts';
import { readMinions } from '../effects/read-change.ts';
import { indexCollections } from '../estate/collection-index.ts';
import type { Estate } from '../estate/estate.ts';
import type { Change, MinionChange, Outcome } from '../estate/pipeline-types.ts';
import { readChanges } from '../estate/read-snapshot.ts';
import { readConcerned, sortedList, type WithFacts } from '../minions/membership/candidates.ts';
import { rulingOf } from '../minions/membership/ruling.ts';
import { isChange, matchRules, writeRuled } from '../minions/membership/settle.ts';
import { keyOf } from '../minions/reach.ts';
import { deletesCollection } from './stage.ts';

type Store = Estate['store'];

type Completed = Pick<Outcome, 'mutations' | 'ruled' | 'matchedAt' | 'matches'> & {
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
  const unchanged = { mutations, ruled: writeRuled([]) };
  if (!mutations.some(mayChangeMemberships)) return unchanged;
  // Only a bulk change can delete a collection along with its rule. Otherwise the store refuses while the collection
  // has members.
  if (!bulk && mutations.some(deletesCollection)) return unchanged;
  const list = await store.listCollections();
  const before = indexCollections(list).collections;
  const after = mutateCollections(mutations, before);
  const reruled = new Map([...after].filter(([id, one]) => before.get(id)?.rule !== one?.rule));
  const ruling = rulingOf(reruled.size === 0 ? list : sortedList(new Map([...before, ...reruled])));
  if (bulk && reruled.size === 0 && !ruling.hasRules) return unchanged;
  const matchedAt = reruled.size === 0 ? undefined : (await readChanges(store)).clock;

  const { stored, written, factsOf } = await readNamed(store, mutations);
  const matches: NonNullable<Outcome['matches']>[number][] = [];
  const changes: ReturnType<typeof matchRules>[] = [];
  const match = (candidate: WithFacts) => {
    const matched = matchRules(candidate, ruling);
    if (showsMatches)
      matches.push({ minion: matched.minion, held: matched.held, collections: matched.collections });
    if (isChange(matched)) changes.push(matched);
  };
  for (const [key, minion] of new Map([...stored, ...written]))
    if (minion !== undefined) match({ minion, facts: factsOf.get(key) });
  for await (const candidate of readConcerned(store, showsMatches ? after : reruled))
    if (!stored.has(keyOf(candidate.minion))) match(candidate);
  if (bulk) return { ...unchanged, matchedAt, ruled: writeRuled(changes) };

  const byRule = new Map(changes.map(({ minion, collections }) => [keyOf(minion), collections]));
  const complete = (one: Mutation): Mutation => {
    if (one.kind === 'minion.put') return { ...one, byRule: byRule.get(keyOf(one.record)) ?? one.byRule };
    if (one.kind !== 'inventory.put') return one;
    const key = keyOf(one.record);
    return { ...one, isHarmless: stored.get(key) !== undefined && !byRule.has(key) };
  };
  const minions = [...written].map(([key, minion]): [string, MinionChange] => {
    const [ruled, facts] = [byRule.get(key), factsOf.get(key)];
    const { byRule: _, ...rest } = minion ?? {};
    const joined = minion && ruled && { ...rest, ...joinMemberships(namedCollections(minion), ruled) };
    return [key, { before: stored.get(key), after: (joined as MinionRecord | undefined) ?? minion, facts }];
  });
  const ruled = writeRuled(changes.filter(({ minion }) => !written.has(keyOf(minion))));
  // A proposal's stored events list the memberships as they were when it was created.
  if (proposal !== undefined) ruled.events = writeRuled(changes).events;
  return { mutations: mutations.map(complete), ruled, matchedAt, matches, minions: new Map(minions) };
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

/** Reads the minions that the mutations name, and the facts that they will have. */
async function readNamed(store: Store, mutations: readonly Mutation[]) {
  const sent = new Map(
    mutations.flatMap((one) => (one.kind === 'inventory.put' ? [[keyOf(one.record), one.record]] : [])),
  );
  const keys = new Set([...mutations.flatMap((one) => minionKeyOf(one) ?? []), ...sent.keys()]);
  const stored = (await readMinions(store, keys)) as Map<string, MinionRecord | undefined>;
  const factsOf = new Map<string, InventoryFacts>();
  for (const [key, { facts }] of sent) factsOf.set(key, decodeTree(zInventoryFacts, facts));
  for await (const some of inPieces(keys.difference(sent)))
    for (const [key, inventory] of await store.pickInventories(some))
      if (inventory !== undefined) factsOf.set(key, decodeTree(zInventoryFacts, inventory.facts));
  return { stored, written: afterWrite(mutations, stored), factsOf };
}
