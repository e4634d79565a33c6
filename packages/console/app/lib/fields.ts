// Flattens a value into its leaf fields, and groups those into a tree.
import type { ExplainedField } from '@colonnade/contracts';
import { orderedEntries, type Value } from '@colonnade/value/json';
import {
  decodeOutlineKey,
  formatFieldPath,
  formatReference,
  getMarkerTag,
  isMarker,
  isScalarTag,
  listMarkerReferences,
  type PathStep,
  parsePath,
} from '@colonnade/value/outline';

export type Leaf = { steps: readonly PathStep[]; field: ExplainedField };
/** The environments that contribute one part of a merged value. The path consists of plain keys. */
export type FieldOriginScopes = { path: readonly string[]; from: string[] };

/** Converts the fields that `explain` resolved for a minion into leaves. */
export function toLeaves(fields: readonly ExplainedField[]): Leaf[] {
  return fields.map((field) => ({ steps: parsePath(field.path), field }));
}

/**
 * Returns the leaves of an outline without resolving anything. Each takes its origin from the nearest path at or above
 * it.
 */
export function flattenOutline(outline: Value, origins: readonly FieldOriginScopes[], pid?: string): Leaf[] {
  const byPath = new Map(origins.map(({ path, from }) => [JSON.stringify(path), from]));
  const walk = (value: Value, steps: PathStep[], parentOrigins: string[]): Leaf[] => {
    const plainPath = steps.map((step) => String(typeof step === 'string' ? decodeOutlineKey(step) : step));
    const from = byPath.get(JSON.stringify(plainPath)) ?? parentOrigins;
    const members = listMembers(value);
    if (members.length > 0) return members.flatMap(([step, member]) => walk(member, [...steps, step], from));
    return [{ steps, field: { ...toExplainedField(value, formatFieldPath(steps), pid), from } }];
  };
  return walk(outline, [], []);
}

/** Groups leaves by their path step at the given depth, preserving their order. */
export function groupLeaves(leaves: readonly Leaf[], depth: number): [PathStep, Leaf[]][] {
  return [...Map.groupBy(leaves, ({ steps }) => steps[depth] ?? '')];
}

function listMembers(value: Value): (readonly [PathStep, Value])[] {
  if (typeof value !== 'object' || value === null || isMarker(value)) return [];
  return Array.isArray(value) ? [...value.entries()] : orderedEntries(value);
}

function toExplainedField(value: Value, path: string, pid: string | undefined): Omit<ExplainedField, 'from'> {
  const tag = getMarkerTag(value);
  if (!isMarker(value) || isScalarTag(tag)) return { path, value, is_secret: false };
  return {
    path,
    value,
    is_secret: tag === '!sealed' || tag === '!generate',
    marker: value,
    pid,
    field: path,
    refers_to: listMarkerReferences(value).map(({ name, keys }) => ({
      name,
      path: formatReference(name, keys),
      from: [],
    })),
  };
}
