import type { Value } from '@colonnade/value';

/**
 * Whether an object has exactly `count` fields. A caller that then validates `count` fields has ruled out unknown ones.
 */
export function hasKeyCount(
  value: Value | undefined,
  count: number,
): value is { readonly [key: string]: Value } & { [key: string]: Value } {
  return (
    typeof value === 'object' &&
    value !== null &&
    !Array.isArray(value) &&
    Object.keys(value).length === count
  );
}

/** Whether a value is a string of `min` to `max` UTF-16 units, which is how zod counts length. */
export function isBoundedString(value: Value | undefined, min: number, max: number): boolean {
  return typeof value === 'string' && value.length >= min && value.length <= max;
}
