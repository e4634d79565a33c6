import { ColonnadeError, hasEncMarker } from '@colonnade/contracts/basics';
import { parseValue, stringifyCanonical, stringifyOrdered, type Value, ValueError } from '@colonnade/value';
import { ALL_TABLES, TABLE_FIELDS } from './records.ts';

/**
 * Serializes a value for storage, preserving key order. Encrypted values use canonical text, because a rewrap must find
 * them by their text.
 * @throws ColonnadeError `value_invalid` if it is not a valid value
 */
export function packValueAsText(value: Value): string {
  try {
    return hasEncMarker(value) ? stringifyCanonical(value) : stringifyOrdered(value);
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    throw new ColonnadeError('value_invalid', `the value cannot be stored: ${error.message}`, {
      cause: error,
    });
  }
}

/** Uses generous limits, so that a value that was valid when written can always be read. */
export function unpackValueText(text: string): Value {
  return parseValue(text, { maxDepth: 512 });
}

const JSON_FIELDS: ReadonlySet<string> = new Set(
  ALL_TABLES.flatMap((table) =>
    TABLE_FIELDS[table].filter(({ kind }) => kind === 'json').map(({ name }) => name),
  ),
);

/** Converts the fields to stored form. Pillar values use the adapter's format, and all other values become text. */
export function packFields(fields: object, packValue: (value: Value) => unknown): Record<string, unknown> {
  const packed: Record<string, unknown> = { ...fields };
  for (const [name, field] of Object.entries(fields)) {
    if (name === 'value') packed.value = packValue(field);
    else if (JSON_FIELDS.has(name)) packed[name] = packValueAsText(field);
  }
  return packed;
}

/** Reverses `packFields`, provided that pillar values were packed as text too. */
export function unpackFields(packed: object): Record<string, unknown> {
  const fields: Record<string, unknown> = { ...packed };
  for (const [name, text] of Object.entries(packed))
    if (name === 'value' || JSON_FIELDS.has(name)) fields[name] = unpackValueText(text);
  return fields;
}
