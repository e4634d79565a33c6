import { getLookupName, LIMITS, minionEnv, parseEnv } from '@colonnade/contracts';
import type { EstateStore, MinionRecord, PillarRecord } from '@colonnade/estate-store';
import {
  AUTO_ENV,
  BASE_ENV,
  dropUnreferencedHiddenKeys,
  getDeliveryWay,
  indexByName,
  listMentionedLookupNames,
  listOrdinaryPillars,
  listReferencedNames,
  mergeScopes,
  pickRecords,
  resolveLookup,
  resolveScopes,
  toLayeredPillarKeys,
  unlessInvalid,
} from '@colonnade/merge';
import { mapWithYields } from '@colonnade/service-kit/scheduling';
import { indexCollections } from '../estate/collection-index.ts';
import { iterateRows } from '../estate/estate.ts';
import { readPartialSnapshot } from '../estate/read-snapshot.ts';
import { readScopesCached } from '../estate/scope-cache.ts';
import type { MinionKey } from '../minions/reach.ts';
import {
  buildMinionSlot,
  buildSharedSlot,
  type GeneratedSlot,
  isMinionGeneratedPillar,
  listRecipeSources,
  type RecipeSource,
} from './slots.ts';

type Store = Pick<
  EstateStore,
  'snapshot' | 'listOutlines' | 'listMinions' | 'listMasters' | 'listCollections'
>;

const NO_PILLARS: readonly PillarRecord[] = [];

/** Yields all slots in groups: either the shared slots of one pillar, or the per-minion slots of a page of minions. */
export async function* findAllSlots(store: Store): AsyncGenerator<GeneratedSlot[]> {
  let hasPerMinion = false;
  for await (const pillar of iterateRows((page) => store.listOutlines(page))) {
    const sources = listRecipeSources(pillar);
    const shared = sources.filter(({ recipe }) => recipe.per === undefined);
    hasPerMinion ||= shared.length < sources.length;
    if (sources.length > 0) yield shared.map(buildSharedSlot);
  }
  if (!hasPerMinion) return;
  const find = await createSlotFinder(store);
  let after: string | undefined;
  do {
    const { rows, next } = await store.listMinions(
      { withServices: true },
      { after, limit: LIMITS.batchPillars },
    );
    yield await find(rows);
    after = next;
  } while (after !== undefined);
}

/**
 * Yields the per-minion slots of these minions in groups. An unregistered minion has none.
 * @param neededNames names of `generated/ID` pillars to treat as needed
 */
export async function* findMinionSlots(
  store: Store,
  minions: readonly MinionKey[],
  neededNames?: readonly string[],
): AsyncGenerator<GeneratedSlot[]> {
  if (minions.length === 0) return;
  const find = await createSlotFinder(store);
  for (let offset = 0; offset < minions.length; offset += LIMITS.batchPillars) {
    const snapshot = await readPartialSnapshot(store, {
      minions: minions.slice(offset, offset + LIMITS.batchPillars),
    });
    const registered = [...snapshot.minions.values()].filter((minion) => minion !== undefined);
    yield await find(registered, neededNames);
  }
}

/** Finds the generated values, among one minion's pillars, whose recipe no longer applies to that minion. */
export async function findOrphanedValues(
  store: Store,
  pillars: readonly PillarRecord[],
): Promise<PillarRecord[]> {
  const generated = pillars.filter(isMinionGeneratedPillar);
  const env = parseEnv(generated[0]?.pillarenv ?? '');
  if (env.kind !== 'minion') return [];
  const names = generated.map(({ name }) => name);
  const slots = await Array.fromAsync(
    findMinionSlots(store, [{ master: env.master, id: env.minionId }], names),
  );
  const used = new Set(slots.flat().map(({ address }) => address.name));
  return generated.filter(({ name }) => !used.has(name));
}

export async function readMinionScopePillars(
  store: Pick<Store, 'snapshot'>,
  { master, id }: MinionKey,
): Promise<readonly PillarRecord[]> {
  const scope = minionEnv(id, master);
  return (await readPartialSnapshot(store, { scopes: [scope] })).scopes.get(scope) ?? [];
}

/**
 * A minion has a slot for each recipe in its scopes, in any of its master's environments. A recipe that is overridden
 * for the minion is neither generated nor renewed. Shared scopes are read only once.
 */
