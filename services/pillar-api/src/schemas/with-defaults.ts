import type { Value } from '@colonnade/value';
import { allowsProperty, declaresPropertyInAnyBranch, type TemplateDefaults } from './match-defaults.ts';
import { planDefaultEdits } from './place-defaults.ts';
import { applySchemaEdits } from './rebuild.ts';
import type { SchemaValidator } from './validator.ts';

/** A default that was not applied. */
export type SkippedDefault = {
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
export function applyDefaults(
  validator: SchemaValidator,
  savedDefaults: TemplateDefaults,
): { schema: Value; applied: string[]; leftOut: SkippedDefault[] } {
  const leftOut: SkippedDefault[] = [];
  const validDefaults = new Map<string, Value>();
  for (const [name, value] of savedDefaults) {
    if (!declaresPropertyInAnyBranch(validator, '', name)) leftOut.push({ name, reason: 'no_property' });
    else if (!allowsProperty(validator, '', name, value)) leftOut.push({ name, reason: 'breaks_schema' });
    else validDefaults.set(name, value);
  }
  const edits = planDefaultEdits(validator, validDefaults);
  const applied: string[] = [];
  for (const name of validDefaults.keys()) {
    if (edits.placed.has(name)) applied.push(name);
    else leftOut.push({ name, reason: 'other_branch' });
  }
  return { schema: applySchemaEdits(validator.index, edits), applied, leftOut };
}
