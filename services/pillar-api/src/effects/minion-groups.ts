import { isServiceMember } from '@colonnade/contracts';
import type { SchemaDraft } from '@colonnade/estate-store';
import { AUTO_ENV, BASE_ENV, type CollectionTree, resolveScopes } from '@colonnade/merge';
import { type BeforeAfter, mapBeforeAfter } from './before-after.ts';
import type { ScopePillars } from './merging.ts';

/**
 * The state that all minions share, either before or after a change. `scopes` contains only the names that the
 * comparison needs, and a scope may be added to it until the first minion with that scope is compared.
 */
export type ComparisonSide = {
  tree: CollectionTree;
  envs: ReadonlyMap<string, readonly string[]>;
  getMaster(storedMaster: string): string;
  scopes: ReadonlyMap<string, ScopePillars>;
  schemas: ReadonlyMap<string, readonly SchemaDraft[]>;
};

/** Minions whose scopes hold the same layers, in one environment. */
export type MinionGroup = {
  env: string | undefined;
  scopes: BeforeAfter<readonly ScopePillars[]>;
  /** The environments that the minions' master lists. A minion that has no master yet gets those of all masters. */
  masterEnvs: BeforeAfter<readonly string[]>;
  /** Keyed by pillar name. */
  schemas: BeforeAfter<ReadonlyMap<string, readonly SchemaDraft[]>>;
  isTouched: boolean;
  /** Services look nothing up. */
  isForServices: boolean;
};
/** The groups that one minion belongs to, starting with the group for `auto`. */
export type MinionGroups = readonly MinionGroup[];

/**
 * Sorts minions into groups. Equal groups are the same object, so that each is compared only once.
 * @param changed the scopes whose pillars or schemas change
 */
export function createMinionGrouper(sides: BeforeAfter<ComparisonSide>, changed: ReadonlySet<string>) {
  const byMemberships = new Map<string, MinionGroups>();
  const byScopes = new Map<string, MinionGroup>();
  const hasLayers = (scope: string) =>
    sides.some(({ scopes, schemas }) => scopes.has(scope) || schemas.has(scope));
  const addsLayers = mapBeforeAfter(sides, ({ tree }) => createCollectionFilter(tree, hasLayers));

  function getGroup(
    collections: BeforeAfter<readonly string[]>,
    env: string | undefined,
    master?: string,
  ): MinionGroup {
    const [before, after] = mapBeforeAfter(sides, ({ tree, envs, getMaster }, i) => {
      const minion = {
        master: getMaster(master ?? ''),
        id: '',
        collections: collections[i].filter((id) => tree.get(id)),
      };
      const masterEnvs = master === undefined ? undefined : (envs.get(master) ?? []);
      const requestedEnv = env === undefined ? AUTO_ENV : `${AUTO_ENV},${env}`;
      return resolveScopes(requestedEnv, minion, tree, masterEnvs).scopes.filter(hasLayers);
    });
    const listedEnvs = mapBeforeAfter(
      sides,
      ({ envs, getMaster }) => envs.get(getMaster(master ?? '')) ?? [...new Set([...envs.values()].flat())],
    );
    const isForServices = isServiceMember({ master });
    const key = JSON.stringify([env, before, after, listedEnvs, isForServices]);
    const group = byScopes.get(key) ?? {
      ...buildGroup(sides, changed, env, [before, after], listedEnvs),
      isForServices,
    };
    byScopes.set(key, group);
    return group;
  }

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

  return { getGroup, getGroups };
}

function buildGroup(
  sides: BeforeAfter<ComparisonSide>,
  changed: ReadonlySet<string>,
  env: string | undefined,
  scopeNames: BeforeAfter<readonly string[]>,
  masterEnvs: MinionGroup['masterEnvs'],
): Omit<MinionGroup, 'isForServices'> {
  const scopes = mapBeforeAfter(sides, (side, i) =>
    scopeNames[i].flatMap((scope) => side.scopes.get(scope) ?? []),
  );
  const schemas = mapBeforeAfter(sides, (side, i) => {
    const drafts = scopeNames[i].flatMap((scope) => side.schemas.get(scope) ?? []);
    return Map.groupBy(drafts, ({ name }) => name);
  });
  const [before, after] = scopeNames;
  const isTouched =
    before.join() !== after.join() ||
    masterEnvs[0].join() !== masterEnvs[1].join() ||
    after.some((scope) => changed.has(scope));
  return { env, scopes, masterEnvs, schemas, isTouched };
}

/** Tests whether a collection's branch adds a layer. Most add none to the names of a small change. */
export function createCollectionFilter(tree: CollectionTree, hasLayers: (scope: string) => boolean) {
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
}

export function collectGroupPillarNames({ scopes, schemas }: MinionGroup): Set<string> {
  return new Set([...scopes.flat(), schemas[1]].flatMap((scope) => [...scope.keys()]));
}
