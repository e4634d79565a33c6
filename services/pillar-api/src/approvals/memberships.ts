import type { InventoryRecord, MinionRecord, Mutation } from '@colonnade/estate-store';
import { compareCodePoints } from '@colonnade/value';
import { minionKeyOf, mutateFleet, mutateMinions } from '../effects/mutated.ts';
import { readMinions } from '../effects/read-change.ts';
import { type Estate, everyRow } from '../estate/estate.ts';
import type { Content } from '../estate/gate.ts';
import { changeOf, ruledEvent, rulingOf } from '../minions/membership/settle.ts';
import { keyOf } from '../minions/reach.ts';

type Store = Estate['store'];

/**
 * Adds the memberships that the rules would give now. A changed rule is staged with them, in one transaction. A plain
 * batch cannot change a minion twice, so there they become part of the minion's own write, where the guard sees them.
 */
export async function withMemberships(
  store: Store,
  content: Content,
): Promise<{ content: Content; mutations: readonly Mutation[] }> {
  const before = new Map((await store.listCollections()).map((one) => [one.id, one]));
  const after = mutateFleet(content.mutations, { collections: before, envs: new Map() }).collections;
  const changesRules = [...before.keys(), ...after.keys()].some(
    (id) => before.get(id)?.rule !== after.get(id)?.rule,
  );
  const ruling = rulingOf([...after.values()].sort((a, b) => compareCodePoints(a.id, b.id)));
  const { minions, inventories } = await readCandidates(store, content.mutations, changesRules);
  const changes = minions.flatMap((minion) => changeOf(minion, inventories.get(keyOf(minion)), ruling) ?? []);
  const ruled = changes.map(({ minion: { master, id, tick }, collections }): Mutation => {
    return { kind: 'minion.ruled', master, id, expect: tick || undefined, collections };
  });
  // A collection can go only after its members by rule have left.
  const isLast = ({ kind }: Mutation) => Number(kind === 'collection.delete');
  const mutations = [...content.mutations, ...ruled].sort((a, b) => isLast(a) - isLast(b));
  const events = [...content.events, ...changes.map(ruledEvent)];
  if (content.staged === undefined && !changesRules) {
    const byRule = new Map(changes.map(({ minion, collections }) => [keyOf(minion), collections]));
    const joined = content.mutations.map((one) =>
      one.kind === 'minion.put' ? { ...one, byRule: byRule.get(keyOf(one.record)) ?? one.byRule } : one,
    );
    return { content: { ...content, mutations: joined, events }, mutations };
  }
  return { content: { ...content, mutations, events, staged: content.staged ?? [] }, mutations };
}

/** The minions whose memberships may change, as they would be. One that the mutations write has the tick 0. */
async function readCandidates(store: Store, mutations: readonly Mutation[], all: boolean) {
  const sent = mutations.flatMap((one) => (one.kind === 'inventory.put' ? one.record : []));
  const keys = [...mutations.flatMap((one) => minionKeyOf(one) ?? []), ...sent.map(keyOf)];
  const stored = (await readMinions(store, keys)) as Map<string, MinionRecord | undefined>;
  const inventories = new Map<string, Pick<InventoryRecord, 'facts'> | undefined>();
  if (all) {
    for await (const one of everyRow((page) => store.listMinions({}, page))) stored.set(keyOf(one), one);
    for await (const one of everyRow((page) => store.listInventories({}, page)))
      inventories.set(keyOf(one), one);
  }
  const written = mutations.flatMap((one) => (one.kind === 'minion.put' ? one.record : []));
  const records = new Map(written.map((record) => [keyOf(record), record]));
  for (const [key, changed] of mutateMinions(mutations, stored)) {
    const { registeredBy = '' } = records.get(key) ?? stored.get(key) ?? {};
    stored.set(key, changed && { ...changed, registeredBy, tick: 0 });
  }
  const minions = [...stored.values()].filter((minion) => minion !== undefined);
  for (const { master, id } of all ? [] : minions)
    inventories.set(keyOf({ master, id }), await store.getInventory(master, id));
  for (const one of sent) inventories.set(keyOf(one), one);
  return { minions, inventories };
}
