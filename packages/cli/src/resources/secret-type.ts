import { ColonnadeError } from '@colonnade/contracts';
import {
  asJson,
  nameType,
  tryJson,
  typeOfValue,
  type Value,
  ValueError,
  type ValueType,
} from '@colonnade/value';
import { formatNamedBy, type ValueOptions, warnOfRespellings } from '../terminal/input.ts';
import type { Output } from '../terminal/output.ts';

const BEGINS_AS_JSON = /^\s*[[{]/u;

/**
 * If no format was specified, parses the input as JSON, provided that the result has the same type as the secret it
 * replaces. A number that would not round-trip, such as `1.10`, stays a string.
 */
export function coerceToOldType(
  out: Output,
  value: Value,
  old: ValueType | undefined,
  options: ValueOptions,
): Value {
  if (typeof value !== 'string' || old === 'text' || formatNamedBy(options) !== undefined) return value;
  const read = tryJson(value);
  if (read === undefined || typeOfValue(read.value) !== old) return value;
  if (old === 'number' && read.respellings.length > 0) return value;
  warnOfRespellings(out, 'the new value', read, true);
  return read.value;
}

/** Returns the raw input if it was read as a string by default, rather than because of --as. */
function unparsedText(value: Value, options: ValueOptions): string | undefined {
  const isUnparsed = options.as === undefined && (formatNamedBy(options) ?? 'text') === 'text';
  return isUnparsed && typeof value === 'string' ? value : undefined;
}

/** Warns when a secret field is stored as a string but looks like another type. Used when no previous type is known. */
export function warnOfStringField(out: Output, value: Value, options: ValueOptions): void {
  const read = tryJson(unparsedText(value, options) ?? '');
  const type = read && typeOfValue(read.value);
  if (type === 'number' || type === 'boolean')
    out.note(
      `warning: the field was stored as text, although it looks like ${nameType(type)}; to store it as that type, repeat the command with --as json`,
    );
}

/**
 * Refuses to replace a mapping or a list with a string that was meant to be JSON.
 * @throws ColonnadeError `value_invalid`
 */
export function refuseJsonAsText(value: Value, old: ValueType | undefined, options: ValueOptions): void {
  const text = unparsedText(value, options);
  if ((old !== 'mapping' && old !== 'list') || text === undefined || !BEGINS_AS_JSON.test(text)) return;
  const refuse = (why: string, how: string) =>
    new ColonnadeError(
      'value_invalid',
      `the secret is ${nameType(old)}, but the new value ${why}; nothing was stored: ${how}, or use --as text`,
    );
  try {
    throw refuse(`is text that looks like ${nameType(typeOfValue(asJson(text).value))}`, 'use --as json');
  } catch (thrown) {
    throw thrown instanceof ValueError
      ? refuse(`is not valid JSON: ${thrown.message}`, 'correct it')
      : thrown;
  }
}

/**
 * Describes how a secret's type would change when --as is omitted. Returns undefined if no change is apparent.
 * @param old undefined if the server does not report the type
 */
export function typeWarning(
  value: Value,
  old: ValueType | undefined,
  options: ValueOptions,
): string | undefined {
  const type = typeOfValue(value);
  if (options.as !== undefined || type === old) return undefined;
  if (old !== undefined) {
    const change = `the secret will change from ${nameType(old)} to ${nameType(type)}`;
    if (old === 'text') return `${change} (--as text keeps the type)`;
    const json = tryJson(unparsedText(value, options) ?? '');
    return json !== undefined && typeOfValue(json.value) === old
      ? `${change} (--as json keeps the type)`
      : change;
  }
  const doubt = (why: string) => `the secret's type may change (the new value is ${why})`;
  if (typeof value !== 'string')
    return doubt(
      `${nameType(type)}, because ${options['value-file']} is parsed according to its extension; to store the file as text, use --as text`,
    );
  const read = BEGINS_AS_JSON.test(value) ? tryJson(value) : undefined;
  return (
    read &&
    doubt(
      `text that looks like JSON; if the old value was ${nameType(typeOfValue(read.value))}, use --as json`,
    )
  );
}
