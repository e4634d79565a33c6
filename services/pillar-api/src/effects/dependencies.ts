import type { EstateDiff } from './estate-diff.ts';
import type { SchemaChange } from './read-schemas.ts';
import { findReachableNames, type ReferenceGraph } from './reference-graph.ts';

/** The pillar names that decide whether a change breaks a reference or a schema. */
export type ValidationDependencies = {
  /** The names whose merged values or schemas may change. */
  affected: readonly string[];
  /** The affected names that have a reference or a schema, and everything that they refer to. */
  checked: readonly string[];
  /** Whether an affected name has a schema. */
  hasSchemas: boolean;
};

export function findValidationDependencies(
  change: Pick<EstateDiff, 'names'>,
  graphs: readonly ReferenceGraph[],
  schemas: Pick<SchemaChange, 'moved' | 'names'> | undefined,
): ValidationDependencies {
  const affected = [...findReachableNames(graphs, 'referrers', change.names), ...(schemas?.moved ?? [])];
  const withSchema = affected.filter((name) => schemas?.names.has(name));
  const withReference = affected.filter((name) => graphs.some(({ targets }) => targets.has(name)));
  const checked = [...findReachableNames(graphs, 'targets', [...withSchema, ...withReference])];
  return { affected, checked, hasSchemas: withSchema.length > 0 };
}
