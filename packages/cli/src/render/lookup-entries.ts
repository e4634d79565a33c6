// Decides what the index of the standalone module must say, so that it answers a minion's lookups as the server does.
import {
  getLookupName,
  LOOKUP_ENV_SEPARATOR,
  LOOKUP_PILLAR_PREFIX,
  type Lookup,
  parseLookupPillarName,
  readOutline,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import {
  BASE_ENV,
  isHiddenKey,
  type LayeredPillarKey,
  resolveLookup,
  toLayeredPillarKeys,
} from '@colonnade/merge';
import { getRecipe, listMarkers } from '@colonnade/value/outline';

export type LookupEntry = {
  name: string;
  /** `NAME` or `NAME;env=ENV`. */
  key: string;
  /** Set if the value is the same for everyone in this scope. */
  sharedScope?: string | undefined;
  /** The secret, followed by what it refers to. Empty if the lookup fails. */
  sources: readonly LayeredPillarKey[];
};

/**
 * @param keys the merge of `scopes`
 * @throws ColonnadeError `value_invalid`
 */
export function listLookupEntries(
  keys: readonly LayeredPillarKey[],
  scopes: readonly (readonly PillarRecord[])[],
  masterEnvs: readonly string[],
): LookupEntry[] {
  const lookupKeys = keys.filter(({ name }) => getLookupName(name) !== undefined);
  const usedEnvs = new Set(lookupKeys.map(({ name }) => parseLookupPillarName(name)?.env));
  const envs = masterEnvs.filter((env) => usedEnvs.has(env));
  const resolve = (lookup: Lookup) => resolveLookup(lookup, scopes, masterEnvs);
  const listSources = (lookup: Lookup) => {
    const resolution = resolve(lookup);
    return resolution.kind === 'found' ? toLayeredPillarKeys(resolution.merged) : [];
  };

  return [...Map.groupBy(lookupKeys, ({ name }) => getLookupName(name) ?? '')].flatMap(([name, values]) => {
    const shared = values.find((key) => key.name === LOOKUP_PILLAR_PREFIX + name);
    const sharedScope = shared && findSharedScope(shared);
    // Most secrets are one plain value, which no environment can change.
    if (shared !== undefined && sharedScope !== undefined && values.length === 1)
      return { name, key: name, sharedScope, sources: isHiddenKey(shared) ? [shared] : [] };
    const dependsOnEnv = resolve({ name }).kind === 'unknown_env';
    const ownValues = (dependsOnEnv ? envs : [])
      .map((env) => ({ key: name + LOOKUP_ENV_SEPARATOR + env, sources: listSources({ name, env }) }))
      .filter(({ sources }) => sources.some(hasEnvLayer));
    const entries = [
      ...(shared === undefined ? [] : [{ key: name, sources: listSources({ name, env: BASE_ENV }) }]),
      ...ownValues,
      // Any key with the separator keeps the name from unknown environments.
      ...(dependsOnEnv && ownValues.length === 0 ? [{ key: name + LOOKUP_ENV_SEPARATOR, sources: [] }] : []),
    ].map((entry) => ({ name, ...entry }));
    const placed = entries.map((entry) => ({
      ...entry,
      sharedScope: entry.sources[0] && findSharedScope(entry.sources[0]),
    }));
    // An entry in the minion's own scope would hide those of the name's other environments.
    return placed.every((entry) => entry.sharedScope !== undefined) ? placed : entries;
  });
}

function hasEnvLayer({ name, layers }: LayeredPillarKey): boolean {
  return layers.some((layer) => layer.name !== name);
}

function findSharedScope({ layers }: LayeredPillarKey): string | undefined {
  const [layer] = layers;
  if (layer === undefined || layers.length > 1 || hasPerMinionRecipe(layer)) return undefined;
  const markers = listMarkers(readOutline(layer.value)?.value ?? null);
  return markers.every(({ tag }) => tag === '!sealed' || tag === '!generate') ? layer.pillarenv : undefined;
}

export function hasPerMinionRecipe({ value }: PillarRecord): boolean {
  return listMarkers(readOutline(value)?.value ?? null).some(
    ({ tag, marker }) => tag === '!generate' && getRecipe(marker).per === 'minion',
  );
}
