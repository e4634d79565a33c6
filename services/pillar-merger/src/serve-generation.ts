// Rebuilds the pillar that a minion's hooks last accepted, for as long as its current one differs.
import {
  type CallContext,
  COLLECTIONS_PILLAR_PATH,
  ColonnadeError,
  copyOutline,
  getSealedPart,
  type HookAcceptedPillar,
  hasEncMarker,
  hasOutline,
  LOOKUP_DIGEST_KEY,
  type SecretSources,
  toColonnadeError,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import {
  dropUnreferencedHiddenKeys,
  type LayeredPillarKey,
  type MergedRecords,
  toLayeredPillarKeys,
} from '@colonnade/merge';
import { toComparableContent } from '@colonnade/policies/text';
import { orderedKeys, type Value, type ValueObject, valuesEqualWithKeyOrder } from '@colonnade/value';
import { mergeAcceptedScopes, type RequestedScopes } from './accepted-scopes.ts';
import type { MinionScopes } from './lookups/used-digest.ts';
import { getCiphertext, isSignedFor } from './provenance.ts';
import { listUncheckedKeys } from './unchecked-keys.ts';

type Minion = { master: string; minionId: string };
/** The source name for the grains that the hooks saw. It can't collide with a pillar, whose name is never empty. */
const GRAINS_SOURCE = '';
/** Asks hook-runner for a minion's accepted pillar. */
export type FetchAcceptedPillar = (
  minion: { master: string; minion_id: string },
  call: CallContext,
) => Promise<HookAcceptedPillar>;

/** Describes a request that the hooks have a say in. */
export type GenerationGate = {
  /** The scopes that hooks see. */
  autoScopes: readonly string[];
  /** Set if the request leaves out some of those scopes. */
  partial?: RequestedScopes | undefined;
  /** The key that must have signed the accepted pillar. A master with `serve: generation` trusts hook-runner instead. */
  key?: string | undefined;
  /** A generation without a list of collections means that there were none. */
  omitsEmptyCollections: boolean;
  /** The current pillar as hooks would see it, unless it doesn't compile. */
  compiled: { pillar: ValueObject; secrets: string[] } | undefined;
  /** The inputs of the digest of the minion's lookups. */
  scopes?: MinionScopes | undefined;
};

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
 * Returns the keys of a minion's accepted pillar, overridden by those of tasks and other environments. `collections`
 * is undefined if the generation did not record them. `merged` is set if the keys' policies have yet to be ordered.
 * @throws ColonnadeError `forbidden` if nothing that can answer the request has been accepted, or `unavailable`
 */
export async function fetchAcceptedPillarKeys(
  { master, minionId }: Minion,
  live: MergedRecords,
  gate: GenerationGate,
  fetchAccepted: FetchAcceptedPillar,
  call: CallContext,
): Promise<{
  generation: string;
  keys: LayeredPillarKey[];
  grains: ValueObject | undefined;
  collections: string[] | undefined;
  merged?: MergedRecords;
}> {
  const accepted = await fetchAccepted({ master, minion_id: minionId }, call).catch((cause) => {
    const { code, message } = toColonnadeError(cause);
    // `unavailable` would trip the master's circuit breaker for all of its minions.
    if (code === 'not_found') throw new ColonnadeError('forbidden', message);
    throw new ColonnadeError('unavailable', `hook-runner did not return the accepted generation: ${code}`, {
      cause,
    });
  });
  if (gate.key !== undefined && !isSignedFor({ master, minionId }, accepted, gate.key))
    throw new ColonnadeError(
      'forbidden',
      'the accepted pillar that hook-runner has is not one that was compiled for this minion. Check that no hook edits pillar.json, then run "colonnade generation run"',
    );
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
  const listed = pillar[COLLECTIONS_PILLAR_PATH] as string[] | undefined;
  const collections = listed ?? (gate.omitsEmptyCollections ? [] : undefined);
  const common = { generation: accepted.generation ?? 'unknown', grains, collections };
  if (gate.partial !== undefined) {
    const merged = mergeAcceptedScopes(gate.partial, live, accepted, keys);
    return { ...common, keys: toLayeredPillarKeys(merged), merged };
  }
  const uncheckedKeys = listUncheckedKeys(live, gate.autoScopes, {
    has: (name) => names.has(name),
    isUnchanged: (name) => isSameValue(pillar[name], gate.compiled?.pillar[name]),
  });
  const byName = new Map([...keys, ...uncheckedKeys].map((key) => [key.name, key]));
  return { ...common, keys: [...byName.values()] };
}

function isSameValue(accepted: Value | undefined, current: Value | undefined): boolean {
  if (accepted === undefined || current === undefined) return false;
  return valuesEqualWithKeyOrder(
    toComparableContent({ value: accepted }),
    toComparableContent({ value: current }),
  );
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
