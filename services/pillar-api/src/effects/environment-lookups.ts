// A comparison shows a lookup secret as files in `base` get it. This adds the Salt environments that get something else.
import {
  getLookupName,
  isLookupSecret,
  type Lookup,
  parseLookupPillarName,
  toLookupPillarName,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import {
  BASE_ENV,
  type LookupResolution,
  resolveLookup,
  toLayeredPillarKeys,
  unlessInvalid,
} from '@colonnade/merge';
import { type BeforeAfter, mapBeforeAfter } from './before-after.ts';
import type { LayerSource, ScopePillars } from './merging.ts';

/** In a path, this stands for the environments that a master doesn't list. */
const OTHER_ENVS = '*';

/** `name` is that of the environment's own value, whether or not there is one. */
type EnvironmentLookup = { name: string; sources: BeforeAfter<LayerSource> };

/** `resolveLookup` indexes each array once. */
const recordsByScope = new WeakMap<ScopePillars, readonly PillarRecord[]>();

/** Like `resolveLookup`, but a secret that can't be read counts as missing. */
export function resolveLookupInScopes(
  lookup: Lookup,
  scopes: readonly ScopePillars[],
  masterEnvs: readonly string[],
): LookupResolution {
  const records = scopes.map((scope) => recordsByScope.getOrInsertComputed(scope, () => [...scope.values()]));
  return unlessInvalid(() => resolveLookup(lookup, records, masterEnvs)) ?? { kind: 'unknown_secret' };
}

/** Whether only the lookups of one environment can get this name. */
export function isEnvironmentValue(name: string, scopes: BeforeAfter<readonly ScopePillars[]>): boolean {
  return parseLookupPillarName(name)?.env !== undefined && isOnlyLookedUp(name, scopes);
}

/** Whether the name is in nobody's pillar, before or after the change. */
export function isOnlyLookedUp(name: string, scopes: BeforeAfter<readonly ScopePillars[]>): boolean {
  const records = scopes.flat().flatMap((scope) => scope.get(name) ?? []);
  return unlessInvalid(() => records.every(isLookupSecret)) ?? false;
}

/** Lists the environments whose lookup of a secret differs from that of `base`, before or after the change. */
export function listEnvironmentLookups(
  sharedName: string,
  scopes: BeforeAfter<readonly ScopePillars[]>,
  masterEnvs: BeforeAfter<readonly string[]>,
): EnvironmentLookup[] {
  const name = getLookupName(sharedName);
  if (name === undefined) return [];
  const resolve = (env: string | undefined) =>
    mapBeforeAfter(scopes, (side, i) => resolveLookupInScopes({ name, env }, side, masterEnvs[i]));
  const others = resolve(undefined);
  if (others.every(({ kind }) => kind !== 'unknown_env')) return [];
  const base = resolve(BASE_ENV);
  const differing = [...new Set(masterEnvs.flat())]
    .map((env) => ({ env, resolutions: resolve(env) }))
    .filter(({ resolutions: [before, after] }) => !isSame(before, base[0]) || !isSame(after, base[1]));
  // The name gains its first value for an environment, or loses its last.
  if (others.some(({ kind }) => kind === 'found')) differing.push({ env: OTHER_ENVS, resolutions: others });
  return differing.map(({ env, resolutions }) => {
    const alias = toLookupPillarName({ name, env });
    const sources = mapBeforeAfter(resolutions, (resolution): LayerSource => {
      const keys = resolution.kind === 'found' ? toLayeredPillarKeys(resolution.merged) : [];
      return (wanted) => keys.find((key) => key.name === (wanted === alias ? sharedName : wanted));
    });
    return { name: alias, sources };
  });
}

function isSame(a: LookupResolution, b: LookupResolution): boolean {
  const [left, right] = mapBeforeAfter([a, b], (resolution) =>
    resolution.kind === 'found'
      ? [...resolution.merged.values()].flatMap(({ winner, overrode }) => [winner, ...overrode])
      : [],
  );
  return left.length === right.length && left.every((record, i) => record === right[i]);
}
