import type { SchemaDraft } from '@colonnade/estate-store';
import {
  AUTO_ENV,
  BASE_ENV,
  type CollectionTree,
  isCycleOrOverLimit,
  type LayeredKey,
  type OutlineResolution,
  resolveScopes,
} from '@colonnade/merge';
import type { ValueObject } from '@colonnade/value';
import { describeFieldPath } from '@colonnade/value/outline';
import { diffMergedPillar, type PillarDiffRow } from './diff-rows.ts';
import { createMerger, type LayerConverter, type PillarMerge, type ScopePillars } from './merging.ts';
import { findReachableNames, GRAINS_TARGET, type ReferenceGraph } from './reference-graph.ts';
import { EVERY_NAME, listAffectedNames } from './simulate-mutations.ts';

// Compares the pillars that minions receive before and after a change, without reading the store.

export type BeforeAfter<T> = readonly [before: T, after: T];

/**
 * The state that all minions share, either before or after a change. `scopes` contains only the names that the
 * comparison needs, and a scope may be added to it until the first minion with that scope is compared.
 */
export type ComparisonSide = {
  tree: CollectionTree;
  envs: ReadonlyMap<string, readonly string[]>;
  scopes: ReadonlyMap<string, ScopePillars>;
  schemas: ReadonlyMap<string, readonly SchemaDraft[]>;
};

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
export type SchemaCheck = {
  /** `before` is undefined if the schema did not apply to these minions, or if their value had a broken reference. */
  schemas: readonly [before: SchemaDraft | undefined, after: SchemaDraft];
  /** A side is undefined if the minions do not receive this name. */
  values: BeforeAfter<OutlineResolution | undefined>;
  hasMarkers: boolean;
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
  schemaChecks: readonly SchemaCheck[];
  more: boolean;
};
type OutcomesByName = ReadonlyMap<string, PillarComparison>;

/** Minions whose scopes hold the same layers, in one environment. */
type MinionGroup = {
  env: string | undefined;
  scopes: BeforeAfter<readonly ScopePillars[]>;
  /** Keyed by pillar name. */
  schemas: BeforeAfter<ReadonlyMap<string, readonly SchemaDraft[]>>;
  isTouched: boolean;
  /** The outcomes that its minions share, and the names in its scopes that depend on each minion's grains instead. */
  compared?: { outcomes: OutcomesByName; grainDependentNames: readonly string[] };
};
/** The groups that one minion belongs to, starting with the group for `auto`. */
export type MinionGroups = readonly MinionGroup[];

