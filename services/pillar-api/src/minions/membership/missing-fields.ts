// Finds the properties that a rule tests but no inventory has, which are usually misspelled.
import { type InventoryFacts, isGrainKnown } from '@colonnade/contracts';
import { findClosestName } from '@colonnade/contracts/closest';
import { getInventoryFact } from '@colonnade/merge';
import { isMapping } from '@colonnade/value';

export const GRAIN_FIELD_PREFIX = 'properties.grains.';

/** Looking for similar names is slow, and inventories are much alike. */
const MAX_COMPARED_INVENTORIES = 1000;

type MissingField = {
  /** The field that was probably meant. */
  similar?: string | undefined;
  /** Whether the field is a key of a grain that some inventory has. */
  isInSentGrain?: boolean;
};

/**
 * Stops reading inventories as soon as it has seen every field. Other fields than properties can't be misspelled.
 * @returns the missing fields, or nothing if there are no inventories
 */
export async function findMissingFields(
  fields: readonly string[],
  allFacts: AsyncIterable<InventoryFacts>,
): Promise<Map<string, MissingField>> {
  const missing = new Map<string, MissingField>();
  for (const field of fields) if (field.startsWith('properties.')) missing.set(field, {});
  if (missing.size === 0) return missing;
  let count = 0;
  for await (const facts of allFacts) {
    count += 1;
    for (const [field, hints] of missing) {
      // A list may be empty everywhere.
      const path = field.replace(/\._(?:\d+|length)(?:\..*)?$/u, '');
      if (hasField(facts, path)) {
        missing.delete(field);
        continue;
      }
      if (count <= MAX_COMPARED_INVENTORIES) hints.similar ??= findSimilarField(facts, path);
      hints.isInSentGrain ||=
        field.startsWith(GRAIN_FIELD_PREFIX) &&
        getInventoryFact(field.split('.', 3).join('.'), facts) !== undefined;
    }
    if (missing.size === 0) break;
  }
  return count === 0 ? new Map() : missing;
}

/** A null counts, and so does a grain that the sender looked for in vain. */
function hasField(facts: InventoryFacts, field: string): boolean {
  if (getInventoryFact(field, facts) !== undefined) return true;
  return field.startsWith(GRAIN_FIELD_PREFIX) && isGrainKnown(facts, field.slice(GRAIN_FIELD_PREFIX.length));
}

function findSimilarField(facts: InventoryFacts, field: string): string | undefined {
  const keys = field.split('.').slice(1);
  const correctSpelling = (path: readonly string[]) =>
    path.reduce<string | undefined>((parent, key) => {
      const mapping = parent === 'properties' ? facts.properties : parent && getInventoryFact(parent, facts);
      if (!isMapping(mapping)) return undefined;
      const name = Object.hasOwn(mapping, key) ? key : findClosestName(key, Object.keys(mapping));
      return name === undefined ? undefined : `${parent}.${name}`;
    }, 'properties');
  return correctSpelling(['grains', ...keys]) ?? correctSpelling(keys);
}
