// Which grains an inventory speaks for. Of any other grain, it says neither that the minion has it nor that it doesn't.
import { isMapping, type ValueObject } from '@colonnade/value';
import type { InventoryFacts } from '../http/inventories.ts';

/** The Salt module looks for these on every minion. Keep the list the same as in its inventory.py. */
const STANDARD_GRAINS: ReadonlySet<string> = new Set([
  'os',
  'os_family',
  'osrelease',
  'osmajorrelease',
  'oscodename',
  'osfinger',
  'osarch',
  'kernel',
  'virtual',
  'domain',
  'roles',
]);

/** Whether an inventory has every field that the Salt module always sends. Others come from other programs. */
export function isBuiltFromGrains({ agent_type, os, ips, roles, properties }: InventoryFacts): boolean {
  const hasGrains = isMapping(properties) && isMapping(properties.grains);
  return hasGrains && agent_type === 'salt' && [os, ips, roles].every((field) => field !== undefined);
}

export function getFactGrains(facts: InventoryFacts | undefined): ValueObject {
  const grains = isMapping(facts?.properties) ? facts.properties.grains : undefined;
  return isMapping(grains) ? grains : {};
}

/** Whether the inventory has this grain, or its sender looked for it and found none. */
export function isGrainKnown(facts: InventoryFacts, name: string): boolean {
  return (
    Object.hasOwn(getFactGrains(facts), name) ||
    facts.absent_grains?.includes(name) === true ||
    (STANDARD_GRAINS.has(name) && isBuiltFromGrains(facts))
  );
}

/**
 * Replaces `absent_grains` with those of the names that the inventory says nothing else about. Most inventories need
 * none, and are left without the field.
 * @param soughtNames the grains that the sender looked for
 */
export function withAbsentGrains(
  { absent_grains: _, ...facts }: InventoryFacts,
  soughtNames: Iterable<string>,
): InventoryFacts {
  const absent = [...new Set(soughtNames)].filter((name) => !isGrainKnown(facts, name)).sort();
  return absent.length === 0 ? facts : { ...facts, absent_grains: absent };
}
