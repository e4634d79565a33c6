import { ColonnadeError, LIMITS, minionEnv, parseEnv, readOutline } from '@colonnade/contracts';
import type { EstateStore, MinionRecord, PillarRecord } from '@colonnade/estate-store';
import { AUTO_ENV, layeredKeys, mergeScopes, neededKeys, resolveScopes } from '@colonnade/merge';
import { indexCollections } from '../estate/collection-index.ts';
import { everyRow } from '../estate/estate.ts';
import { pickSnapshot } from '../estate/read-snapshot.ts';
import type { MinionKey } from '../minions/reach.ts';
import { isGenerated, ownSlot, type Slot, sharedSlot, sourcesIn } from './slots.ts';

type Store = Pick<
  EstateStore,
  'snapshot' | 'listOutlines' | 'listMinions' | 'listMasters' | 'listCollections'
>;

/** Yields all slots in groups: either the shared slots of one pillar, or the per-minion slots of a page of minions. */
export async function* findAllSlots(store: Store): AsyncGenerator<Slot[]> {
  let hasOwn = false;
  for await (const pillar of everyRow((page) => store.listOutlines(page))) {
    const sources = sourcesIn(pillar);
    const shared = sources.filter(({ recipe }) => recipe.per === undefined);
    hasOwn ||= shared.length < sources.length;
    if (sources.length > 0) yield shared.map(sharedSlot);
  }
  if (!hasOwn) return;
  const find = await openFinder(store);
  let after: string | undefined;
  do {
    const { rows, next } = await store.listMinions({}, { after, limit: LIMITS.batchPillars });
    yield await find(rows);
    after = next;
  } while (after !== undefined);
}

/**
 * Yields the per-minion slots of these minions in groups. An unregistered minion has none.
 * @param asked names of `generated/ID` pillars to treat as needed
 */
export async function* findSlotsOf(
  store: Store,
  minions: readonly MinionKey[],
  asked?: readonly string[],
): AsyncGenerator<Slot[]> {
  const find = await openFinder(store);
  for (let at = 0; at < minions.length; at += LIMITS.batchPillars) {
    const found = await pickSnapshot(store, { minions: minions.slice(at, at + LIMITS.batchPillars) });
    const registered = [...found.minions.values()].filter((minion) => minion !== undefined);
    yield await find(registered, asked);
  }
}

/** Finds the generated values, among one minion's pillars, whose recipe no longer applies to that minion. */
export async function findOrphans(store: Store, pillars: readonly PillarRecord[]): Promise<PillarRecord[]> {
  const generated = pillars.filter(isGenerated);
  const env = parseEnv(generated[0]?.pillarenv ?? '');
  if (env.kind !== 'minion') return [];
  const names = generated.map(({ name }) => name);
  const slots = await Array.fromAsync(findSlotsOf(store, [{ master: env.master, id: env.minionId }], names));
  const used = new Set(slots.flat().map(({ place }) => place.name));
  return generated.filter(({ name }) => !used.has(name));
}

export async function readOwnPillars(
  store: Pick<Store, 'snapshot'>,
  { master, id }: MinionKey,
): Promise<readonly PillarRecord[]> {
  const scope = minionEnv(id, master);
  return (await pickSnapshot(store, { scopes: [scope] })).scopes.get(scope) ?? [];
}

/**
 * A minion has a slot for each recipe in its scopes, in any of its master's environments. A recipe that is overridden
 * for the minion is neither generated nor renewed. Shared scopes are read only once.
 */
async function openFinder(store: Store) {
  const { tree } = indexCollections(await store.listCollections());
  const envsOf = new Map((await store.listMasters()).map(({ id, envs }) => [id, envs]));
  const scopes = new Map<string, ReturnType<typeof scopeOf>>();
  const viewsOf = (minion: MinionRecord) => {
    // Skip collections that are newer than the tree. Writing that membership triggers another pass.
    const known = { ...minion, collections: minion.collections.filter((id) => tree.get(id) !== undefined) };
    const pillarenvs = [AUTO_ENV, ...(envsOf.get(minion.master) ?? []).map((env) => `${AUTO_ENV},${env}`)];
    return pillarenvs.map((pillarenv) => resolveScopes(pillarenv, known, tree).scopes);
  };
  const pillarsOf = (scope: string) => scopes.get(scope)?.pillars ?? [];

  return async (minions: readonly MinionRecord[], asked?: readonly string[]): Promise<Slot[]> => {
    const all = minions.map((minion) => ({ minion, views: viewsOf(minion) }));
    const unread = [...new Set(all.flatMap(({ views }) => views.flat()))].filter((one) => !scopes.has(one));
    const read = await pickSnapshot(store, { scopes: unread });
    for (const scope of unread) scopes.set(scope, scopeOf(read.scopes.get(scope) ?? []));
    return all.flatMap(({ minion, views }) => {
      const ownScope = minionEnv(minion.id, minion.master);
      const sources = [...new Set(views.flat())].flatMap((scope) => scopes.get(scope)?.sources ?? []);
      const own = scopes.get(ownScope)?.byName ?? new Map();
      // An import can copy a recipe along with its ID. The most specific copy wins.
      const found = sources.map((source) => ownSlot(source, minion, own));
      const slots = [...new Map(found.map((slot) => [slot.place.name, slot])).values()];
      const hasRival = ({ name, pid }: PillarRecord) =>
        views.flat().some((scope) =>
          scopes
            .get(scope)
            ?.byName.get(name)
            ?.some((one) => one.pid !== pid),
        );
      const sure = new Set(
        slots.filter(({ stored, source }) => stored !== undefined && !hasRival(source.pillar)),
      );
      const needed =
        asked ?? (sure.size === slots.length ? [] : views.flatMap((view) => namesNeededBy(view, pillarsOf)));
      scopes.delete(ownScope);
      return slots.filter((slot) => sure.has(slot) || needed.includes(slot.place.name));
    });
  };
}

function scopeOf(pillars: readonly PillarRecord[]) {
  return {
    pillars,
    byName: Map.groupBy(pillars, ({ name }) => name),
    sources: pillars.flatMap(sourcesIn).filter(({ recipe }) => recipe.per === 'minion'),
  };
}

/** Returns the names that a merge of these scopes refers to, or none if the merge fails. */
function namesNeededBy(scopes: readonly string[], pillarsOf: (scope: string) => readonly PillarRecord[]) {
  try {
    return neededKeys(layeredKeys(mergeScopes(scopes, pillarsOf)))
      .flatMap(({ layers }) => layers)
      .flatMap(({ value }) => [...(readOutline(value)?.refersTo ?? [])]);
  } catch (thrown) {
    if (thrown instanceof ColonnadeError) return [];
    throw thrown;
  }
}
