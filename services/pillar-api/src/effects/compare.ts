import type { SchemaDraft } from '@colonnade/estate-store';
import {
  AUTO_ENV,
  BASE_ENV,
  type CollectionTree,
  isRunaway,
  type LayeredKey,
  type Resolution,
  resolveScopes,
} from '@colonnade/merge';
import type { ValueObject } from '@colonnade/value';
import { showPath } from '@colonnade/value/outline';
import { follow, GRAINS, type Graph } from './graph.ts';
import { type Convert, createMerger, type Merging, type Scope } from './merging.ts';
import { EVERY_NAME, namesOf } from './mutated.ts';
import { diffName, type Row } from './rows.ts';

// Compares the pillars that minions receive before and after a change, without reading the store.

export type Both<T> = readonly [before: T, after: T];

/**
 * The state that all minions share, either before or after a change. `scopes` contains only the names that the
 * comparison needs, and a scope may be added to it until the first minion with that scope is compared.
 */
export type Side = {
  tree: CollectionTree;
  envs: ReadonlyMap<string, readonly string[]>;
  scopes: ReadonlyMap<string, Scope>;
  schemas: ReadonlyMap<string, readonly SchemaDraft[]>;
};

export type Question = {
  sides: Both<Side>;
  /** The names to compare. */
  names: ReadonlySet<string>;
  graphs: readonly Graph[];
  /** The scopes whose pillars or schemas change. */
  changed: ReadonlySet<string>;
  /** Skips comparing values. */
  onlyBroken: boolean;
  /** Replaces each layer before it is merged. */
  convert?: Convert | undefined;
  /** Produces rows that are unmasked and uncut, for hashing rather than display. */
  isExact?: boolean;
};

/** A merged value that must fit a schema. Minions with the same layers share the object. */
export type Trial = {
  /** `before` is undefined if the schema did not apply to these minions, or if their value had a broken reference. */
  schemas: readonly [before: SchemaDraft | undefined, after: SchemaDraft];
  /** A side is undefined if the minions do not receive this name. */
  values: Both<Resolution | undefined>;
  hasMarkers: boolean;
};

export type Broken = { key: string; path: string; reason: string; isRunaway: boolean };
/** The changes to one name, for minions that ask for `auto`, or for `auto` plus `env`. */
export type Outcome = {
  name: string;
  env: string | undefined;
  /** Whether a reference is broken after the change. The rows then show placeholders for what is missing. */
  fails: boolean;
  rows: readonly Row[];
  broken: readonly Broken[];
  trials: readonly Trial[];
  more: boolean;
};
type OutcomesByName = ReadonlyMap<string, Outcome>;

/** Minions whose scopes hold the same layers, in one environment. */
type MinionGroup = {
  env: string | undefined;
  scopes: Both<readonly Scope[]>;
  /** Keyed by pillar name. */
  schemas: Both<ReadonlyMap<string, readonly SchemaDraft[]>>;
  isTouched: boolean;
  /** The outcomes that its minions share, and the names in its scopes that depend on each minion's grains instead. */
  compared?: { outcomes: OutcomesByName; ofGrains: readonly string[] };
};
/** The groups that one minion belongs to, starting with the group for `auto`. */
export type Groups = readonly MinionGroup[];

