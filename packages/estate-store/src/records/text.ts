import { ColonnadeError, hasEncMarker } from '@colonnade/contracts/basics';
import { canonicalText, orderedText, parseValue, type Value, ValueError } from '@colonnade/value';
import { ALL_TABLES, FIELDS } from './records.ts';

/**
 * The text that is kept of a value: its keys in their order. A sealed value has canonical text, because a rewrap finds it
 * by its text, whichever version wrote it.
 * @throws ColonnadeError `value_invalid` for what is no value
 */
export function packText(value: Value): string {
  try {
    return hasEncMarker(value) ? canonicalText(value) : orderedText(value);
  } catch (thrown) {
    if (!(thrown instanceof ValueError)) throw thrown;
    throw new ColonnadeError('value_invalid', `not a value that can be stored: ${thrown.message}`, {
      cause: thrown,
    });
  }
}

/** What was a value when it was written is not held to the limits of today. */
export function readText(text: string): Value {
  return parseValue(text, { maxDepth: 512 });
}

const JSON_FIELDS: ReadonlySet<string> = new Set(
  ALL_TABLES.flatMap((table) => FIELDS[table].filter(({ kind }) => kind === 'json').map(({ name }) => name)),
);

/** The fields with their values as they are kept: those of pillars in the adapter's own way, all others as text. */
export function packFields(fields: object, packValue: (value: Value) => unknown): Record<string, unknown> {
  const packed: Record<string, unknown> = { ...fields };
  for (const [name, field] of Object.entries(fields)) {
    if (name === 'value') packed.value = packValue(field);
    else if (JSON_FIELDS.has(name)) packed[name] = packText(field);
  }
  return packed;
}

/** Undoes `packFields`, where the values of pillars are text too. */
export function unpackFields(packed: object): Record<string, unknown> {
  const fields: Record<string, unknown> = { ...packed };
  for (const [name, text] of Object.entries(packed))
    if (name === 'value' || JSON_FIELDS.has(name)) fields[name] = readText(text);
  return fields;
}
