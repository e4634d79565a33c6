// A stop is a reference of the form `colonnade_stop:MESSAGE`. If a path follows the message, the stop applies only until
// the minion has a value of its own there.
import { EXPORT_STOP_PILLAR, isWholeSecret, readOutline } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/contracts/records';
import { escapeInvisible } from '@colonnade/value';
import {
  describeFieldPath,
  findField,
  getGeneratedPillarName,
  getMarkerTag,
  isMarker,
  listMarkerReferences,
  listMarkers,
  type PillarReference,
  valueToOutline,
} from '@colonnade/value/outline';
import { isHiddenKey } from '../delivery.ts';
import type { LayeredPillarKey } from '../layers.ts';

export function listStopReferences({ value }: PillarRecord): PillarReference[] {
  return listMarkers(readOutline(value)?.value ?? null)
    .flatMap(({ marker }) => listMarkerReferences(marker))
    .filter(({ name }) => name === EXPORT_STOP_PILLAR);
}

/** A hidden layer lifts a stop, whether it applies before or after it. A partial export hides the stop itself. */
export function isStopLifted(key: LayeredPillarKey): boolean {
  return isHiddenKey(key) && key.layers.some((layer) => listStopReferences(layer).length === 0);
}

export function describeStop({ keys: [message = '', ...path] }: PillarReference): string {
  return escapeInvisible(message) + (path.length > 0 ? `: ${describeFieldPath(path)}` : '');
}

export function isStopActive(
  stop: PillarReference,
  findKey: (name: string) => LayeredPillarKey | undefined,
): boolean {
  const [, name, ...keys] = stop.keys;
  return name === undefined || !findKey(name)?.layers.some((layer) => hasMinionValue(layer, keys));
}

function hasMinionValue(layer: PillarRecord, keys: string[]): boolean {
  const isMinionLayer = layer.tgtType === 'minion';
  if (isWholeSecret(layer)) return isMinionLayer;
  const fieldValue = findField(readOutline(layer.value)?.value ?? valueToOutline(layer.value), keys)?.value;
  if (fieldValue === undefined) return false;
  return (
    isMinionLayer ||
    (isMarker(fieldValue) &&
      getMarkerTag(fieldValue) === '!generate' &&
      getGeneratedPillarName(fieldValue) !== undefined)
  );
}
