import { ColonnadeError, readOutline } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/contracts/records';
import { isMapping, toOrderedObject, type Value, type ValueObject } from '@colonnade/value';
import { findField, setField, valueToOutline } from '@colonnade/value/outline';
import type { LayeredPillarKey } from '../layers.ts';

const NONE: readonly never[] = [];

/**
 * Returns the paths of the grains that a pillar refers to. A damaged outline yields none here, and fails any merge that
 * uses it.
 */
export function listPillarGrainPaths({
  isSecret,
  value,
}: Pick<PillarRecord, 'isSecret' | 'value'>): readonly (readonly string[])[] {
  try {
    return (isSecret && readOutline(value)?.grains) || NONE;
  } catch (error) {
    if (error instanceof ColonnadeError) return NONE;
    throw error;
  }
}

/** Returns the paths of the grains that these pillars refer to. If there are none, the merge needs no inventory. */
export function listGrainPaths(keys: readonly LayeredPillarKey[]): (readonly string[])[] {
  return keys.flatMap(({ layers }) => layers.flatMap(listPillarGrainPaths));
}

/** Returns the grains of a stored inventory as an outline. Masters send them in `properties.grains`. */
export function getInventoryGrains(inventory: { facts: Value } | undefined): ValueObject {
  const properties = isMapping(inventory?.facts) ? inventory.facts.properties : undefined;
  const grains = isMapping(properties) ? properties.grains : undefined;
  return isMapping(grains) ? (valueToOutline(grains) as ValueObject) : toOrderedObject([]);
}

/** Keeps only the scalars at these paths, so that changes to other grains have no effect. */
export function pickGrains(grains: ValueObject, paths: readonly (readonly string[])[]): ValueObject {
  let picked: Value = toOrderedObject([]);
  for (const keys of paths) {
    const field = findField(grains, keys);
    if (field === undefined || typeof field.value === 'object') continue;
    if (field.path.some((step) => typeof step === 'number')) continue;
    picked = setField(picked, field.path.map(String), field.value);
  }
  return picked as ValueObject;
}
