// A value as its innermost fields, and those as a tree.
import type { ExplainedField } from '@colonnade/contracts';
import { entriesOf, type Value } from '@colonnade/value/json';
import {
  isMarker,
  isScalarTag,
  parsePath,
  readKey,
  referencesOf,
  type Step,
  tagOf,
  writePath,
  writeReference,
} from '@colonnade/value/outline';

export type Leaf = { steps: readonly Step[]; field: ExplainedField };
/** The environments that give a part of a merged value. The path has plain keys. */
export type Origin = { path: readonly string[]; from: string[] };

/** The fields that `explain` has resolved for a minion. */
export function leavesOfFields(fields: readonly ExplainedField[]): Leaf[] {
  return fields.map((field) => ({ steps: parsePath(field.path), field }));
}

/** The fields of one outline. Nothing is resolved. A field has the origin of the nearest path at or above it. */
export function leavesOfOutline(outline: Value, origins: readonly Origin[], pid?: string): Leaf[] {
  const byPath = new Map(origins.map(({ path, from }) => [JSON.stringify(path), from]));
  const walk = (value: Value, steps: Step[], above: string[]): Leaf[] => {
    const plainPath = steps.map((step) => String(typeof step === 'string' ? readKey(step) : step));
    const from = byPath.get(JSON.stringify(plainPath)) ?? above;
    const members = membersOf(value);
    if (members.length > 0) return members.flatMap(([step, member]) => walk(member, [...steps, step], from));
    return [{ steps, field: { ...describe(value, writePath(steps), pid), from } }];
  };
  return walk(outline, [], []);
}

/** The leaves below each member at a depth, in their order. */
export function branchesOf(leaves: readonly Leaf[], depth: number): [Step, Leaf[]][] {
  return [...Map.groupBy(leaves, ({ steps }) => steps[depth] ?? '')];
}

function membersOf(value: Value): (readonly [Step, Value])[] {
  if (typeof value !== 'object' || value === null || isMarker(value)) return [];
  return Array.isArray(value) ? [...value.entries()] : entriesOf(value);
}

function describe(value: Value, path: string, pid: string | undefined): Omit<ExplainedField, 'from'> {
  const tag = tagOf(value);
  if (!isMarker(value) || isScalarTag(tag)) return { path, value, is_secret: false };
  return {
    path,
    value,
    is_secret: tag === '!sealed' || tag === '!generate',
    marker: value,
    pid,
    field: path,
    refers_to: referencesOf(value).map(({ name, keys }) => ({
      name,
      path: writeReference(name, keys),
      from: [],
    })),
  };
}
