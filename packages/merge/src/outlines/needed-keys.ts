import { hasOutline, readOutline } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/contracts/records';
import { isHiddenKey, listReferencedNames } from '../delivery.ts';
import type { LayeredPillarKey } from '../layers.ts';

/** Whether any layer of a name has an outline. Names without one bypass the resolver. */
export function hasOutlineLayer({ layers }: LayeredPillarKey): boolean {
  return layers.some(({ isSecret, value }) => isSecret && hasOutline(value));
}

/** Whether crypto-kms must decrypt a record. An outline without secret fields needs no key. */
export function needsDecryption({ isSecret, value }: Pick<PillarRecord, 'isSecret' | 'value'>): boolean {
  return isSecret && readOutline(value)?.sealed.length !== 0;
}

/** Drops the hidden names that no delivered name refers to, directly or indirectly. */
export function dropUnreferencedHiddenKeys(keys: readonly LayeredPillarKey[]): readonly LayeredPillarKey[] {
  const unneeded = new Map(keys.filter(isHiddenKey).map((key) => [key.name, key]));
  if (unneeded.size === 0) return keys;
  const needed = keys.filter((key) => unneeded.get(key.name) !== key);
  // The loop also visits the entries that are appended along the way.
  for (const { layers } of needed) {
    for (const name of layers.flatMap(listReferencedNames)) {
      const key = unneeded.get(name);
      if (key !== undefined) needed.push(key);
      unneeded.delete(name);
    }
  }
  return needed;
}
