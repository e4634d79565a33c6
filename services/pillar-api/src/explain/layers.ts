import { ColonnadeError, type ExplainResponse, LIMITS, toIsoTime } from '@colonnade/contracts';
import type { EstateStore, PillarRecord } from '@colonnade/estate-store';
import { memoize, type Scope } from '@colonnade/merge';
import { toCanonicalBytes } from '@colonnade/value';
import { readScopesCached } from '../estate/scope-cache.ts';
import { toDisplayContent, toDisplayValue, toOutlineFields } from '../estate/view-fields.ts';

type Origin = ExplainResponse['keys'][number]['winner'];
type Store = Pick<EstateStore, 'snapshot' | 'listVersions'>;

const indexByPid = memoize((scope: Scope) => new Map(scope.map((pillar) => [pillar.pid, pillar])));

/**
 * Adds the value, user and time to every saved layer, as of the explanation's clock. Secrets are masked.
 * @throws ColonnadeError `unprocessable` if the combined values are too large
 */
export async function addLayerDetails(
  store: Store & Pick<EstateStore, 'readReasons'>,
  explanation: ExplainResponse,
  omitValues: boolean,
): Promise<ExplainResponse> {
  const find = await createVersionFinder(store, explanation);
  let remainingBytes: number = LIMITS.natsPayloadBytes;
  const describe = async (origin: Origin): Promise<Origin> => {
    const pillar = origin.pid === null || origin.change !== undefined ? undefined : await find(origin.pid);
    if (pillar === undefined) return origin;
    const { tick: version, updatedBy: by, isSecret: is_secret } = pillar;
    const described = { ...origin, version, by, at: toIsoTime(pillar.updatedAtMs), is_secret };
    if (omitValues || pillar.purged === true) return described;
    const value = toDisplayValue(pillar);
    remainingBytes -= toCanonicalBytes(toDisplayContent(pillar)).length;
    if (remainingBytes >= 0) return { ...described, value, ...toOutlineFields(pillar) };
    const message = `values: the layers exceed ${LIMITS.natsPayloadBytes / 2 ** 20} MiB: retry with values=omit`;
    throw new ColonnadeError('unprocessable', message, { field: 'values' });
  };
  const keys: ExplainResponse['keys'] = [];
  for (const key of explanation.keys) {
    const winner = await describe(key.winner);
    keys.push({ ...key, winner, overrode: await Promise.all(key.overrode.map(describe)) });
  }
  const origins = keys.flatMap(({ winner, overrode }) => [winner, ...overrode]);
  const reasons = await store.readReasons(origins.flatMap(({ version }) => version ?? []));
  const withReason = (origin: Origin): Origin => {
    const reason = reasons.get(origin.version ?? 0);
    return reason === undefined ? origin : { ...origin, reason };
  };
  return {
    ...explanation,
    keys: keys.map((key) => ({
      ...key,
      winner: withReason(key.winner),
      overrode: key.overrode.map(withReason),
    })),
  };
}

/**
 * Returns a function that finds a pillar's version at the explanation's clock. Unchanged pillars come from one
 * snapshot, and the rest are read individually.
 */
export async function createVersionFinder(store: Store, { keys, clock, at = clock }: ExplainResponse) {
  // A scope that supplies no key may hold thousands of unused lookup secrets.
  const origins = keys.flatMap(({ winner, overrode }) => [winner, ...overrode]);
  const scopes = [...new Set(origins.map(({ pillarenv }) => pillarenv))];
  const current = await readScopesCached(store, scopes);
  const indexes = [...current.values()].map(indexByPid);
  return async (pid: string): Promise<(PillarRecord & { purged?: boolean }) | undefined> => {
    const pillar = indexes.find((index) => index.has(pid))?.get(pid);
    if (pillar !== undefined && pillar.tick <= at) return pillar;
    return (await store.listVersions(pid, { after: at + 1, limit: 1, newestFirst: true }))[0];
  };
}