async function createSlotFinder(store: Store) {
  const { tree } = indexCollections(await store.listCollections());
  const envsByMaster = new Map((await store.listMasters()).map(({ id, envs }) => [id, envs]));
  const scopes = new Map<string, ReturnType<typeof indexScope>>();
  const listViews = (minion: MinionRecord) => {
    // Skip collections that are newer than the tree. Writing that membership triggers another pass.
    const knownMinion = {
      ...minion,
      collections: minion.collections.filter((id) => tree.get(id) !== undefined),
    };
    const pillarenvs = [
      AUTO_ENV,
      ...(envsByMaster.get(minion.master) ?? []).map((env) => `${AUTO_ENV},${env}`),
    ];
    return pillarenvs.map((pillarenv) => resolveScopes(pillarenv, knownMinion, tree).scopes);
  };
  const getPillars = (scope: string) => scopes.get(scope)?.pillars ?? NO_PILLARS;
  // A scope can hold thousands of lookup secrets, which must not be merged for every minion.
  const pickMergedPillars = (view: readonly string[]) =>
    view.some((scope) => listMentionedLookupNames(getPillars(scope)).length > 0)
      ? getPillars
      : (scope: string) => listOrdinaryPillars(getPillars(scope));

  return async (
    minions: readonly MinionRecord[],
    neededNames?: readonly string[],
  ): Promise<GeneratedSlot[]> => {
    const entries = minions.map((minion) => ({ minion, views: listViews(minion) }));
    const unread = [...new Set(entries.flatMap(({ views }) => views.flat()))].filter(
      (scope) => !scopes.has(scope),
    );
    const ownScopes = new Set(minions.map(({ id, master }) => minionEnv(id, master)));
    const { own = [], shared = [] } = Object.groupBy(unread, (scope) =>
      ownScopes.has(scope) ? 'own' : 'shared',
    );
    // A minion's values are written back, so they must not come from the cache.
    const ownRead = await readPartialSnapshot(store, { scopes: own });
    const sharedRead = shared.length === 0 ? [] : await readScopesCached(store, shared);
    for (const [scope, pillars] of [...ownRead.scopes, ...sharedRead]) scopes.set(scope, indexScope(pillars));
    const slotsByMinion = await mapWithYields(entries, ({ minion, views }) => {
      const ownScope = minionEnv(minion.id, minion.master);
      const sources = [...new Set(views.flat())].flatMap((scope) => scopes.get(scope)?.sources ?? []);
      const ownPillars = indexByName(getPillars(ownScope));
      // An import can copy a recipe along with its ID. The most specific copy wins.
      const candidates = sources.map((source) => buildMinionSlot(source, minion, ownPillars));
      const slots = [...new Map(candidates.map((slot) => [slot.address.name, slot])).values()];
      const hasOtherLayer = ({ name, pid }: PillarRecord) =>
        views
          .flat()
          .some((scope) => pickRecords(getPillars(scope), [name]).some((other) => other.pid !== pid));
      const certainSlots = new Set(
        slots.filter(({ stored, source }) => stored !== undefined && !hasOtherLayer(source.pillar)),
      );
      const uncertainSlots = slots.filter((slot) => !certainSlots.has(slot));
      const masterEnvs = envsByMaster.get(minion.master) ?? [];
      const needed =
        neededNames ??
        (uncertainSlots.length === 0
          ? []
          : [
              ...views.flatMap((view) => listNeededNames(view, pickMergedPillars(view), ownPillars)),
              ...listLookedUpNames(uncertainSlots, views[0]?.map(getPillars) ?? [], masterEnvs),
            ]);
      scopes.delete(ownScope);
      return slots.filter((slot) => certainSlots.has(slot) || needed.includes(slot.address.name));
    });
    return slotsByMinion.flat();
  };
}

const sourcesByScope = new WeakMap<readonly PillarRecord[], RecipeSource[]>();

function indexScope(pillars: readonly PillarRecord[]) {
  const sources = sourcesByScope.getOrInsertComputed(pillars, () =>
    pillars.flatMap(listRecipeSources).filter(({ recipe }) => recipe.per === 'minion'),
  );
  return { pillars, sources };
}

/** Returns the names that lookups of these slots' recipes refer to. Only a minion's own lookup creates such a value. */
function listLookedUpNames(
  slots: readonly GeneratedSlot[],
  scopes: readonly (readonly PillarRecord[])[],
  masterEnvs: readonly string[],
): string[] {
  return slots.flatMap(({ stored, source }) => {
    const name = stored && getLookupName(source.pillar.name);
    if (name === undefined) return [];
    return [BASE_ENV, ...masterEnvs].flatMap((env) => {
      const result = unlessInvalid(() => resolveLookup({ name, env }, scopes, masterEnvs));
      return result?.kind === 'found' ? [...result.merged.keys()] : [];
    });
  });
}

/**
 * Returns the names that a merge of these scopes refers to, or none if the merge fails. A lookup can refer to any hidden
 * pillar, so the values that the minion already has for those count too.
 */
function listNeededNames(
  scopes: readonly string[],
  getPillars: (scope: string) => readonly PillarRecord[],
  ownPillars: ReadonlyMap<string, unknown>,
): string[] {
  const names = unlessInvalid(() => {
    const keys = toLayeredPillarKeys(mergeScopes(scopes, getPillars));
    const listNames = (list: typeof keys) =>
      list.flatMap(({ layers }) => layers.flatMap(listReferencedNames));
    const hiddenKeys = keys.filter((key) => getDeliveryWay(key) === undefined);
    return [
      ...listNames([...dropUnreferencedHiddenKeys(keys)]),
      ...listNames(hiddenKeys).filter((name) => ownPillars.has(name)),
    ];
  });
  return names ?? [];
}
