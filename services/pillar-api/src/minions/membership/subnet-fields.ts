import type { InventoryFacts } from '@colonnade/contracts';
import { getInventoryFact } from '@colonnade/merge';
import { stringifyCanonical } from '@colonnade/value';
import { isProperty } from './type-mismatches.ts';

/**
 * Returns the fields that never contain a subnet as text. A property may, so it counts only if inventories have it and
 * none has a slash in it.
 */
export async function findFieldsWithoutSubnets(
  fields: readonly string[],
  allFacts: AsyncIterable<InventoryFacts>,
): Promise<Set<string>> {
  const found = new Set(fields.filter((field) => !isProperty(field)));
  const unresolvedFields = new Set(fields.filter(isProperty));
  for await (const facts of unresolvedFields.size === 0 ? [] : allFacts) {
    for (const field of unresolvedFields) {
      const fact = getInventoryFact(field, facts) ?? null;
      if (fact !== null) found.add(field);
      if (!stringifyCanonical(fact).includes('/')) continue;
      found.delete(field);
      unresolvedFields.delete(field);
    }
    if (unresolvedFields.size === 0) break;
  }
  return found;
}