export function createPillarComparer({
  sides,
  names,
  graphs,
  changed,
  onlyBroken,
  convert,
  isExact = false,
}: ComparerOptions) {
  const merge = createMerger(convert);
  const byMemberships = new Map<string, MinionGroups>();
  const byScopes = new Map<string, MinionGroup>();
  const usesGrainsByName = new Map<string, boolean>();
  const usesGrains = (name: string) => {
    if (!usesGrainsByName.has(name))
      usesGrainsByName.set(
        name,
        names.has(name) && findReachableNames(graphs, 'targets', [name]).has(GRAINS_TARGET),
      );
    return usesGrainsByName.get(name);
  };
  const hasLayers = (scope: string) =>
    sides.some(({ scopes, schemas }) => scopes.has(scope) || schemas.has(scope));

  function getGroup(
    collections: BeforeAfter<readonly string[]>,
    env: string | undefined,
    master?: string,
  ): MinionGroup {
    const [before, after] = mapBeforeAfter(sides, ({ tree, envs }, i) => {
      const minion = { master: '', id: '', collections: collections[i].filter((id) => tree.get(id)) };
      const masterEnvs = master === undefined ? undefined : (envs.get(master) ?? []);
      const requestedEnv = env === undefined ? AUTO_ENV : `${AUTO_ENV},${env}`;
      return resolveScopes(requestedEnv, minion, tree, masterEnvs).scopes.filter(hasLayers);
    });
    const key = JSON.stringify([env, before, after]);
    const group = byScopes.get(key) ?? {
      env,
      scopes: mapBeforeAfter([before, after], (scopeNames, i) =>
        scopeNames.flatMap((scope) => sides[i].scopes.get(scope) ?? []),
      ),
      schemas: mapBeforeAfter([before, after], (scopeNames, i) =>
        Map.groupBy(
          scopeNames.flatMap((scope) => sides[i].schemas.get(scope) ?? []),
          ({ name }) => name,
        ),
      ),
      isTouched: before.join() !== after.join() || after.some((scope) => changed.has(scope)),
    };
    byScopes.set(key, group);
    return group;
  }

  /** Whether a collection's branch adds a layer, before and after. Most add none to the names of a small change. */
  const addsLayers = mapBeforeAfter(sides, ({ tree }) => {
    const cache = new Map<string, boolean>();
    return (id: string) => {
      if (!cache.has(id)) {
        const minion = { master: '', id: '', collections: tree.get(id) ? [id] : [] };
        const { scopes } = resolveScopes(AUTO_ENV, minion, tree);
        cache.set(
          id,
          scopes.some((scope) => scope !== BASE_ENV && hasLayers(scope)),
        );
      }
      return cache.get(id);
    };
  });

  /** @param master undefined for a new minion, which asks only for `auto` */
  function getGroups(memberships: BeforeAfter<readonly string[]>, master?: string): MinionGroups {
    const collections = mapBeforeAfter(memberships, (ids, i) => ids.filter(addsLayers[i]));
    const key = `${master ?? ''} ${collections[0].join()};${collections[1].join()}`;
    let groups = byMemberships.get(key);
    if (groups === undefined) {
      const envs = new Set(sides.flatMap((side) => side.envs.get(master ?? '') ?? []).filter(hasLayers));
      groups = [undefined, ...envs].map((env) => getGroup(collections, env, master));
      byMemberships.set(key, groups);
    }
    return groups;
  }

  function compareNames(
    { env, scopes, schemas }: MinionGroup,
    candidateNames: Iterable<string>,
    grains?: BeforeAfter<ValueObject>,
    includeHidden = false,
  ): OutcomesByName {
    const startMerges = () => mapBeforeAfter(scopes, (side, i) => merge(side, grains?.[i]));
    let merges = startMerges();
    const outcomes = new Map<string, PillarComparison>();
    for (const name of candidateNames) {
      if (!names.has(name)) continue;
      // A minion's own pillars may fix the errors found so far. If a merge has hit the error limit, restart it so that
      // errors in other names are still found.
      if (merges.some((pillarMerge) => pillarMerge.hasHitErrorLimit())) merges = startMerges();
      const hasReferences = graphs.some(({ targets }) => targets.has(name));
      const nameSchemas = mapBeforeAfter(
        schemas,
        (byName) => (includeHidden ? undefined : byName.get(name)) ?? [],
      );
      if (!hasReferences && onlyBroken && nameSchemas[1].length === 0) continue;
      const hasNewSchema = nameSchemas[1].some((schema) => !nameSchemas[0].includes(schema));
      if (!hasReferences && !hasNewSchema && hasSameLayers(merges[0].find(name), merges[1].find(name)))
        continue;
      const outcome = compareName(name, merges, nameSchemas, {
        onlyBroken: onlyBroken || includeHidden,
        evenHidden: includeHidden,
        isExact,
      });
      if (outcome.rows.length + outcome.broken.length + outcome.schemaChecks.length > 0 || outcome.more)
        outcomes.set(name, { env, ...outcome });
    }
    return outcomes;
  }

  function compareShared(group: MinionGroup): NonNullable<MinionGroup['compared']> {
    const groupNames = [...collectNames(group)];
    const shared = group.isTouched ? groupNames.filter((name) => !usesGrains(name)) : [];
    return { outcomes: compareNames(group, shared), grainDependentNames: groupNames.filter(usesGrains) };
  }

  /** Merges a name separately for this minion only if it depends on the minion's own pillars or grains. */
  function compareInGroup(
    group: MinionGroup,
    ownScope: BeforeAfter<ScopePillars> | undefined,
    grains: BeforeAfter<ValueObject> | undefined,
  ): PillarComparison[] {
    group.compared ??= compareShared(group);
    const { outcomes } = group.compared;
    const grainDependentNames =
      grains !== undefined || group.isTouched ? group.compared.grainDependentNames : [];
    if (ownScope === undefined && grainDependentNames.length === 0) return [...outcomes.values()];
    const ownNames = listAffectedNames(ownScope?.flatMap((side) => [...side.values()]) ?? []);
    if (ownNames.includes(EVERY_NAME)) for (const name of collectNames(group)) ownNames.push(name);
    const namesToRemerge = findReachableNames(graphs, 'referrers', ownNames);
    for (const name of grainDependentNames) namesToRemerge.add(name);
    const soloGroup = {
      ...group,
      scopes: mapBeforeAfter(group.scopes, (shared, i) => (ownScope ? [...shared, ownScope[i]] : shared)),
    };
    const shared = [...outcomes].flatMap(([name, outcome]) => (namesToRemerge.has(name) ? [] : outcome));
    return [...shared, ...compareNames(soloGroup, namesToRemerge, grains).values()];
  }

  return {
    getGroups,
    /** Whether `compare` needs the grains of each minion. */
    needsGrains: findReachableNames(graphs, 'targets', names).has(GRAINS_TARGET),
    /**
     * Returns the changes for one minion. For other environments, it lists only the changes that `auto` doesn't have.
     */
    compare(
      groups: MinionGroups,
      ownScope?: BeforeAfter<ScopePillars>,
      grains?: BeforeAfter<ValueObject>,
    ): PillarComparison[] {
      const [auto = [], ...others] = groups.map((group) => compareInGroup(group, ownScope, grains));
      if (others.length === 0) return auto;
      const collectKeys = (outcomes: readonly PillarComparison[]) =>
        new Set(outcomes.flatMap(({ rows, broken }) => [...rows, ...broken].map(({ key }) => key)));
      // A row that `auto` withholds doesn't stand for one that another environment delivers.
      const allKeys = collectKeys(auto);
      const deliveredKeys = collectKeys(auto.filter(({ fails }) => !fails));
      const added = others.flat().map((outcome) => {
        const isNew = ({ key }: { key: string }) => !(outcome.fails ? allKeys : deliveredKeys).has(key);
        return { ...outcome, rows: outcome.rows.filter(isNew), broken: outcome.broken.filter(isNew) };
      });
      return [...auto, ...added];
    },
    /**
     * Finds new cycles and exceeded limits for a hypothetical minion, including in hidden pillars. No minion could ever
     * receive these values.
     */
    findRunaways(collections: readonly string[], env?: string): PillarComparison[] {
      const group = getGroup([collections, collections], env);
      const outcomes = [...compareNames(group, collectNames(group), undefined, true).values()];
      return outcomes.map((outcome) => ({
        ...outcome,
        broken: outcome.broken.filter(({ isRunaway }) => isRunaway),
      }));
    },
  };
}

