import type { Value } from '@colonnade/value';
import { canHave, type Defaults, hasAnySite } from './fitting.ts';
import { findPlaces } from './placing.ts';
import { rebuild } from './rebuild.ts';
import type { Validator } from './validator.ts';

/** A default that was not applied. */
export type LeftOut = {
  name: string;
  /**
   * The property does not exist, the value violates the schema, or other defaults contradict every branch that has the
   * property.
   */
  reason: 'no_property' | 'breaks_schema' | 'other_branch';
};

/**
 * Adds a template's saved values to its schema as `default`s. The result accepts exactly the same instances.
 * Contradicted branches, nested instances and other uses of a shared schema get no default.
 */
export function putDefaults(
  validator: Validator,
  savedDefaults: Defaults,
): { schema: Value; applied: string[]; leftOut: LeftOut[] } {
  const leftOut: LeftOut[] = [];
  const validDefaults = new Map<string, Value>();
  for (const [name, value] of savedDefaults) {
    if (!hasAnySite(validator, '', name)) leftOut.push({ name, reason: 'no_property' });
    else if (!canHave(validator, '', name, value)) leftOut.push({ name, reason: 'breaks_schema' });
    else validDefaults.set(name, value);
  }
  const edits = findPlaces(validator, validDefaults);
  const applied: string[] = [];
  for (const name of validDefaults.keys()) {
    if (edits.placed.has(name)) applied.push(name);
    else leftOut.push({ name, reason: 'other_branch' });
  }
  return { schema: rebuild(validator.index, edits), applied, leftOut };
}
