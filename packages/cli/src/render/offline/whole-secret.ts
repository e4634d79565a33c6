import { isWholeSecret, readOutline } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import type { LayeredPillarKey } from '@colonnade/merge';
import { isMapping, toOrderedObject, type Value } from '@colonnade/value';
import {
  decodeOutlineKey,
  encodeOutlineKey,
  findField,
  formatReference,
  isMarker,
  listMarkerReferences,
  listMarkers,
  outlineToValue,
  type PillarReference,
  setField,
  valueToOutline,
} from '@colonnade/value/outline';
import { fakePassword } from './stand-ins.ts';

/**
 * Builds the stand-in for a pillar that is encrypted as a whole. The files don't show its shape, so it gets the
 * minimum that the minion's merge needs: the keys that references use, an empty value that leaves the other layers of
 * a deep merge intact, or else a string.
 * @param keys all of the minion's pillars
 */
export function fakeWholeSecret(
  secret: PillarRecord,
  { name, strategy, layers }: LayeredPillarKey,
  keys: readonly LayeredPillarKey[],
): Value {
  const otherLayers = layers
    .filter((layer) => !isWholeSecret(layer))
    .map(({ value }) => readOutline(value)?.value ?? valueToOutline(value));
  const paths = keys
    .flatMap((key) => key.layers.flatMap(listRecordReferences))
    .filter((reference) => reference.name === name && reference.keys.length > 0)
    .map((reference) => reference.keys)
    .sort((a, b) => b.length - a.length);
  let shape: Value = toOrderedObject([]);
  for (const path of paths) {
    if ([shape, ...otherLayers].some((value) => findField(value, path) !== undefined)) continue;
    // A whole secret is JSON, so its keys are strings.
    const steps = path.map((key) => encodeOutlineKey(String(decodeOutlineKey(key))));
    shape = setField(shape, steps, fakePassword(`${secret.pillarenv} ${formatReference(name, path)}`));
  }
  if (paths.length > 0 || otherLayers.some((value) => isMapping(value) && !isMarker(value)))
    return outlineToValue(shape) ?? null;
  if (strategy !== 'deep' && otherLayers.some(Array.isArray)) return [];
  return fakePassword(secret.pid);
}

const referenceCache = new WeakMap<PillarRecord, readonly PillarReference[]>();

function listRecordReferences(record: PillarRecord): readonly PillarReference[] {
  if (!record.isSecret) return [];
  const references =
    referenceCache.get(record) ??
    listMarkers(readOutline(record.value)?.value ?? null).flatMap(({ marker }) =>
      listMarkerReferences(marker),
    );
  referenceCache.set(record, references);
  return references;
}
