import { ColonnadeError, type Effects, type MergeWarning, type Rights } from '@colonnade/contracts';
import type { Clock, EstateStore } from '@colonnade/estate-store';
import type { CollectionCoverageLookup } from '../effects/coverage.ts';
import type { ValidationDependencies } from '../effects/dependencies.ts';
import { findEffects, type WatchedChange } from '../effects/effects.ts';
import type { EffectsOptions } from '../effects/options.ts';
import { hasOutlines, type ReferenceCache } from '../effects/reference-cache.ts';
import {
  createReferenceGraph,
  findReachableNames,
  findReferenceTargets,
  listAlternativeNames,
  type ReferenceGraph,
} from '../effects/reference-graph.ts';
import type { SchemaRunner } from '../effects/schema-violations.ts';
import { EVERY_NAME, listAffectedNames } from '../effects/simulate-mutations.ts';
import { batchKeys } from '../estate/key-batches.ts';
import { type ChangeEvaluation, filterChangesByKind, type RecordChange } from '../estate/pipeline-types.ts';
import type { ClockCache } from './clock.ts';
import type { CheckEnforcementLevels } from './entry-points.ts';
import { listMinionFacingPillars } from './records.ts';

type Store = Pick<EstateStore, 'openView' | 'listOutlines' | 'pickPillars' | 'pickMinions' | 'hasSchemas'>;
export type MinionComparisonDeps = {
  store: Store;
  references: ReferenceCache;
  schemas: SchemaRunner;
  clock: ClockCache;
};

/** The result of comparing minions. `clock` is read before any of the compared data. */
export type MinionComparison = {
  effects: Effects | undefined;
  getCoverage?: CollectionCoverageLookup | undefined;
  warnings: MergeWarning[];
  clock: Clock;
  dependencies: ValidationDependencies | undefined;
};

/**
 * Compares all minions in one pass to find the references and schemas that a change would break. Most writes skip this,
 * because no reference or schema depends on their names.
 * @throws ColonnadeError as for `findEffects`
 */
export async function compareMinions(
  deps: MinionComparisonDeps,
  {
    actor,
    mutations,
    records,
    showsEffects,
    watch,
    signal,
  }: Pick<WatchedChange, 'mutations' | 'showsEffects' | 'watch' | 'signal'> &
    Partial<Pick<WatchedChange, 'actor'>> &
    Pick<ChangeEvaluation, 'records'>,
  verdicts: CheckEnforcementLevels,
  { viewer, author }: Pick<EffectsOptions, 'viewer' | 'author'> = {},
): Promise<MinionComparison> {
  const { store, references } = deps;
  let readGraph = createGraphReader(deps);
  const canBreakReferences = async () =>
    !showsEffects && verdicts.references === 'refuse' && (await touchesReferences(readGraph, records));
  const canBreakSchemas = async () =>
    showsEffects
      ? verdicts.schemas !== 'skip'
      : verdicts.schemas === 'refuse' && (await touchesSchemas(store, readGraph, records));
  let clock = await deps.clock.getCached();
  let checksReferences = await canBreakReferences();
  let checksSchemas = await canBreakSchemas();
  let dependencies: ValidationDependencies | undefined;
  if (!showsEffects && !checksReferences && !checksSchemas)
    return { effects: undefined, warnings: [], clock, dependencies };
  // The comparison is too slow to risk repeating it over a stale clock. Read the current clock, then decide again which
  // checks are needed.
  clock = await deps.clock.read();
  readGraph = createGraphReader(deps);
  checksReferences ||= await canBreakReferences();
  checksSchemas ||= await canBreakSchemas();
  const onDependencies = (result: ValidationDependencies) => {
    dependencies = result;
  };
  let getCoverage: CollectionCoverageLookup | undefined;
  const onCoverage = (result: CollectionCoverageLookup) => {
    getCoverage = result;
  };
  const warnings: MergeWarning[] = [];
  const schemas: SchemaRunner = {
    findNewViolations: (caller, cases) => deps.schemas.findNewViolations(caller, cases),
    submittedSecrets: actor?.submittedSecrets,
  };
  const schemaOptions = checksSchemas ? { schemas, onlyViolations: !showsEffects && !checksReferences } : {};
  const effects = await findEffects(store, references, mutations, {
    firstBroken: checksReferences,
    watch: viewer ? undefined : watch,
    viewer,
    author,
    signal,
    onDependencies,
    ...schemaOptions,
    onCoverage: showsEffects ? onCoverage : undefined,
    onWarnings: showsEffects ? (newWarnings) => warnings.push(...newWarnings) : undefined,
  });
  // A comparison that looks only for schema violations may come across broken references, too.
  const relevantEffects = showsEffects || checksReferences ? effects : { ...effects, broken: [] };
  return { effects: relevantEffects, getCoverage, warnings, clock, dependencies };
}

