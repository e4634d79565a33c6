import { readOutline } from '@colonnade/contracts';
import { isMapping, objectOf, type Value, type ValueObject } from '@colonnade/value';
import { findField, outlineOf, setField } from '@colonnade/value/outline';
import type { LayeredKey } from '../layers.ts';

/** The paths of the grains that these names refer to. A merge without any needs no inventory. */
export function grainPathsOf(keys: Iterable<LayeredKey>): (readonly string[])[] {
  const paths: (readonly string[])[] = [];
  for (const { layers } of keys)
    for (const { isSecret, value } of layers)
      if (isSecret) for (const path of readOutline(value)?.grains ?? []) paths.push(path);
  return paths;
}

/** The grains of a stored inventory, as an outline. A master sends them as `properties.grains`. */
export function grainsOf(inventory: { facts: Value } | undefined): ValueObject {
  const properties = isMapping(inventory?.facts) ? inventory.facts.properties : undefined;
  const grains = isMapping(properties) ? properties.grains : undefined;
  return isMapping(grains) ? (outlineOf(grains) as ValueObject) : objectOf([]);
}

/** Only the scalars at these paths, so that other grains can change without effect. */
export function pickGrains(grains: ValueObject, paths: readonly (readonly string[])[]): ValueObject {
  let picked: Value = objectOf([]);
  for (const keys of paths) {
    const found = findField(grains, keys);
    if (found === undefined || typeof found.value === 'object') continue;
    if (found.path.some((step) => typeof step === 'number')) continue;
    picked = setField(picked, found.path.map(String), found.value);
  }
  return picked as ValueObject;
}
