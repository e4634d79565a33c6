import { setImmediate } from 'node:timers/promises';
import {
  ColonnadeError,
  type Compatibility,
  type Effects,
  type MergeWarning,
  minionEnv,
  parseEnv,
  type SchemaViolationRow,
} from '@colonnade/contracts';
import type { EstateStore, EstateView, Mutation, PillarRecord, SchemaDraft } from '@colonnade/estate-store';
import { AUTO_ENV, BASE_ENV, resolveScopes } from '@colonnade/merge';
import type { ValueObject } from '@colonnade/value';
import { MAX_NAMED_MINIONS } from '@colonnade/value/changes';
import type { ChangeRequest } from '../estate/pipeline-types.ts';
import { formatMinionKey } from '../minions/reach.ts';
import {
  type ComparedMinion,
  findReach,
  streamAffectedMinions,
  streamNamedMinions,
} from './affected-minions.ts';
import { type BeforeAfter, mapBeforeAfter } from './before-after.ts';
import { createPillarComparer, type PillarComparison } from './compare.ts';
import { type CoverageLookup, createCoverageTracker } from './coverage.ts';
import { findDependencies, type PillarDependencies } from './dependencies.ts';
import {
  collectSharedScopes,
  createScopeReader,
  type EstateDiff,
  extractCollectionIds,
  filterSharedScopes,
  readEstateDiff,
  readGrains,
} from './estate-diff.ts';
import { batchKeys } from './key-batches.ts';
import { createMembershipComparer } from './memberships.ts';
import { createMergeWarningFinder } from './merge-warnings.ts';
import type { LayerConverter, ScopePillars } from './merging.ts';
import {
  compareSchemas,
  NO_SCHEMAS,
  readSchemaChange,
  readSchemas,
  type SchemaChange,
} from './read-schemas.ts';
import type { ReferenceCache } from './reference-cache.ts';
import {
  addPillarToGraph,
  createReferenceGraph,
  findReachableNames,
  GRAINS_TARGET,
  type ReferenceGraph,
} from './reference-graph.ts';
import { createBatchValidator, type SchemaRunner } from './schema-violations.ts';
import { listAffectedNames, reachesMinions } from './simulate-mutations.ts';
import { createEffectsTally, MAX_LISTED_MINIONS } from './tally.ts';

type Store = Pick<EstateStore, 'openView'>;

/** Receives the effects on some of the minions, both as they are shown and as exact rows. */
export type EffectsWatcher = {
  /** Minions that do not exist, but are compared as if they did. They don't count toward the effects. */
  hypotheticalMembers: readonly ComparedMinion[];
  /** Receives the pillars as they are read, before `identify` converts them for the exact rows. */
  prepare(pillars: readonly PillarRecord[]): Promise<void>;
  identify: LayerConverter;
  shouldWatch(member: ComparedMinion): boolean;
  add(
    member: ComparedMinion,
    shownOutcomes: readonly PillarComparison[],
    exactOutcomes: readonly PillarComparison[],
  ): void;
  /** Receives the rows of memberships that the effects leave out, for all minions. */
  addUnlisted?(minion: string, joined: readonly PillarComparison[]): void;
};
export type WatcherFactory = (change: EstateDiff) => EffectsWatcher;
/** A change whose preview is observed minion by minion. It must set `showsEffects`. */
export type WatchedChange = ChangeRequest & { watch?: WatcherFactory };

type Options = {
  watch?: WatcherFactory | undefined;
  /** With `0.4`, memberships are neither listed nor counted. The same minions are compared and checked. */
  compatibility?: Compatibility;
  /** Skips comparing values, and stops once more minions are broken than a message can list. */
  firstBroken?: boolean;
  /** Validates pillars against their schemas. If omitted, schemas are not checked. */
  schemas?: SchemaRunner;
  /** Skips comparing values, and checks only the names that have a schema. */
  onlyViolations?: boolean;
  /** Called with the names that the reported problems depend on. */
  onDependencies?(dependencies: PillarDependencies): void;
  /** Not called if the change names only a few minions. */
  onCoverage?: ((getCoverage: CoverageLookup) => void) | undefined;
  /** Called with the written pillars that lose, or that hide a mapping or are hidden by one. */
  onWarnings?: ((warnings: MergeWarning[]) => void) | undefined;
  /** Checks whether any written pillar loses. By default, only new ones in collections with a rule are checked. */
  checksAllPillars?: boolean;
  /** Compares only the minions with these scopes. */
  minionScopes?: readonly string[] | undefined;
  signal?: AbortSignal | undefined;
};

