// A stop is a reference of the form `colonnade_stop:MESSAGE`. If a path follows the message, the stop applies only until
// the minion has a value of its own there.
import { isWholeSecret, readOutline, STOP } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { escapeInvisible } from '@colonnade/value';
import {
  findField,
  generatedNameOf,
  isMarker,
  markersIn,
  outlineOf,
  type Reference,
  referencesOf,
  showPath,
  tagOf,
} from '@colonnade/value/outline';
import type { LayeredKey } from '../layers.ts';

export function stopsIn({ value }: PillarRecord): Reference[] {
  return markersIn(readOutline(value)?.value ?? null)
    .flatMap(({ marker }) => referencesOf(marker))
    .filter(({ name }) => name === STOP);
}

export function describeStop({ keys: [message = '', ...path] }: Reference): string {
  return escapeInvisible(message) + (path.length > 0 ? `: ${showPath(path)}` : '');
}

export function stopApplies(stop: Reference, findKey: (name: string) => LayeredKey | undefined): boolean {
  const [, name, ...keys] = stop.keys;
  return name === undefined || !findKey(name)?.layers.some((layer) => hasMinionValue(layer, keys));
}

function hasMinionValue(layer: PillarRecord, keys: string[]): boolean {
  const isMinionLayer = layer.tgtType === 'minion';
  if (isWholeSecret(layer)) return isMinionLayer;
  const fieldValue = findField(readOutline(layer.value)?.value ?? outlineOf(layer.value), keys)?.value;
  if (fieldValue === undefined) return false;
  return (
    isMinionLayer ||
    (isMarker(fieldValue) && tagOf(fieldValue) === '!generate' && generatedNameOf(fieldValue) !== undefined)
  );
}
