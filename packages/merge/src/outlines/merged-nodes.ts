import { ColonnadeError, ENC_MARKER, isWholeSecret, readOutline } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/contracts/records';
import type { Value, ValueObject } from '@colonnade/value';
import { isMarker, listMarkers, valueToOutline } from '@colonnade/value/outline';
import { mergeValues } from '../deep-merge.ts';
import type { LayeredPillarKey } from '../layers.ts';
import { applyRemovals } from './removals.ts';
import type { MergedOutlineNode, ResolverState } from './resolver-state.ts';

/** The reserved pillar name that references use to access a minion's facts. */
const FACTS_NAME = 'colonnade';

export function getMergedNode(state: ResolverState, name: string): MergedOutlineNode | undefined {
  if (!state.merged.has(name)) state.merged.set(name, mergeName(state, name));
  return state.merged.get(name);
}

function mergeName(state: ResolverState, name: string): MergedOutlineNode | undefined {
  if (name === FACTS_NAME) return { node: state.facts, isSecret: false, chain: 0 };
  const key = state.findKey(name);
  if (key === undefined) return undefined;
  return { node: mergeLayers(state, key), isSecret: key.layers.some(isWholeSecret), chain: 0 };
}

/** Without plaintext, whole secrets are skipped here, and the name later resolves to a stand-in. */
function mergeLayers(state: ResolverState, { layers, strategy }: LayeredPillarKey): Value {
  const values = layers.flatMap((layer) => {
    if (!layer.isSecret) return [toCachedOutline(layer.value)];
    const outline = readOutline(layer.value);
    if (outline === undefined)
      return state.plaintexts === undefined ? [] : [valueToOutline(requirePlaintext(state, layer))];
    for (const { marker } of outline.sealed) state.owners.set(marker, layer);
    return [outline.value];
  });
  const node = values.length === 0 ? null : mergeValues(values, strategy, isMarker);
  // A removal may target a key of a skipped whole secret, so keep it and let it count toward the stamp.
  const isBlind = values.length < layers.length;
  return !isBlind && layers.some(hasRemovals) ? applyRemovals(node) : node;
}

export function requirePlaintext(state: ResolverState, record: PillarRecord | undefined): Value {
  const plaintext = record && state.plaintexts?.get(record);
  if (plaintext === undefined) throw new ColonnadeError('internal', 'a secret was not decrypted');
  return plaintext;
}

/** Returns the markers in the layers that no whole secret can override. */
export function findMarkersAboveSecretLayers(key: LayeredPillarKey | undefined): Set<ValueObject> {
  const layers = key?.layers ?? [];
  const above = layers.slice(layers.findLastIndex(isWholeSecret) + 1);
  const markers = above.flatMap(({ value }) => listMarkers(readOutline(value)?.value ?? null));
  return new Set(markers.map(({ marker }) => marker));
}

function hasRemovals({ isSecret, value }: PillarRecord): boolean {
  return isSecret && readOutline(value)?.hasRemovals === true;
}

export function listCiphertexts(key: LayeredPillarKey | undefined): Value[] {
  return (key?.layers ?? []).filter(isWholeSecret).map(({ value }) => {
    const envelope = (value as ValueObject | null)?.[ENC_MARKER] as ValueObject | undefined;
    return envelope?.ct_b64 ?? null;
  });
}

const outlineCache = new WeakMap<object, Value>();

function toCachedOutline(stored: Value): Value {
  if (typeof stored !== 'object' || stored === null) return stored;
  const outline = outlineCache.get(stored) ?? valueToOutline(stored);
  outlineCache.set(stored, outline);
  return outline;
}