/** The options of a search for the problems that the estate already has. */
type SearchOptions = {
  /** Compares against an estate without pillars, so that every problem counts as new. */
  againstEmpty?: boolean;
  within?: readonly string[] | undefined;
  /** Called with the scope of each minion that has a broken reference. */
  onBroken?(scope: string): void;
};

/** MongoDB keeps a view's snapshot for one minute. */
const COMPARE_TIMEOUT_MS = 60_000;
/** The comparison yields to other requests after this many milliseconds. */
const YIELD_INTERVAL_MS = 10;
const NO_SCOPE: ScopePillars = new Map();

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
  options: Options = {},
): Promise<Effects> {
  await using view = await store.openView();
  const change = await readEstateDiff(view, mutations);
  const schemaChange = options.schemas && (await readSchemaChange(view, mutations, change));
  const graphs = [await references(), buildChangeGraph(change)];
  options.onDependencies?.(findDependencies(change, graphs, schemaChange));
  return await compareAll(view, change, graphs, options, schemaChange);
}

/**
 * Gives a watcher the whole pillars that minions would have after the mutations, as changes from nothing. It is offered
 * only the minions whose scopes may change.
 * @returns the minions that the watcher wanted
 * @throws ColonnadeError as for `findEffects`
 */
export async function findWholePillars(
  store: Store,
  references: ReferenceCache,
  mutations: readonly Mutation[],
  watch: WatcherFactory,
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
  const graphs = [await references(), buildChangeGraph(change)];
  await compareAll(view, { ...change, names: [...names] }, graphs, {
    againstEmpty: true,
    minionScopes,
    watch: () => watcher,
  });
  return members;
}

/** Returns the names that a new minion and these minions have after the change, in any environment. */
async function readNames(view: EstateView, change: EstateDiff, members: readonly ComparedMinion[]) {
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
    for (const name of listAffectedNames((await view.pickPillars({ pillarenv })).filter(reachesMinions)))
      names.add(name);
  return names;
}

function buildChangeGraph({ pillars }: EstateDiff): ReferenceGraph {
  const graph = createReferenceGraph();
  for (const pillar of pillars.added) addPillarToGraph(graph, pillar);
  return graph;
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
  options: Pick<SearchOptions, 'within' | 'onBroken'> = {},
): Promise<Effects> {
  const { within = [BASE_ENV] } = options;
  const names =
    findReach(estate, within) === 'all'
      ? graph.targets.keys()
      : await readNames(
          view,
          estate,
          (await Array.fromAsync(streamAffectedMinions(view, estate, within))).flat(),
        );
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
  options: Required<Pick<Options, 'schemas' | 'signal'>>,
): Promise<SchemaViolationRow[]> {
  await using view = await store.openView();
  const change = await readEstateDiff(view, []);
  const schemaChange = compareSchemas([[], (await readSchemas(view)).filter(isWanted)], change);
  const searchOptions = { ...options, againstEmpty: true, onlyViolations: true };
  return (await compareAll(view, change, [await references()], searchOptions, schemaChange)).misfits ?? [];
}

