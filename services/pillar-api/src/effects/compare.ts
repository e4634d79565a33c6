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
type ByName = ReadonlyMap<string, Outcome>;

/** Minions whose scopes hold the same layers, in one environment. */
type Group = {
  env: string | undefined;
  scopes: Both<readonly Scope[]>;
  /** Keyed by pillar name. */
  schemas: Both<ReadonlyMap<string, readonly SchemaDraft[]>>;
  isTouched: boolean;
  /** The outcomes that its minions share, and the names in its scopes that depend on each minion's grains instead. */
  compared?: { outcomes: ByName; ofGrains: readonly string[] };
};
/** The groups that one minion belongs to, starting with the group for `auto`. */
export type Groups = readonly Group[];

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
  const byScopes = new Map<string, Group>();
  const byGrains = new Map<string, boolean>();
  const usesGrains = (name: string) => {
    if (!byGrains.has(name))
      byGrains.set(name, names.has(name) && follow(graphs, 'targets', [name]).has(GRAINS));
    return byGrains.get(name);
  };
  const hasLayers = (scope: string) =>
    sides.some(({ scopes, schemas }) => scopes.has(scope) || schemas.has(scope));

  function groupOf(collections: Both<readonly string[]>, env: string | undefined, master?: string): Group {
    const [before, after] = both(sides, ({ tree, envs }, i) => {
      const minion = { master: '', id: '', collections: collections[i].filter((id) => tree.get(id)) };
      const listed = master === undefined ? undefined : (envs.get(master) ?? []);
      const asked = env === undefined ? AUTO_ENV : `${AUTO_ENV},${env}`;
      return resolveScopes(asked, minion, tree, listed).scopes.filter(hasLayers);
    });
    const key = JSON.stringify([env, before, after]);
    const group = byScopes.get(key) ?? {
      env,
      scopes: both([before, after], (all, i) => all.flatMap((scope) => sides[i].scopes.get(scope) ?? [])),
      schemas: both([before, after], (all, i) =>
        Map.groupBy(
          all.flatMap((scope) => sides[i].schemas.get(scope) ?? []),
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
    const known = new Map<string, boolean>();
    return (id: string) => {
      if (!known.has(id)) {
        const minion = { master: '', id: '', collections: tree.get(id) ? [id] : [] };
        const { scopes } = resolveScopes(AUTO_ENV, minion, tree);
        known.set(
          id,
          scopes.some((scope) => scope !== BASE_ENV && hasLayers(scope)),
        );
      }
      return known.get(id);
    };
  });

  /** @param master undefined for a new minion, which asks only for `auto` */
  function groupsOf(memberships: Both<readonly string[]>, master?: string): Groups {
    const collections = both(memberships, (ids, i) => ids.filter(addsLayers[i]));
    const key = `${master ?? ''} ${collections[0].join()};${collections[1].join()}`;
    let groups = byMemberships.get(key);
    if (groups === undefined) {
      const envs = new Set(sides.flatMap((side) => side.envs.get(master ?? '') ?? []).filter(hasLayers));
      groups = [undefined, ...envs].map((env) => groupOf(collections, env, master));
      byMemberships.set(key, groups);
    }
    return groups;
  }

  function compareNames(
    { env, scopes, schemas }: Group,
    some: Iterable<string>,
    grains?: Both<ValueObject>,
    evenHidden = false,
  ): ByName {
    const start = () => both(scopes, (side, i) => merge(side, grains?.[i]));
    let mergings = start();
    const outcomes = new Map<string, Outcome>();
    for (const name of some) {
      if (!names.has(name)) continue;
      // A minion's own pillars may fix the errors found so far. If a merge has hit the error limit, restart it so that
      // errors in other names are still found.
      if (mergings.some((one) => one.hasGivenUp())) mergings = start();
      const refers = graphs.some(({ targets }) => targets.has(name));
      const held = both(schemas, (byName) => (evenHidden ? undefined : byName.get(name)) ?? []);
      if (!refers && onlyBroken && held[1].length === 0) continue;
      const hasNewSchema = held[1].some((schema) => !held[0].includes(schema));
      if (!refers && !hasNewSchema && isSame(mergings[0].find(name), mergings[1].find(name))) continue;
      const outcome = compareName(name, mergings, held, {
        onlyBroken: onlyBroken || evenHidden,
        evenHidden,
        isExact,
      });
      if (outcome.rows.length + outcome.broken.length + outcome.trials.length > 0 || outcome.more)
        outcomes.set(name, { env, ...outcome });
    }
    return outcomes;
  }

  function compareShared(group: Group): NonNullable<Group['compared']> {
    const all = [...namesIn(group)];
    const shared = group.isTouched ? all.filter((name) => !usesGrains(name)) : [];
    return { outcomes: compareNames(group, shared), ofGrains: all.filter(usesGrains) };
  }

  /** Merges a name separately for this minion only if it depends on the minion's own pillars or grains. */
  function compareInGroup(
    group: Group,
    own: Both<Scope> | undefined,
    grains: Both<ValueObject> | undefined,
  ): Outcome[] {
    group.compared ??= compareShared(group);
    const { outcomes } = group.compared;
    const ofGrains = grains !== undefined || group.isTouched ? group.compared.ofGrains : [];
    if (own === undefined && ofGrains.length === 0) return [...outcomes.values()];
    const ownNames = namesOf(own?.flatMap((side) => [...side.values()]) ?? []);
    if (ownNames.includes(EVERY_NAME)) for (const name of namesIn(group)) ownNames.push(name);
    const again = follow(graphs, 'referrers', ownNames);
    for (const name of ofGrains) again.add(name);
    const alone = {
      ...group,
      scopes: both(group.scopes, (shared, i) => (own ? [...shared, own[i]] : shared)),
    };
    const shared = [...outcomes].flatMap(([name, outcome]) => (again.has(name) ? [] : outcome));
    return [...shared, ...compareNames(alone, again, grains).values()];
  }

  return {
    groupsOf,
    /** Whether `compare` needs the grains of each minion. */
    needsGrains: follow(graphs, 'targets', names).has(GRAINS),
    /**
     * Returns the changes for one minion. For other environments, it lists only the changes that `auto` doesn't have.
     */
    compare(groups: Groups, own?: Both<Scope>, grains?: Both<ValueObject>): Outcome[] {
      const [auto = [], ...others] = groups.map((group) => compareInGroup(group, own, grains));
      if (others.length === 0) return auto;
      const keysOf = (some: readonly Outcome[]) =>
        new Set(some.flatMap(({ rows, broken }) => [...rows, ...broken].map(({ key }) => key)));
      // A row that `auto` withholds doesn't stand for one that another environment delivers.
      const [all, delivered] = [keysOf(auto), keysOf(auto.filter(({ fails }) => !fails))];
      const added = others.flat().map((one) => {
        const isNew = ({ key }: { key: string }) => !(one.fails ? all : delivered).has(key);
        return { ...one, rows: one.rows.filter(isNew), broken: one.broken.filter(isNew) };
      });
      return [...auto, ...added];
    },
    /**
     * Finds new cycles and exceeded limits for a hypothetical minion, including in hidden pillars. No minion could ever
     * receive these values.
     */
    findRunaways(collections: readonly string[], env?: string): Outcome[] {
      const group = groupOf([collections, collections], env);
      const outcomes = [...compareNames(group, namesIn(group), undefined, true).values()];
      return outcomes.map((one) => ({ ...one, broken: one.broken.filter(({ isRunaway }) => isRunaway) }));
    },
  };
}

function compareName(
  name: string,
  mergings: Both<Merging>,
  schemas: Both<readonly SchemaDraft[]>,
  { onlyBroken, evenHidden, isExact }: Record<'onlyBroken' | 'evenHidden' | 'isExact', boolean>,
): Omit<Outcome, 'env'> {
  const [before, after] = both(mergings, (merging) => merging.resolve(name, evenHidden));
  const known = new Set(before.faults.map(({ path }) => showPath(path, name)));
  // If the earlier merge hit the error limit, we can't tell which errors are new, and it already fails anyway.
  const broken = (mergings[0].hasGivenUp() ? [] : after.faults).flatMap((fault) => {
    const path = showPath(fault.path, name);
    const { reason } = fault;
    return known.has(path) ? [] : { key: `${path}\0${reason}`, path, reason, isRunaway: isRunaway(fault) };
  });
  const fails = after.faults.length > 0 || mergings[1].hasGivenUp();
  // A value with a broken reference was never delivered or validated, so all of its schema violations count as new.
  const former = before.faults.length > 0 ? [] : schemas[0];
  const trials = (fails ? [] : schemas[1]).map(
    (schema): Trial => ({
      schemas: [former.find(({ id }) => id === schema.id), schema],
      values: [before.value, after.value],
      hasMarkers: mergings.some((one) => one.find(name)?.layers.some(({ isSecret }) => isSecret)),
    }),
  );
  const found = { name, fails, broken, trials };
  // Stored approvals cover a failing name only by its broken references.
  if (onlyBroken || (fails && isExact)) return { ...found, rows: [], more: false };
  if (!fails) return { ...found, ...diffName(name, before.value, after.value, isExact) };
  // Show a failing name too, because the minion gets it without another review once the missing grain arrives.
  const { rows, more } = diffName(name, ...both(mergings, (one) => one.suppose(name)));
  const paths = new Set(broken.map(({ path }) => path));
  return { ...found, rows: rows.filter(({ shown }) => shown.after !== null || !paths.has(shown.path)), more };
}

function isSame(before: LayeredKey | undefined, after: LayeredKey | undefined): boolean {
  if (before === undefined || after === undefined) return before === after;
  return (
    before.strategy === after.strategy &&
    before.layers.length === after.layers.length &&
    before.layers.every((layer, i) => layer === after.layers[i])
  );
}

function namesIn({ scopes, schemas }: Group): Set<string> {
  return new Set([...scopes.flat(), schemas[1]].flatMap((scope) => [...scope.keys()]));
}

export function both<T, U>([before, after]: Both<T>, map: (one: T, side: 0 | 1) => U): Both<U> {
  return [map(before, 0), map(after, 1)];
}
