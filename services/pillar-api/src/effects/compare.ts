import { getLookupName, LOOKUP_EFFECT_PREFIX } from '@colonnade/contracts';
import type { SchemaDraft } from '@colonnade/estate-store';
import {
  isCycleOrOverLimit,
  isHiddenKey,
  type LayeredPillarKey,
  type OutlineResolution,
} from '@colonnade/merge';
import type { ValueObject } from '@colonnade/value';
import { describeFieldPath } from '@colonnade/value/outline';
import { type BeforeAfter, mapBeforeAfter } from './before-after.ts';
import { diffMergedPillar, type PillarDiffRow } from './diff-rows.ts';
import { isEnvironmentValue, isOnlyLookedUp, listEnvironmentLookups } from './environment-lookups.ts';
import {
  createMerger,
  type LayerConverter,
  type LayerSource,
  type LazyMergedPillar,
  type ScopePillars,
} from './merging.ts';
import {
  type ComparisonSide,
  collectGroupPillarNames,
  createMinionGrouper,
  type MinionGroup,
  type MinionGroups,
} from './minion-groups.ts';
import { findGrainUsers, findReachableNames, type ReferenceGraph, toSharedName } from './reference-graph.ts';
import { EVERY_NAME, listAffectedNames } from './simulate-mutations.ts';

// Compares the pillars that minions receive before and after a change, without reading the store.

export type ComparerOptions = {
  sides: BeforeAfter<ComparisonSide>;
  /** The names to compare. */
  names: ReadonlySet<string>;
  graphs: readonly ReferenceGraph[];
  /** The scopes whose pillars or schemas change. */
  changed: ReadonlySet<string>;
  /** Skips comparing values. */
  onlyBroken: boolean;
  /** Replaces each layer before it is merged. */
  convert?: LayerConverter | undefined;
  /** Produces rows that are unmasked and uncut, for hashing rather than display. */
  isExact?: boolean;
};

/** A merged value that must fit a schema. Minions with the same layers share the object. */
export type PendingSchemaCheck = {
  /** `before` is undefined if the schema did not apply to these minions, or if their value had a broken reference. */
  schemas: readonly [before: SchemaDraft | undefined, after: SchemaDraft];
  /** A side is undefined if the minions do not receive this name. */
  values: BeforeAfter<OutlineResolution | undefined>;
  hasMarkers: boolean;
  /** Merges the value after the change again, from other layers. */
  resolveAfter(convert: LayerConverter): OutlineResolution | undefined;
};

export type BrokenReference = { key: string; path: string; reason: string; isRunaway: boolean };
/** The changes to one name, for minions that ask for `auto`, or for `auto` plus `env`. */
export type PillarComparison = {
  name: string;
  env: string | undefined;
  /** Whether a reference is broken after the change. The rows then show placeholders for what is missing. */
  fails: boolean;
  rows: readonly PillarDiffRow[];
  broken: readonly BrokenReference[];
  schemaChecks: readonly PendingSchemaCheck[];
  more: boolean;
};
type OutcomesByName = ReadonlyMap<string, PillarComparison>;

/** The outcomes that a group's minions share, and the names that depend on each minion's grains instead. */
type GroupComparison = { outcomes: OutcomesByName; grainDependentNames: readonly string[] };

type ComparerState = Required<Pick<ComparerOptions, 'names' | 'graphs' | 'onlyBroken' | 'isExact'>> & {
  merge: ReturnType<typeof createMerger>;
  grainUsers: ReadonlySet<string>;
  comparisonsByGroup: Map<MinionGroup, GroupComparison>;
};

export function createPillarComparer({
  sides,
  names,
  graphs,
  changed,
  onlyBroken,
  convert,
  isExact = false,
}: ComparerOptions) {
  const { getGroup, getGroups } = createMinionGrouper(sides, changed);
  const state: ComparerState = {
    names,
    graphs,
    onlyBroken,
    isExact,
    merge: createMerger(convert),
    grainUsers: findGrainUsers(graphs, names),
    comparisonsByGroup: new Map(),
  };
  return {
    getGroups,
    /** Whether `compare` needs the grains of each minion. */
    needsGrains: state.grainUsers.size > 0,
    /**
     * Returns the changes for one minion. For other environments, it lists only the changes that `auto` doesn't have.
     */
    compare(
      groups: MinionGroups,
      ownScope?: BeforeAfter<ScopePillars>,
      grains?: BeforeAfter<ValueObject>,
    ): PillarComparison[] {
      const [auto = [], ...others] = groups.map((group) => compareInGroup(state, group, ownScope, grains));
      if (others.length === 0) return auto;
      return [...auto, ...omitRepeatedChanges(others.flat(), auto)];
    },
    /**
     * Finds new cycles and exceeded limits for a hypothetical minion, including in hidden pillars. No minion could ever
     * receive these values.
     */
    findRunaways(collections: readonly string[], env?: string): PillarComparison[] {
      const group = getGroup([collections, collections], env);
      const outcomes = [
        ...compareNames(state, group, collectGroupPillarNames(group), undefined, true).values(),
      ];
      return outcomes.map((outcome) => ({
        ...outcome,
        broken: outcome.broken.filter(({ isRunaway }) => isRunaway),
      }));
    },
  };
}

