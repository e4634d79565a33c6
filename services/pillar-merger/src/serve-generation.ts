import {
  type CallContext,
  COLLECTIONS_PILLAR_PATH,
  ColonnadeError,
  copyOutline,
  getSealedPart,
  type HookAcceptedPillar,
  hasEncMarker,
  hasOutline,
  parseEnv,
  type SecretSources,
  toColonnadeError,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import type { EstateLookup } from '@colonnade/merge';
import {
  dropUnreferencedHiddenKeys,
  type LayeredPillarKey,
  type MergedRecords,
  resolveScopes,
  toLayeredPillarKeys,
} from '@colonnade/merge';
import { getDefinitionKind } from '@colonnade/policies';
import { orderedKeys, type Value, type ValueObject } from '@colonnade/value';
import { LOOKUP_DIGEST_KEY } from './lookups/digest.ts';

/** Masters with `serve: generation` get the pillar that a minion's hooks accepted. Only task pillars stay live. */

type Minion = { master: string; minionId: string };
/** The source name for the grains that the hooks saw. It can't collide with a pillar, whose name is never empty. */
const GRAINS_SOURCE = '';
/** Asks hook-runner for a minion's accepted pillar. */
export type FetchAcceptedPillar = (
  minion: { master: string; minion_id: string },
  call: CallContext,
) => Promise<HookAcceptedPillar>;

/**
 * Whether a request for these scopes is answered from a generation. This is always false for an unregistered minion.
 * @throws ColonnadeError `forbidden` if the scopes would produce a pillar that no hook has seen
 */
export function shouldServeGeneration(
  view: EstateLookup,
  { master, minionId }: Minion,
  scopes: readonly string[],
): boolean {
  const minion = view.master(master)?.serve === 'generation' ? view.minion(master, minionId) : undefined;
  if (minion === undefined || scopes.every(isTaskScope)) return false;
  const compiledScopes = resolveScopes('auto', minion, view.tree()).scopes;
  const addsNothing = (scope: string) =>
    compiledScopes.includes(scope) || isTaskScope(scope) || view.scope(scope).length === 0;
  if (compiledScopes.every((scope) => scopes.includes(scope)) && scopes.every(addsNothing)) return true;
  throw new ColonnadeError(
    'forbidden',
    'a master with serve: generation answers only for the pillarenv auto, and for tasks',
  );
}

/**
 * Returns the data that a generation stores so that its secrets and outlines still resolve after the estate has
 * changed.
 */
export function snapshotSecretLayers(merged: MergedRecords, grains: ValueObject | undefined): SecretSources {
  const sources: SecretSources = dropUnreferencedHiddenKeys(toLayeredPillarKeys(merged))
    .filter(({ layers }) => layers.some(({ isSecret }) => isSecret))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, strategy, layers }) => ({
      name,
      strategy,
      layers: layers.map(({ tgtType, tgtId, pillarenv, value }) => ({
        tgt_type: tgtType,
        tgt_id: tgtId,
        pillarenv,
        value,
      })),
    }));
  if (grains === undefined) return sources;
  const layer = { tgt_type: 'root', tgt_id: '', pillarenv: '', value: grains } as const;
  return [...sources, { name: GRAINS_SOURCE, strategy: 'whole', layers: [layer] }];
}

/**
 * Returns the keys of a minion's accepted pillar, overridden by those of its tasks. `collections` is undefined if
 * the generation did not record them.
 * @throws ColonnadeError `forbidden` if nothing has been accepted yet, or `unavailable`
 */
export async function fetchAcceptedPillarKeys(
  { master, minionId }: Minion,
  live: MergedRecords,
  fetchAccepted: FetchAcceptedPillar,
  call: CallContext,
): Promise<{
  generation: string;
  keys: LayeredPillarKey[];
  grains: ValueObject | undefined;
  collections: string[] | undefined;
}> {
  const accepted = await fetchAccepted({ master, minion_id: minionId }, call).catch((cause) => {
    const { code, message } = toColonnadeError(cause);
    // `unavailable` would trip the master's circuit breaker for all of its minions.
    if (code === 'not_found') throw new ColonnadeError('forbidden', message);
    throw new ColonnadeError('unavailable', `hook-runner did not return the accepted generation: ${code}`, {
      cause,
    });
  });
  const sources = new Map(accepted.sources?.map((source) => [source.name, source]));
  const grains = sources.get(GRAINS_SOURCE)?.layers[0]?.value as ValueObject | undefined;
  sources.delete(GRAINS_SOURCE);
  const pillar = accepted.pillar as ValueObject;
  // Hidden names appear only in the sources.
  const names = new Set([...orderedKeys(pillar), ...sources.keys()]);
  names.delete(COLLECTIONS_PILLAR_PATH);
  names.delete(LOOKUP_DIGEST_KEY);
  const keys = [...names].map((name): LayeredPillarKey => {
    const value = pillar[name] ?? null;
    const { strategy = 'whole', layers = [{ value }] } = sources.get(name) ?? {};
    return { name, strategy, layers: layers.map((layer) => buildLayerRecord(name, layer, live)) };
  });
  const taskKeys = [...live]
    .filter(([name, { winner }]) => isTaskScope(winner.pillarenv) && getDefinitionKind(name) === undefined)
    .map(([name, { winner }]): LayeredPillarKey => ({ name, strategy: 'whole', layers: [winner] }));
  const byName = new Map([...keys, ...taskKeys].map((key) => [key.name, key]));
  const collections = pillar[COLLECTIONS_PILLAR_PATH] as string[] | undefined;
  return { generation: accepted.generation ?? 'unknown', keys: [...byName.values()], grains, collections };
}

const PLACEHOLDER_METADATA = {
  pid: '',
  createdBy: '',
  updatedBy: '',
  createdAtMs: 0,
  updatedAtMs: 0,
  tick: 0,
};
type Layer = Partial<SecretSources[number]['layers'][number]> & { value: Value };

/**
 * Builds the record for a layer. For a secret, it prefers the estate's copy if there still is one, because only that
 * copy is rewrapped when keys rotate.
 */
function buildLayerRecord(name: string, layer: Layer, live: MergedRecords): PillarRecord {
  const { tgt_type: tgtType = 'root', tgt_id: tgtId = '', pillarenv = '', value } = layer;
  const record = {
    ...PLACEHOLDER_METADATA,
    tgtType,
    tgtId,
    pillarenv,
    name,
    value,
    isSecret: hasEncMarker(value),
  };
  if (!record.isSecret) return record;
  const { winner, overrode = [] } = live.get(name) ?? {};
  const liveRecord = [winner, ...overrode].find(
    (candidate) => candidate?.isSecret && getCiphertext(candidate.value) === getCiphertext(value),
  );
  if (liveRecord === undefined) return record;
  // The live outline may hold changes that the hooks have refused.
  return hasOutline(value)
    ? { ...record, value: copyOutline(getSealedPart(liveRecord.value), value) }
    : liveRecord;
}

function getCiphertext(sealed: Value): Value | undefined {
  return ((sealed as ValueObject).$enc as ValueObject | undefined)?.ct_b64;
}

function isTaskScope(scope: string): boolean {
  return parseEnv(scope).kind === 'task';
}
