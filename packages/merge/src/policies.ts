import { getDefinitionKind, replaceDefinitionsWithPolicies } from '@colonnade/policies';
import type { ValueObject } from '@colonnade/value';
import type { MergedRecords } from './merge-scopes.ts';

/** Whether a merge holds a technique, a directive or a rule. */
export function hasPolicyDefinitions(merged: MergedRecords): boolean {
  for (const name of merged.keys()) if (getDefinitionKind(name) !== undefined) return true;
  return false;
}

/** Adds the ordered policies to a merged pillar. Returns the same object if the merge has no definitions. */
export function withPolicies(pillar: ValueObject, merged: MergedRecords, hasBase: boolean): ValueObject {
  if (!hasPolicyDefinitions(merged)) return pillar;
  return replaceDefinitionsWithPolicies(pillar, {
    isSecret: (name) => merged.get(name)?.winner.isSecret === true,
    hasBase,
  });
}
