import type { InventoryFacts } from '@colonnade/contracts';
import { isMapping, orderedKeys, toOrderedObject, type Value, type ValueObject } from '@colonnade/value';

/** Adds the stored top-level properties that the new facts don't have. */
export function withStoredProperties(
  facts: InventoryFacts,
  stored: InventoryFacts | undefined,
): InventoryFacts {
  const { properties = {} } = facts;
  if (!isMapping(stored?.properties) || !isMapping(properties)) return facts;
  const entries = new Map([...listEntries(stored.properties), ...listEntries(properties)]);
  return { ...facts, properties: toOrderedObject([...entries]) };
}

function listEntries(mapping: ValueObject): [string, Value][] {
  return orderedKeys(mapping).map((key) => [key, mapping[key] ?? null]);
}