async function compareAll(
  view: EstateView,
  change: EstateDiff,
  graphs: readonly ReferenceGraph[],
  options: Options & SearchOptions,
  schemaChange: SchemaChange = NO_SCHEMAS,
): Promise<Effects> {
  const { firstBroken = false, againstEmpty = false, onlyViolations = false, minionScopes, signal } = options;
  const tally = createEffectsTally();
  const pause = createPause(signal);
  const validator = createBatchValidator(options.schemas, tally, pause);
  const watcher = options.watch?.(change);
  const onlyBroken = watcher === undefined && (firstBroken || againstEmpty || onlyViolations);
  // A search lists all of its minions' names, so any other referrer belongs to other minions.
  const affected = [
    ...(againstEmpty ? change.names : findReachableNames(graphs, 'referrers', change.names)),
    ...schemaChange.moved,
  ];
  const canBreak = (name: string) =>
    schemaChange.names.has(name) || (!onlyViolations && graphs.some(({ targets }) => targets.has(name)));
  const names = new Set(affected.filter((name) => name !== GRAINS_TARGET && (!onlyBroken || canBreak(name))));
  const findsMemberships = !onlyBroken && !againstEmpty && (change.movesScopes || change.minions[1].size > 0);
  if (names.size === 0 && !findsMemberships) return tally.result();

  const readBoth = createScopeReader(view, findReachableNames(graphs, 'targets', names), change.pillars);
  const read: typeof readBoth = async (scopes) => {
    const [before, after] = await readBoth(scopes);
    await watcher?.prepare([...before.values(), ...after.values()].flatMap((scope) => [...scope.values()]));
    return [againstEmpty ? new Map() : before, after];
  };
  const { removed, added } = change.pillars;
  const changed = new Set(
    [...removed, ...added].map(({ pillarenv }) => pillarenv).concat(schemaChange.changed),
  );
  const sides = mapBeforeAfter(change.fleets, ({ tree, envs }, i) => ({
    tree,
    envs,
    scopes: new Map<string, ScopePillars>(),
    schemas: schemaChange.sides[i],
  }));
  const loaded = new Set<string>();
  const loadedFor = new Set<string>();
  /** Reads the shared scopes of the members of these collections, unless they have been read. */
  const load = async (collections: readonly string[]) => {
    const newCollections = new Set(collections).difference(loadedFor);
    for (const id of newCollections) loadedFor.add(id);
    const unread = [...collectSharedScopes(change.fleets, newCollections).difference(loaded)];
    for (const scope of unread) loaded.add(scope);
    for (const [i, scopes] of (await read(unread)).entries())
      for (const [scope, pillars] of scopes) sides[i]?.scopes.set(scope, pillars);
  };
  const listCollections = (members: readonly ComparedMinion[]) =>
    members.flatMap(({ collections }) => collections.flat());
  const changedShared = filterSharedScopes(change.fleets, changed);
  const hypotheticalMembers = watcher?.hypotheticalMembers.filter(watcher.shouldWatch) ?? [];
  await load([...extractCollectionIds(changedShared), ...listCollections(hypotheticalMembers)]);
  const comparerOptions = { sides, names, graphs, changed: againstEmpty ? loaded : changed, onlyBroken };
  // A move changes a secret's ciphertext but not its value. The exact rows keep the difference, as approvals expect.
  const toDisplayLayer = (layer: PillarRecord) => change.reencrypted.get(layer) ?? layer;
  const comparer = createPillarComparer({
    ...comparerOptions,
    convert: change.reencrypted.size > 0 ? toDisplayLayer : undefined,
  });
  const exactComparer =
    watcher && createPillarComparer({ ...comparerOptions, convert: watcher.identify, isExact: true });
  const watch = (
    member: ComparedMinion,
    outcomes: PillarComparison[],
    ownScope?: BeforeAfter<ScopePillars>,
    grains?: BeforeAfter<ValueObject>,
  ) => {
    if (exactComparer === undefined || !watcher?.shouldWatch(member)) return;
    const groups = exactComparer.getGroups(member.collections, member.minion.master);
    watcher.add(member, outcomes, exactComparer.compare(groups, ownScope, grains));
  };
  for (const member of hypotheticalMembers) {
    watch(member, []);
    await pause();
  }

  const runaways: PillarComparison[] = [];
  for (const scope of changedShared) {
    const env = parseEnv(scope);
    if (env.kind === 'collection') runaways.push(...comparer.findRunaways([env.collectionId]));
    else runaways.push(...comparer.findRunaways([], scope === BASE_ENV ? undefined : scope));
    await pause();
  }
  tally.add('nobody', runaways);
  const newMinionOutcomes = comparer.compare(comparer.getGroups([[], []]));
  tally.add('new', newMinionOutcomes);
  await validator.validateNewMinion(newMinionOutcomes);
  const hasRunaway = runaways.some(({ broken }) => broken.length > 0);

  const hidesMemberships = options.compatibility === '0.4';
  const compareMemberships = createMembershipComparer(mapBeforeAfter(sides, ({ tree }) => tree));
  const warningFinder =
    options.onWarnings &&
    createMergeWarningFinder(change, options.checksAllPillars, minionScopes !== undefined);
  const searchedScopes = options.within ?? (againstEmpty ? [BASE_ENV] : changed);
  const reach = findReach(change, searchedScopes);
  const coverage =
    !minionScopes && options.onCoverage ? createCoverageTracker(view, change, reach) : undefined;
  const pages = minionScopes
    ? streamNamedMinions(view, change, minionScopes)
    : streamAffectedMinions(view, change, searchedScopes, reach);
  for await (const page of pages) {
    await load(listCollections(page));
    const reached = page.flatMap((member) => {
      const { minion, collections } = member;
      const scope = minionEnv(minion.id, minion.master);
      coverage?.addMinion(minion);
      const groups = comparer.getGroups(collections, minion.master);
      const joined = findsMemberships ? compareMemberships(collections) : [];
      const isReached =
        againstEmpty ||
        joined.length > 0 ||
        changed.has(scope) ||
        change.grains.has(formatMinionKey(minion)) ||
        groups.some(({ isTouched }) => isTouched);
      return isReached ? { member, minion, scope, groups, joined } : [];
    });
    const ownScopes = await read(reached.map(({ scope }) => scope));
    const grains = await readGrains(
      view,
      comparer.needsGrains ? reached.map(({ minion }) => formatMinionKey(minion)) : [],
      change,
    );
    for (const { member, minion, scope, groups, joined } of reached) {
      const hasOwn = ownScopes.some((side) => side.has(scope));
      const layers = hasOwn ? mapBeforeAfter(ownScopes, (side) => side.get(scope) ?? NO_SCOPE) : undefined;
      const outcomes = comparer.compare(groups, layers, grains.get(formatMinionKey(minion)));
      if (hidesMemberships) watcher?.addUnlisted?.(formatMinionKey(minion), joined);
      // These rows bypass `watch`, so that they change neither what an approval covers nor its limits.
      tally.add(
        { minion: formatMinionKey(minion) },
        hidesMemberships ? outcomes : [...outcomes, ...joined],
        coverage?.createCounter(minion.collections),
      );
      if (outcomes.some(({ broken }) => broken.length > 0)) options.onBroken?.(scope);
      validator.add(minion, outcomes);
      warningFinder?.add(groups[0]?.scopes[1] ?? [], layers?.[1]);
      watch(member, outcomes, layers, grains.get(formatMinionKey(minion)));
      if (firstBroken && tally.affected() > MAX_LISTED_MINIONS) return tally.result();
      await pause();
    }
    if (firstBroken && hasRunaway) break;
    await validator.flush();
    await pause();
  }
  // A change to a few minions is described by their names, so it doesn't need the size of each collection.
  const isNamed = !change.movesScopes && changedShared.length === 0 && tally.affected() <= MAX_NAMED_MINIONS;
  if (coverage !== undefined && !isNamed) options.onCoverage?.(await coverage.result());
  options.onWarnings?.(warningFinder?.result() ?? []);
  return tally.result();
}

/** Returns a function that periodically yields to other requests, and throws once the time limit is reached. */
function createPause(signal: AbortSignal | undefined): () => Promise<void> {
  const endMs = performance.now() + COMPARE_TIMEOUT_MS;
  let nextYieldMs = 0;
  return async () => {
    if (performance.now() < nextYieldMs) return;
    await setImmediate();
    signal?.throwIfAborted();
    nextYieldMs = performance.now() + YIELD_INTERVAL_MS;
    if (nextYieldMs < endMs) return;
    const reason = 'comparing the pillars of all minions took more than a minute';
    const summary = `${reason}; change fewer pillars at once`;
    const advice = '--force skips the check of references, but not that of schemas';
    throw new ColonnadeError('unavailable', `${summary}. ${advice}`, {
      reason: 'check_timed_out',
      details: { summary },
    });
  };
}
