import {
  type EstateStore,
  joinMemberships,
  type MinionRecord,
  namedCollections,
} from '@colonnade/estate-store';
import { compareCodePoints } from '@colonnade/value';
import { planMinion } from '../bulk/plan-fleet.ts';
import type { Planned } from '../bulk/planned.ts';
import { everyRow } from '../estate/estate.ts';
import { changeOf, ruledEvent, rulingOf } from '../minions/membership/settle.ts';
import { keyOf } from '../minions/reach.ts';
import { needsAll, type Tree } from './compare-collections.ts';
import { attempt, type Comparison, invalid, notOwned } from './comparison.ts';
import type { FileOf } from './file-form.ts';
import { scopeOfMinion } from './owned-estate.ts';
import { createOwnership } from './ownership.ts';
import type { Lined } from './read-files.ts';

type File = FileOf<'minion'>;

/** Plans the memberships by name. An owned minion without a file has none. */
export async function compareMinions(comparison: Comparison, files: readonly Lined<File>[], tree: Tree) {
  const { estate, planning } = comparison;
  const isOwned = createOwnership(estate.owns, tree.values());
  const foreignOf = (ids: readonly string[]) =>
    ids.filter((id) => tree.has(id) && !isOwned({ kind: 'collection', id })).join();
  const filed = new Set(files.map(({ record }) => keyOf(record)));
  const unfiled = [...estate.minions.values()]
    .filter((minion) => !filed.has(keyOf(minion)) && namedCollections(minion).length > 0)
    .map(({ master, id }) => ({
      line: undefined,
      record: { kind: 'minion', master, id, collections: [] } as File,
    }));
  for (const { line, record } of [...files, ...unfiled]) {
    const scope = scopeOfMinion(record);
    const found = estate.minions.get(keyOf(record));
    const before = found && [...namedCollections(found)];
    const { collections: after } = record;
    await attempt(comparison, { line, scope }, async () => {
      if (!isOwned(scope)) throw notOwned();
      const missing = after.find((id) => !tree.has(id));
      if (missing !== undefined) throw invalid(`collections: no file has the collection ${missing}`);
      if (before?.join() === after.join()) return;
      if (!estate.masters.has(record.master))
        throw invalid('there is no such master; "colonnade master create" creates one');
      if (new Set(after).size < after.length) throw invalid('collections: a collection is named twice');
      if (foreignOf(before ?? []) !== foreignOf(after))
        throw needsAll('collections: a change of memberships in the collections of others');
      const planned = await planMinion(planning, record);
      if (planned.change !== undefined) planning.lookup.note(planned.change);
      comparison.differences.push({ scope, line, planned, before, after });
    });
  }
}

export function hasOtherRules({ estate }: Comparison, tree: Tree): boolean {
  const ids = new Set([...estate.collections.keys(), ...tree.keys()]);
  return [...ids].some((id) => estate.collections.get(id)?.rule !== tree.get(id)?.rule);
}

/** The memberships that the rules give after the apply. They change in the same transaction. */
export async function planRuled(
  comparison: Comparison,
  store: Pick<EstateStore, 'getInventory' | 'listInventories'>,
  tree: Tree,
): Promise<Planned[]> {
  const { estate, differences } = comparison;
  const ruling = rulingOf([...tree.values()].sort((a, b) => compareCodePoints(a.id, b.id)));
  const isWide = hasOtherRules(comparison, tree);
  if (!isWide && ruling.rules.length === 0) return [];
  const minions = new Map<string, MinionRecord>(isWide ? estate.minions : []);
  const written = new Set<string>();
  for (const { change } of differences.map(({ planned }) => planned)) {
    if (change?.kind !== 'minion.put') continue;
    const key = keyOf(change.record);
    const memberships = joinMemberships(change.record.collections, estate.minions.get(key)?.byRule ?? []);
    minions.set(key, { ...change.record, ...memberships, tick: 0 });
    written.add(key);
  }
  const all = isWide ? await Array.fromAsync(everyRow((page) => store.listInventories({}, page))) : [];
  const inventories = new Map(all.map((inventory) => [keyOf(inventory), inventory]));
  const planned: Planned[] = [];
  for (const [key, minion] of minions) {
    const { master, id, tick } = minion;
    const ruled = changeOf(
      minion,
      isWide ? inventories.get(key) : await store.getInventory(master, id),
      ruling,
    );
    if (ruled === undefined) continue;
    const expect = written.has(key) ? undefined : tick;
    const change = { kind: 'minion.ruled', master, id, expect, collections: ruled.collections } as const;
    planned.push({ kind: 'minion', key, change, event: ruledEvent(ruled) });
  }
  return planned;
}