/** Removes the rows and broken references that `auto` already has from the outcomes of other environments. */
function omitRepeatedChanges(
  others: readonly PillarComparison[],
  auto: readonly PillarComparison[],
): PillarComparison[] {
  const collectKeys = (outcomes: readonly PillarComparison[]) =>
    new Set(outcomes.flatMap(({ rows, broken }) => [...rows, ...broken].map(({ key }) => key)));
  // A row that `auto` withholds doesn't stand for one that another environment delivers.
  const allKeys = collectKeys(auto);
  const deliveredKeys = collectKeys(auto.filter(({ fails }) => !fails));
  return others.map((outcome) => {
    const knownKeys = outcome.fails ? allKeys : deliveredKeys;
    const isNew = ({ key }: { key: string }) => !knownKeys.has(key);
    return { ...outcome, rows: outcome.rows.filter(isNew), broken: outcome.broken.filter(isNew) };
  });
}

/** Merges a name separately for this minion only if it depends on the minion's own pillars or grains. */
function compareInGroup(
  state: ComparerState,
  group: MinionGroup,
  ownScope: BeforeAfter<ScopePillars> | undefined,
  grains: BeforeAfter<ValueObject> | undefined,
): PillarComparison[] {
  const comparison = compareShared(state, group);
  const { outcomes } = comparison;
  const grainDependentNames = grains !== undefined || group.isTouched ? comparison.grainDependentNames : [];
  if (ownScope === undefined && grainDependentNames.length === 0) return [...outcomes.values()];
  const ownNames = listAffectedNames(ownScope?.flatMap((side) => [...side.values()]) ?? []);
  if (ownNames.includes(EVERY_NAME)) for (const name of collectGroupPillarNames(group)) ownNames.push(name);
  const namesToRemerge = findReachableNames(state.graphs, 'referrers', ownNames);
  for (const name of grainDependentNames) namesToRemerge.add(name);
  const soloGroup = {
    ...group,
    scopes: mapBeforeAfter(group.scopes, (shared, i) => (ownScope ? [...shared, ownScope[i]] : shared)),
  };
  const shared = [...outcomes].flatMap(([name, outcome]) =>
    namesToRemerge.has(toSharedName(name)) ? [] : outcome,
  );
  return [...shared, ...compareNames(state, soloGroup, namesToRemerge, grains).values()];
}

function compareShared(state: ComparerState, group: MinionGroup): GroupComparison {
  const cached = state.comparisonsByGroup.get(group);
  if (cached !== undefined) return cached;
  const groupNames = [...collectGroupPillarNames(group)];
  const shared = group.isTouched ? groupNames.filter((name) => !usesGrains(state, name)) : [];
  const comparison = {
    outcomes: compareNames(state, group, shared),
    grainDependentNames: groupNames.filter((name) => usesGrains(state, name)),
  };
  state.comparisonsByGroup.set(group, comparison);
  return comparison;
}

function usesGrains({ names, grainUsers }: ComparerState, name: string): boolean {
  return names.has(name) && grainUsers.has(name);
}

function compareNames(
  state: ComparerState,
  { env, scopes, masterEnvs, schemas, isForServices }: MinionGroup,
  candidateNames: Iterable<string>,
  grains?: BeforeAfter<ValueObject>,
  includeHidden = false,
): OutcomesByName {
  const { names, graphs, onlyBroken, isExact, merge } = state;
  const startMerges = (sources: BeforeAfter<LayerSource>) =>
    mapBeforeAfter(sources, (source, i) => merge(source, grains?.[i]));
  const outcomes = new Map<string, PillarComparison>();
  const refersToOthers = (name: string) => graphs.some(({ targets }) => targets.has(name));
  const addOutcome = (name: string, merges: BeforeAfter<LazyMergedPillar>, hasReferences: boolean) => {
    const nameSchemas = mapBeforeAfter(schemas, (byName, i) => {
      // A secret's schema covers the value of each environment that has one.
      const sharedName = toSharedName(name);
      const covering = sharedName !== name && merges[i].find(name) ? [name, sharedName] : [name];
      return includeHidden ? [] : covering.flatMap((schemaName) => byName.get(schemaName) ?? []);
    });
    if (!hasReferences && onlyBroken && nameSchemas[1].length === 0) return;
    const hasNewSchema = nameSchemas[1].some((schema) => !nameSchemas[0].includes(schema));
    if (!hasReferences && !hasNewSchema && hasSameLayers(merges[0].find(name), merges[1].find(name))) return;
    const outcome = compareName(name, merges, nameSchemas, {
      onlyBroken: onlyBroken || includeHidden,
      includeHidden,
      isExact,
    });
    if (outcome.rows.length + outcome.broken.length + outcome.schemaChecks.length > 0 || outcome.more)
      outcomes.set(name, { env, ...outcome });
  };

  const candidates = [...candidateNames].filter((name) => names.has(name));
  let merges = startMerges(scopes);
  for (const name of candidates) {
    if (isEnvironmentValue(name, scopes)) continue;
    if (isForServices && getLookupName(name) !== undefined && isOnlyLookedUp(name, scopes)) continue;
    // A minion's own pillars may fix the errors found so far. If a merge has hit the error limit, restart it so that
    // errors in other names are still found.
    if (merges.some((pillarMerge) => pillarMerge.hasHitErrorLimit())) merges = startMerges(scopes);
    addOutcome(name, merges, refersToOthers(name));
  }
  if (isForServices || graphs.every(({ envValues }) => envValues.size === 0)) return outcomes;
  for (const sharedName of new Set(candidates.map(toSharedName)))
    for (const { name, sources } of listEnvironmentLookups(sharedName, scopes, masterEnvs))
      addOutcome(name, startMerges(sources), refersToOthers(name) || refersToOthers(sharedName));
  return outcomes;
}