function compareName(
  name: string,
  merges: BeforeAfter<PillarMerge>,
  schemas: BeforeAfter<readonly SchemaDraft[]>,
  {
    onlyBroken,
    evenHidden: includeHidden,
    isExact,
  }: Record<'onlyBroken' | 'evenHidden' | 'isExact', boolean>,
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
    (schema): SchemaCheck => ({
      schemas: [previousSchemas.find(({ id }) => id === schema.id), schema],
      values: [before.value, after.value],
      hasMarkers: merges.some((merge) => merge.find(name)?.layers.some(({ isSecret }) => isSecret)),
    }),
  );
  const result = { name, fails, broken, schemaChecks };
  // Stored approvals cover a failing name only by its broken references.
  if (onlyBroken || (fails && isExact)) return { ...result, rows: [], more: false };
  if (!fails) return { ...result, ...diffMergedPillar(name, before.value, after.value, isExact) };
  // Show a failing name too, because the minion gets it without another review once the missing grain arrives.
  const { rows, more } = diffMergedPillar(
    name,
    ...mapBeforeAfter(merges, (merge) => merge.resolveWithPlaceholders(name)),
  );
  const paths = new Set(broken.map(({ path }) => path));
  return {
    ...result,
    rows: rows.filter(({ shown }) => shown.after !== null || !paths.has(shown.path)),
    more,
  };
}

function hasSameLayers(before: LayeredKey | undefined, after: LayeredKey | undefined): boolean {
  if (before === undefined || after === undefined) return before === after;
  return (
    before.strategy === after.strategy &&
    before.layers.length === after.layers.length &&
    before.layers.every((layer, i) => layer === after.layers[i])
  );
}

function collectNames({ scopes, schemas }: MinionGroup): Set<string> {
  return new Set([...scopes.flat(), schemas[1]].flatMap((scope) => [...scope.keys()]));
}

export function mapBeforeAfter<T, U>(
  [before, after]: BeforeAfter<T>,
  map: (item: T, side: 0 | 1) => U,
): BeforeAfter<U> {
  return [map(before, 0), map(after, 1)];
}
