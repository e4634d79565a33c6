// Decides which value a lookup gets. The merger and every report use this, so that they agree.
import {
  isLookupSecret,
  LOOKUP_PILLAR_PREFIX,
  type Lookup,
  MERGE_OPTIONS_PILLAR,
  parseLookupPillarName,
  toLookupPillarName,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/contracts/records';
import { getDeliveryWay, listReferencedNames } from './delivery.ts';
import { type LayeredPillarKey, toLayeredPillarKeys } from './layers.ts';
import type { MergedKey, MergedRecords } from './merge-scopes.ts';
import { indexByName, memoize, type Scope } from './scope-index.ts';
import { BASE_ENV } from './scopes.ts';

export type LookupResolution =
  | {
      kind: 'found';
      winner: PillarRecord;
      /** The records that contribute to the value, most general first. */
      layers: readonly PillarRecord[];
      /**
       * The secret, all that it draws on, and the merge options. An environment's value is under the name of the shared
       * value that it replaces.
       */
      merged: MergedRecords;
    }
  | { kind: 'unknown_secret' }
  /** `name` has values for environments. It is the secret that was asked for, or one that it refers to. */
  | { kind: 'unknown_env'; name: string };

/**
 * In each scope, the environment's value replaces the shared one, and scopes then override each other as usual.
 * References to other lookup secrets follow the same environment.
 * @param scopes the minion's, in the order of a merge
 * @param masterEnvs a name with values for environments is served only to these and to `base`
 * @param isUnmigrated if true, `;env=` is part of a name, because the migration has yet to check that none contains it
 * @throws ColonnadeError `value_invalid` if the merge options or an outline that the secret needs are malformed
 */
export function resolveLookup(
  { name, env }: Lookup,
  scopes: readonly Scope[],
  masterEnvs: readonly string[],
  isUnmigrated = false,
): LookupResolution {
  const pillarName = LOOKUP_PILLAR_PREFIX + name;
  if (!isUnmigrated && parseLookupPillarName(pillarName)?.name !== name) return { kind: 'unknown_secret' };
  const isKnownEnv = env !== undefined && (env === BASE_ENV || masterEnvs.includes(env));
  const indexes = scopes
    .map(indexScope)
    .map((index): ScopeIndex => (isUnmigrated ? { ...index, envValues: new Map() } : index));
  const merged = new Map<string, MergedKey>();
  const options = mergeName(MERGE_OPTIONS_PILLAR, indexes, undefined);
  if (options !== undefined) merged.set(MERGE_OPTIONS_PILLAR, options);
  const shared = [...merged];
  const keys: LayeredPillarKey[] = [];
  const needed = new Set([pillarName]);
  // The loop also visits the names that it adds.
  for (const neededName of needed) {
    if (!isKnownEnv && indexes.some(({ envValues }) => envValues.get(neededName)?.some(isLookupSecret)))
      return { kind: 'unknown_env', name: neededName.slice(LOOKUP_PILLAR_PREFIX.length) };
    const key = mergeName(neededName, indexes, env);
    if (key === undefined) continue;
    merged.set(neededName, key);
    for (const layered of toLayeredPillarKeys(new Map([...shared, [neededName, key]]))) {
      keys.push(layered);
      for (const referenced of layered.layers.flatMap(listReferencedNames)) needed.add(referenced);
    }
  }
  const [secret] = keys;
  const winner = merged.get(pillarName)?.winner;
  if (secret === undefined || winner === undefined || getDeliveryWay(secret) !== 'lookup')
    return { kind: 'unknown_secret' };
  return { kind: 'found', winner, layers: secret.layers, merged };
}

function mergeName(
  pillarName: string,
  indexes: readonly ScopeIndex[],
  env: string | undefined,
): MergedKey | undefined {
  const ownName = toLookupPillarName({ name: pillarName.slice(LOOKUP_PILLAR_PREFIX.length), env });
  const [winner, ...overrode] = indexes.toReversed().flatMap(({ byName, envValues }) => {
    const own = envValues
      .get(pillarName)
      ?.find((record) => record.name === ownName && isLookupSecret(record));
    return own ?? byName.get(pillarName)?.toReversed() ?? [];
  });
  return winner && { winner, overrode };
}

type ScopeIndex = {
  byName: ReadonlyMap<string, readonly PillarRecord[]>;
  /** The values for environments, by the name of their shared value's pillar. */
  envValues: ReadonlyMap<string | undefined, readonly PillarRecord[]>;
};

const indexScope = memoize(
  (scope: Scope): ScopeIndex => ({
    byName: indexByName(scope),
    envValues: Map.groupBy(scope, ({ name }) => {
      const lookup = parseLookupPillarName(name);
      return lookup?.env === undefined ? undefined : LOOKUP_PILLAR_PREFIX + lookup.name;
    }),
  }),
);
