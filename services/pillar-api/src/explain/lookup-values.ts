// A merge lists each stored value of a lookup secret under its own name. An explanation lists what a lookup gets.
import {
  type ExplainResponse,
  getLookupName,
  joinOutline,
  parseLookupPillarName,
  SECRET_MASK,
  toLookupPillarName,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { BASE_ENV, resolveLookup } from '@colonnade/merge';
import { createRecordReader } from './outlines.ts';
import type { ResolvedPreviewChange } from './preview-changes.ts';

type Key = ExplainResponse['keys'][number];
type Origin = Key['winner'];

/** `env` is the Salt environment of the file that looks the secrets up. */
export type LookupContext = { env: string; masterEnvs: readonly string[] };

/** Purged and unsaved secrets have no outline that could say that they are hidden. */
export function isLookupKey({ name, hidden, purged, is_secret, winner }: Key): boolean {
  if (getLookupName(name) === undefined) return false;
  return hidden ?? (is_secret && (purged === true || winner.change !== undefined));
}

/**
 * Gives each secret's name the layers that its lookup gets. The keys of environments' values stay until
 * `describeLookupValues`, because other pillars may refer to them.
 * @returns `failures` says why a lookup fails, by pillar name
 */
export async function applyLookupEnv(
  store: Parameters<typeof createRecordReader>[0],
  explanation: ExplainResponse,
  changes: readonly ResolvedPreviewChange[],
  { env, masterEnvs }: LookupContext,
  omitValues: boolean,
): Promise<{ explanation: ExplainResponse; failures: Map<string, string> }> {
  const failures = new Map<string, string>();
  if (explanation.keys.every(({ name }) => parseLookupPillarName(name)?.env === undefined))
    return { explanation, failures };
  const readRecord = await createRecordReader(store, explanation, changes);
  const origins = new Map<PillarRecord, Origin>();
  for (const { name, winner, overrode } of explanation.keys)
    for (const origin of [winner, ...overrode])
      origins.set(assumeHidden(await readRecord(name, origin)), origin);
  const byScope = Map.groupBy(origins.keys(), ({ pillarenv }) => pillarenv);
  const scopes = explanation.scopes.map((scope) => byScope.get(scope) ?? []);
  const toOrigin = (record: PillarRecord): Origin => {
    const lookupEnv = parseLookupPillarName(record.name)?.env;
    return { ...(origins.get(record) as Origin), ...(lookupEnv && { lookup_env: lookupEnv }) };
  };

  const keys = new Map(explanation.keys.map((key) => [key.name, key]));
  for (const name of new Set(explanation.keys.flatMap((key) => getLookupName(key.name) ?? []))) {
    const pillarName = toLookupPillarName({ name });
    const resolution = resolveLookup({ name, env }, scopes, masterEnvs);
    if (resolution.kind === 'unknown_env') {
      const subject = resolution.name === name ? 'it' : `it refers to ${resolution.name}, which`;
      failures.set(pillarName, `${subject} has values for environments, but the master doesn't list ${env}`);
    } else if (resolution.kind === 'unknown_secret') {
      const missing = env === BASE_ENV ? 'no shared value' : `neither a shared value nor one for ${env}`;
      if (!keys.has(pillarName)) failures.set(pillarName, `it has ${missing}`);
    } else {
      const { winner, overrode = [] } = { ...resolution, ...resolution.merged.get(pillarName) };
      if ([winner, ...overrode].every((record) => record.name === pillarName)) continue;
      keys.set(pillarName, {
        name: pillarName,
        is_secret: true,
        value: omitValues ? null : SECRET_MASK,
        ...('purged' in winner && winner.purged === true && { purged: true }),
        winner: toOrigin(winner),
        overrode: overrode.map(toOrigin),
      });
    }
  }
  const sortedKeys = [...keys.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  return { explanation: { ...explanation, keys: sortedKeys }, failures };
}

function assumeHidden(record: PillarRecord): PillarRecord {
  if (!record.isSecret || record.value !== null || getLookupName(record.name) === undefined) return record;
  return { ...record, value: joinOutline({}, { value: null, hidden: true }) };
}

/**
 * Replaces the keys of environments' values and of failing lookups with notes. It runs after a team's mask, so it
 * reports only the values that the team may see.
 */
export function describeLookupValues(
  explanation: ExplainResponse,
  failures: ReadonlyMap<string, string>,
  { env, masterEnvs }: LookupContext,
): ExplainResponse {
  const { withheld } = explanation;
  const values = explanation.keys
    .filter(isLookupKey)
    .flatMap(({ name }) => parseLookupPillarName(name) ?? []);
  const valuesByName = Map.groupBy(values, ({ name }) => toLookupPillarName({ name }));
  // Whether a lookup fails would tell a team what the unreadable scopes hold.
  const withholdsAll = withheld !== undefined && env !== BASE_ENV && !masterEnvs.includes(env);
  const keys = explanation.keys.flatMap((key): Key[] => {
    if (!isLookupKey(key)) return [key];
    if (withholdsAll || failures.has(key.name) || !valuesByName.has(key.name)) return [];
    const envs = valuesByName.get(key.name)?.flatMap((value) => value.env ?? []) ?? [];
    return [envs.length === 0 ? key : { ...key, lookup_envs: envs }];
  });
  if (withheld !== undefined) {
    const shownNames = new Set(keys.map(({ name }) => name));
    const names = [...withheld.names.map(toSharedName), ...valuesByName.keys()];
    const withheldNames = [...new Set(names).difference(shownNames)].sort();
    const lookups = values.length > 0 && { lookups: { env, failing: [] } };
    return { ...explanation, keys, withheld: { ...withheld, names: withheldNames }, ...lookups };
  }
  const failing = [...failures]
    .filter(([name]) => valuesByName.has(name))
    .map(([name, reason]) => ({ name, reason }));
  if (values.length === 0) return explanation;
  return { ...explanation, keys, lookups: { ...explanation.lookups, env, failing } };
}

function toSharedName(pillarName: string): string {
  const name = getLookupName(pillarName);
  return name === undefined ? pillarName : toLookupPillarName({ name });
}