function compareName(
  name: string,
  merges: BeforeAfter<LazyMergedPillar>,
  schemas: BeforeAfter<readonly SchemaDraft[]>,
  { onlyBroken, includeHidden, isExact }: Record<'onlyBroken' | 'includeHidden' | 'isExact', boolean>,
): Omit<PillarComparison, 'env'> {
  const [before, after] = mapBeforeAfter(merges, (merge) => merge.resolve(name, includeHidden));
  const alreadyBroken = new Set(before.faults.map(({ path }) => describeFieldPath(path, name)));
  // If the earlier merge hit the error limit, we can't tell which errors are new, and it already fails anyway.
  const broken = (merges[0].hasHitErrorLimit() ? [] : after.faults).flatMap((problem) => {
    const path = describeFieldPath(problem.path, name);
    const { reason } = problem;
    return alreadyBroken.has(path)
      ? []
      : { key: `${path}\0${reason}`, path, reason, isRunaway: isCycleOrOverLimit(problem) };
  });
  const fails = after.faults.length > 0 || merges[1].hasHitErrorLimit();
  // A value with a broken reference was never delivered or validated, so all of its schema violations count as new.
  const previousSchemas = before.faults.length > 0 ? [] : schemas[0];
  const schemaChecks = (fails ? [] : schemas[1]).map(
    (schema): PendingSchemaCheck => ({
      schemas: [previousSchemas.find(({ id }) => id === schema.id), schema],
      values: [before.value, after.value],
      hasMarkers: merges.some((merge) => merge.find(name)?.layers.some(({ isSecret }) => isSecret)),
      resolveAfter: (convert) => merges[1].resolveConverted(name, convert),
    }),
  );
  const result = { name, fails, broken, schemaChecks };
  // Stored approvals cover a failing name only by its broken references.
  if (onlyBroken || (fails && isExact)) return { ...result, rows: [], more: false };
  if (!fails) return { ...result, ...diffName(name, merges, [before.value, after.value], isExact) };
  // Show a failing name too, because the minion gets it without another review once the missing grain arrives.
  const { rows, more } = diffName(
    name,
    merges,
    mapBeforeAfter(merges, (merge) => merge.resolveWithPlaceholders(name)),
  );
  const paths = new Set(broken.map(({ path }) => path));
  return {
    ...result,
    rows: rows.filter(({ shown }) => shown.after !== null || !paths.has(shown.path)),
    more,
  };
}

/** A lookup secret gets a path of its own, so making it visible shows as a change even if its value stays. */
function diffName(
  name: string,
  merges: BeforeAfter<LazyMergedPillar>,
  values: BeforeAfter<OutlineResolution | undefined>,
  isExact = false,
): ReturnType<typeof diffMergedPillar> {
  if (getLookupName(name) === undefined) return diffMergedPillar(name, ...values, isExact);
  const pickValues = (isHidden: boolean) =>
    mapBeforeAfter(merges, (merge, i) => {
      const key = merge.find(name);
      return key !== undefined && isHiddenKey(key) === isHidden ? values[i] : undefined;
    });
  const visible = diffMergedPillar(name, ...pickValues(false), isExact);
  const hidden = diffMergedPillar(LOOKUP_EFFECT_PREFIX + name, ...pickValues(true), isExact);
  return { rows: [...visible.rows, ...hidden.rows], more: visible.more || hidden.more };
}

function hasSameLayers(before: LayeredPillarKey | undefined, after: LayeredPillarKey | undefined): boolean {
  if (before === undefined || after === undefined) return before === after;
  return (
    before.strategy === after.strategy &&
    before.layers.length === after.layers.length &&
    before.layers.every((layer, i) => layer === after.layers[i])
  );
}
