import { isMapping, orderedEntries, type Value, valuesEqualWithKeyOrder } from '@colonnade/value';
import { getMarkerTag, isMarker } from '@colonnade/value/outline';
import { parseEstateFile } from './read-file.ts';

/** A file or a field as it was last applied, as it is now, and as a pull would leave it. Undefined if it is absent. */
type Versions<T> = readonly [applied: T | undefined, current: T | undefined, pulled: T | undefined];

/**
 * Whether a pull would overwrite something that has changed in a file since the last apply. Changes that the estate
 * already has, such as those of an earlier pull, are not overwritten.
 * @param options.exceptSealed ignores a new plain value that is now a secret, which an earlier pull may have written
 */
export function wouldOverwriteEdits(
  file: string,
  [applied, current, pulled]: Versions<string>,
  { exceptSealed = false } = {},
): boolean {
  const read = (text: string | undefined) =>
    text === undefined
      ? undefined
      : (parseEstateFile(file, text, { problems: [], notes: [] })?.content ?? null);
  return wouldOverwrite([read(applied), read(current), read(pulled)], exceptSealed);
}

function wouldOverwrite([applied, current, pulled]: Versions<Value>, exceptSealed: boolean): boolean {
  if (isSame(applied, current) || isSame(current, pulled)) return false;
  if (current === undefined || pulled === undefined) return true;
  if (typeof current !== 'object') return !(exceptSealed && isSealed(pulled) && !isMarker(applied ?? null));
  if (Array.isArray(current) && Array.isArray(pulled) && current.length === pulled.length)
    return current.some((item, i) =>
      wouldOverwrite([Array.isArray(applied) ? applied[i] : undefined, item, pulled[i]], exceptSealed),
    );
  const before = toMemberMap(applied) ?? new Map<string, Value>();
  const now = toMemberMap(current);
  const after = toMemberMap(pulled);
  if (now === undefined || after === undefined) return true;
  if (isReordered(now, before) && isReordered(now, after)) return true;
  return [...new Set([...now.keys(), ...after.keys()])].some((key) =>
    wouldOverwrite([before.get(key), now.get(key), after.get(key)], exceptSealed),
  );
}

function isSealed(value: Value): boolean {
  return getMarkerTag(value) === '!secret' || getMarkerTag(value) === '!sealed';
}

function isSame(a: Value | undefined, b: Value | undefined): boolean {
  return a === undefined || b === undefined ? a === b : valuesEqualWithKeyOrder(a, b);
}

function toMemberMap(value: Value = null): Map<string, Value> | undefined {
  return isMapping(value) && !isMarker(value) ? new Map(orderedEntries(value)) : undefined;
}

function isReordered(a: ReadonlyMap<string, Value>, b: ReadonlyMap<string, Value>): boolean {
  const shared = [...a.keys()].filter((key) => b.has(key));
  return [...b.keys()].filter((key) => a.has(key)).some((key, i) => key !== shared[i]);
}