export function createComparer({
  sides,
  names,
  graphs,
  changed,
  onlyBroken,
  convert,
  isExact = false,
}: Question) {
  const merge = createMerger(convert);
  const byMemberships = new Map<string, Groups>();
  const byScopes = new Map<string, MinionGroup>();
  const usesGrainsByName = new Map<string, boolean>();
  const usesGrains = (name: string) => {
    if (!usesGrainsByName.has(name))
      usesGrainsByName.set(name, names.has(name) && follow(graphs, 'targets', [name]).has(GRAINS));
    return usesGrainsByName.get(name);
  };
  const hasLayers = (scope: string) =>
    sides.some(({ scopes, schemas }) => scopes.has(scope) || schemas.has(scope));

  function getGroup(
    collections: Both<readonly string[]>,
    env: string | undefined,
    master?: string,
  ): MinionGroup {
    const [before, after] = both(sides, ({ tree, envs }, i) => {
      const minion = { master: '', id: '', collections: collections[i].filter((id) => tree.get(id)) };
      const masterEnvs = master === undefined ? undefined : (envs.get(master) ?? []);
      const requestedEnv = env === undefined ? AUTO_ENV : `${AUTO_ENV},${env}`;
      return resolveScopes(requestedEnv, minion, tree, masterEnvs).scopes.filter(hasLayers);
    });
    const key = JSON.stringify([env, before, after]);
    const group = byScopes.get(key) ?? {
      env,
      scopes: both([before, after], (scopeNames, i) =>
        scopeNames.flatMap((scope) => sides[i].scopes.get(scope) ?? []),
      ),
      schemas: both([before, after], (scopeNames, i) =>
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
  const addsLayers = both(sides, ({ tree }) => {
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
  function getGroups(memberships: Both<readonly string[]>, master?: string): Groups {
    const collections = both(memberships, (ids, i) => ids.filter(addsLayers[i]));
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
    grains?: Both<ValueObject>,
    includeHidden = false,
  ): OutcomesByName {
    const startMerges = () => both(scopes, (side, i) => merge(side, grains?.[i]));
    let merges = startMerges();
    const outcomes = new Map<string, Outcome>();
    for (const name of candidateNames) {
      if (!names.has(name)) continue;
      // A minion's own pillars may fix the errors found so far. If a merge has hit the error limit, restart it so that
      // errors in other names are still found.
      if (merges.some((pillarMerge) => pillarMerge.hasGivenUp())) merges = startMerges();
      const hasReferences = graphs.some(({ targets }) => targets.has(name));
      const nameSchemas = both(schemas, (byName) => (includeHidden ? undefined : byName.get(name)) ?? []);
      if (!hasReferences && onlyBroken && nameSchemas[1].length === 0) continue;
      const hasNewSchema = nameSchemas[1].some((schema) => !nameSchemas[0].includes(schema));
      if (!hasReferences && !hasNewSchema && hasSameLayers(merges[0].find(name), merges[1].find(name)))
        continue;
      const outcome = compareName(name, merges, nameSchemas, {
        onlyBroken: onlyBroken || includeHidden,
        evenHidden: includeHidden,
        isExact,
      });
      if (outcome.rows.length + outcome.broken.length + outcome.trials.length > 0 || outcome.more)
        outcomes.set(name, { env, ...outcome });
    }
    return outcomes;
  }

  function compareShared(group: MinionGroup): NonNullable<MinionGroup['compared']> {
    const groupNames = [...collectNames(group)];
    const shared = group.isTouched ? groupNames.filter((name) => !usesGrains(name)) : [];
    return { outcomes: compareNames(group, shared), ofGrains: groupNames.filter(usesGrains) };
  }

  /** Merges a name separately for this minion only if it depends on the minion's own pillars or grains. */
  function compareInGroup(
    group: MinionGroup,
    ownScope: Both<Scope> | undefined,
    grains: Both<ValueObject> | undefined,
  ): Outcome[] {
    group.compared ??= compareShared(group);
    const { outcomes } = group.compared;
    const grainDependentNames = grains !== undefined || group.isTouched ? group.compared.ofGrains : [];
    if (ownScope === undefined && grainDependentNames.length === 0) return [...outcomes.values()];
    const ownNames = namesOf(ownScope?.flatMap((side) => [...side.values()]) ?? []);
    if (ownNames.includes(EVERY_NAME)) for (const name of collectNames(group)) ownNames.push(name);
    const namesToRemerge = follow(graphs, 'referrers', ownNames);
    for (const name of grainDependentNames) namesToRemerge.add(name);
    const soloGroup = {
      ...group,
      scopes: both(group.scopes, (shared, i) => (ownScope ? [...shared, ownScope[i]] : shared)),
    };
    const shared = [...outcomes].flatMap(([name, outcome]) => (namesToRemerge.has(name) ? [] : outcome));
    return [...shared, ...compareNames(soloGroup, namesToRemerge, grains).values()];
  }

  return {
    groupsOf: getGroups,
    /** Whether `compare` needs the grains of each minion. */
    needsGrains: follow(graphs, 'targets', names).has(GRAINS),
    /**
     * Returns the changes for one minion. For other environments, it lists only the changes that `auto` doesn't have.
     */
    compare(groups: Groups, ownScope?: Both<Scope>, grains?: Both<ValueObject>): Outcome[] {
      const [auto = [], ...others] = groups.map((group) => compareInGroup(group, ownScope, grains));
      if (others.length === 0) return auto;
      const collectKeys = (outcomes: readonly Outcome[]) =>
        new Set(outcomes.flatMap(({ rows, broken }) => [...rows, ...broken].map(({ key }) => key)));
      // A row that `auto` withholds doesn't stand for one that another environment delivers.
      const [allKeys, deliveredKeys] = [collectKeys(auto), collectKeys(auto.filter(({ fails }) => !fails))];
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
    findRunaways(collections: readonly string[], env?: string): Outcome[] {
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
  merges: Both<Merging>,
  schemas: Both<readonly SchemaDraft[]>,
  {
    onlyBroken,
    evenHidden: includeHidden,
    isExact,
  }: Record<'onlyBroken' | 'evenHidden' | 'isExact', boolean>,
): Omit<Outcome, 'env'> {
  const [before, after] = both(merges, (merge) => merge.resolve(name, includeHidden));
  const alreadyBroken = new Set(before.faults.map(({ path }) => showPath(path, name)));
  // If the earlier merge hit the error limit, we can't tell which errors are new, and it already fails anyway.
  const broken = (merges[0].hasGivenUp() ? [] : after.faults).flatMap((problem) => {
    const path = showPath(problem.path, name);
    const { reason } = problem;
    return alreadyBroken.has(path)
      ? []
      : { key: `${path}\0${reason}`, path, reason, isRunaway: isRunaway(problem) };
  });
  const fails = after.faults.length > 0 || merges[1].hasGivenUp();
  // A value with a broken reference was never delivered or validated, so all of its schema violations count as new.
  const previousSchemas = before.faults.length > 0 ? [] : schemas[0];
  const schemaChecks = (fails ? [] : schemas[1]).map(
    (schema): Trial => ({
      schemas: [previousSchemas.find(({ id }) => id === schema.id), schema],
      values: [before.value, after.value],
      hasMarkers: merges.some((merge) => merge.find(name)?.layers.some(({ isSecret }) => isSecret)),
    }),
  );
  const result = { name, fails, broken, trials: schemaChecks };
  // Stored approvals cover a failing name only by its broken references.
  if (onlyBroken || (fails && isExact)) return { ...result, rows: [], more: false };
  if (!fails) return { ...result, ...diffName(name, before.value, after.value, isExact) };
  // Show a failing name too, because the minion gets it without another review once the missing grain arrives.
  const { rows, more } = diffName(name, ...both(merges, (merge) => merge.suppose(name)));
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

export function both<T, U>([before, after]: Both<T>, map: (item: T, side: 0 | 1) => U): Both<U> {
  return [map(before, 0), map(after, 1)];
}
