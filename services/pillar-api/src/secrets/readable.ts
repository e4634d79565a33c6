// Compares the readable values of a write with those that are stored.
import { listReadableScalars, type ReadableScalar, readOutline } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import { valueToOutline } from '@colonnade/value/outline';

type StoredValue = { value: Value; isSecret: boolean };

/** Returns a pillar's value as an outline, which is null for a whole secret. */
export function toReadableOutline({ value, isSecret }: StoredValue): Value {
  return isSecret ? (readOutline(value)?.value ?? null) : valueToOutline(value);
}

/** Identifies a scalar by its path and its text, so that it keeps its identity when a list is reordered. */
export function getScalarKey({ steps, text }: ReadableScalar): string {
  return JSON.stringify([steps, text]);
}

export function omitStoredScalars(
  scalars: ReadableScalar[],
  stored: StoredValue | undefined,
): ReadableScalar[] {
  if (scalars.length === 0 || stored === undefined) return scalars;
  const storedKeys = new Set(listReadableScalars(toReadableOutline(stored)).map(getScalarKey));
  return scalars.filter((scalar) => !storedKeys.has(getScalarKey(scalar)));
}