const WARNING_TIMEOUT_MS = 2000;

/**
 * Finds the references that break when minions get other scopes. They only cause a warning, so unlike `compareMinions`,
 * this gives up rather than fail the change, and adds nothing for other writes to conflict with.
 * @param signal a preview's own time limit
 */
export async function findReferencesBrokenByScopes(
  deps: MinionComparisonDeps,
  { mutations, records }: Pick<ChangeEvaluation, 'mutations' | 'records'>,
  signal = AbortSignal.timeout(WARNING_TIMEOUT_MS),
  viewer?: Rights,
): Promise<Effects | undefined> {
  if (!records.some(changesScopes)) return undefined;
  const readGraph = createGraphReader(deps);
  try {
    if ((await readGraph()).targets.size === 0) return undefined;
    return await findEffects(deps.store, readGraph, mutations, { firstBroken: true, signal, viewer });
  } catch (error) {
    if (signal.aborted || error instanceof ColonnadeError) return undefined;
    throw error;
  }
}

/** The stores that have had an outline. Asking again could only save a read of the cache. */
const storesWithOutlines = new WeakSet<Store>();

/** Lets both checks share one read of the references. */
function createGraphReader({ store, references }: MinionComparisonDeps): ReferenceCache {
  let graph: Promise<ReferenceGraph> | undefined;
  const read = async () => {
    if (!storesWithOutlines.has(store) && !(await hasOutlines(store))) return createReferenceGraph();
    storesWithOutlines.add(store);
    return await references();
  };
  return () => {
    graph ??= read();
    return graph;
  };
}

async function touchesReferences(references: ReferenceCache, records: readonly RecordChange[]) {
  const pillars = filterChangesByKind(records, 'pillar');
  const writtenPillars = listMinionFacingPillars(pillars);
  if (writtenPillars.length === 0) return false;
  if (pillars.some(({ after }) => after !== undefined && findReferenceTargets(after)?.length !== 0))
    return true;
  const graph = await references();
  const { targets, referrers } = graph;
  if (targets.size === 0) return false;
  return listAffectedNames(writtenPillars)
    .flatMap((name) => listAlternativeNames(graph, name))
    .some((name) => name === EVERY_NAME || targets.has(name) || referrers.has(name));
}

async function touchesSchemas(store: Store, references: ReferenceCache, records: readonly RecordChange[]) {
  if (filterChangesByKind(records, 'schema').some(({ after }) => after !== undefined)) return true;
  const movesScopes = records.some(changesScopes);
  const writtenNames = listAffectedNames(listMinionFacingPillars(filterChangesByKind(records, 'pillar')));
  if (movesScopes || writtenNames.includes(EVERY_NAME)) return await store.hasSchemas();
  if (writtenNames.length === 0 || (writtenNames.length > 1 && !(await store.hasSchemas()))) return false;
  for await (const names of batchKeys(findReachableNames([await references()], 'referrers', writtenNames)))
    if (await store.hasSchemas(names)) return true;
  return false;
}

/** Whether minions may get other scopes. A new collection or master has no minions yet. */
function changesScopes({ kind, before, after }: RecordChange): boolean {
  if (after === undefined) return false;
  if (kind === 'collection') return before !== undefined && before.parentId !== after.parentId;
  if (kind === 'master') return before !== undefined && before.envs.join() !== after.envs.join();
  return kind === 'minion';
}
