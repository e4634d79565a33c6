import { type Effects, minionEnv, type SchemaViolationRow } from '@colonnade/contracts';
import type { EstateStore, EstateView, Mutation, SchemaDraft } from '@colonnade/estate-store';
import { AUTO_ENV, BASE_ENV, resolveScopes } from '@colonnade/merge';
import { batchKeys, KEYS_PER_QUERY } from '../estate/key-batches.ts';
import type { ChangeRequest } from '../estate/pipeline-types.ts';
import { type ComparedMinion, findAffectedCollections, streamAffectedMinions } from './affected-minions.ts';
import { compareAll } from './compare-all.ts';
import { findValidationDependencies } from './dependencies.ts';
import { type EstateDiff, readEstateDiff } from './estate-diff.ts';
import type { EffectsOptions, ProblemSearchOptions, WatcherFactory } from './options.ts';
import { compareSchemas, readSchemaChange, readSchemas } from './read-schemas.ts';
import type { ReferenceCache } from './reference-cache.ts';
import { buildReferenceGraph, type ReferenceGraph } from './reference-graph.ts';
import { listAffectedNames, reachesMinions } from './simulate-mutations.ts';

export type { EffectsWatcher, WatcherFactory } from './options.ts';

type Store = Pick<EstateStore, 'openView'>;

/** A change whose preview is observed minion by minion. It must set `showsEffects`. */
export type WatchedChange = ChangeRequest & { watch?: WatcherFactory };

/**
 * Computes how the mutations would change every minion's pillar in the current estate, without decrypting anything. A
 * newly created minion is compared with one that has no memberships.
 * @throws ColonnadeError `unavailable`, including after a one-minute timeout; `unprocessable` for a schema that cannot
 * be evaluated
 */
export async function findEffects(
  store: Store,
  references: ReferenceCache,
  mutations: readonly Mutation[],
  options: EffectsOptions = {},
): Promise<Effects> {
  await using view = await store.openView();
  const change = await readEstateDiff(view, mutations, options.newMaster);
  const schemaChange = options.schemas && (await readSchemaChange(view, mutations, change));
  const graphs = [await references(), buildReferenceGraph(change.pillars.added)];
  options.onDependencies?.(findValidationDependencies(change, graphs, schemaChange));
  return await compareAll(view, change, graphs, options, schemaChange);
}

/**
 * Gives a watcher the whole pillars that minions would have after the mutations, as changes from nothing. It is offered
 * only the minions whose scopes may change.
 * @returns the minions that the watcher wanted
 * @throws ColonnadeError as for `findEffects`
 */
export async function reportWholePillarsToWatcher(
  store: Store,
  references: ReferenceCache,
  mutations: readonly Mutation[],
  watch: WatcherFactory,
  viewer?: EffectsOptions['viewer'],
): Promise<ComparedMinion[]> {
  await using view = await store.openView();
  const change = await readEstateDiff(view, mutations);
  const watcher = watch(change);
  const members = watcher.hypotheticalMembers.filter(watcher.shouldWatch);
  for await (const page of streamAffectedMinions(view, change, []))
    members.push(...page.filter(watcher.shouldWatch));
  if (members.length === 0) return members;

  const names = await readNames(view, change, members);
  const minionScopes = members.map(({ minion }) => minionEnv(minion.id, minion.master));
  const graphs = [await references(), buildReferenceGraph(change.pillars.added)];
  await compareAll(view, { ...change, names: [...names] }, graphs, {
    againstEmpty: true,
    minionScopes,
    watch: () => watcher,
    viewer,
  });
  return members;
}

/**
 * Returns the names that a new minion and these minions have after the change, in any environment.
 * @param wanted the only stored names to read, which spares a master's lookup secrets
 */
async function readNames(
  view: EstateView,
  change: EstateDiff,
  members: readonly ComparedMinion[],
  wanted?: readonly string[],
) {
  const { tree, envs } = change.fleets[1];
  const scopes = new Set([BASE_ENV]);
  for (const { minion, collections: sides } of members) {
    const masterEnvs = envs.get(minion.master) ?? [];
    const updatedMinion = { ...minion, collections: sides[1].filter((id) => tree.get(id)) };
    for (const scope of [...resolveScopes(AUTO_ENV, updatedMinion, tree, masterEnvs).scopes, ...masterEnvs])
      scopes.add(scope);
  }
  const names = new Set(listAffectedNames(change.pillars.added));
  for await (const pillarenv of batchKeys(scopes))
    for (const name of listAffectedNames(
      (await view.pickPillars({ pillarenv, name: wanted })).filter(reachesMinions),
    ))
      names.add(name);
  return names;
}

/**
 * Finds the references that are currently broken.
 * @param estate the result of `readEstateDiff` for no mutations
 * @param options `within` limits the search to the minions that have one of these scopes
 * @throws ColonnadeError as for `findEffects`
 */
export async function findBrokenReferences(
  view: EstateView,
  estate: EstateDiff,
  graph: ReferenceGraph,
  options: Pick<ProblemSearchOptions, 'within' | 'onBroken'> = {},
): Promise<Effects> {
  const { within = [BASE_ENV] } = options;
  // Only a pillar that has a reference can have a broken one.
  let names = new Set(graph.targets.keys());
  if (findAffectedCollections(estate, within) !== 'all') {
    const members = (await Array.fromAsync(streamAffectedMinions(view, estate, within))).flat();
    const wanted = names.size <= KEYS_PER_QUERY ? [...names] : undefined;
    names = names.intersection(await readNames(view, estate, members, wanted));
  }
  return await compareAll(view, { ...estate, names: [...names] }, [graph], {
    ...options,
    againstEmpty: true,
  });
}

/**
 * Finds all current violations of the selected schemas.
 * @throws ColonnadeError as for `findEffects`
 */
export async function findAllSchemaViolations(
  store: Store,
  references: ReferenceCache,
  isWanted: (schema: SchemaDraft) => boolean,
  options: Required<Pick<EffectsOptions, 'schemas' | 'signal'>> &
    Pick<EffectsOptions, 'viewer'> &
    Pick<ProblemSearchOptions, 'within'>,
): Promise<SchemaViolationRow[]> {
  await using view = await store.openView();
  const change = await readEstateDiff(view, []);
  const schemaChange = compareSchemas([[], (await readSchemas(view)).filter(isWanted)], change);
  const searchOptions = { ...options, againstEmpty: true, onlyViolations: true };
  return (await compareAll(view, change, [await references()], searchOptions, schemaChange)).misfits ?? [];
}
