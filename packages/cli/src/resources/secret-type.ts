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
  oldType: ValueType | undefined,
  options: ValueOptions,
): Value {
  if (typeof value !== 'string' || oldType === 'text' || formatNamedBy(options) !== undefined) return value;
  const parsed = tryJson(value);
  if (parsed === undefined || typeOfValue(parsed.value) !== oldType) return value;
  if (oldType === 'number' && parsed.respellings.length > 0) return value;
  warnOfRespellings(out, 'the new value', parsed, true);
  return parsed.value;
}

/** Returns the raw input if it was read as a string by default, rather than because of --as. */
function getUnparsedText(value: Value, options: ValueOptions): string | undefined {
  const isUnparsed = options.as === undefined && (formatNamedBy(options) ?? 'text') === 'text';
  return isUnparsed && typeof value === 'string' ? value : undefined;
}

/** Warns when a secret field is stored as a string but looks like another type. Used when no previous type is known. */
export function warnOfStringField(out: Output, value: Value, options: ValueOptions): void {
  const parsed = tryJson(getUnparsedText(value, options) ?? '');
  const type = parsed && typeOfValue(parsed.value);
  if (type === 'number' || type === 'boolean')
    out.note(
      `warning: the field was stored as text, although it looks like ${nameType(type)}; to store it as that type, repeat the command with --as json`,
    );
}

/**
 * Refuses to replace a mapping or a list with a string that was meant to be JSON.
 * @throws ColonnadeError `value_invalid`
 */
export function refuseJsonAsText(value: Value, oldType: ValueType | undefined, options: ValueOptions): void {
  const text = getUnparsedText(value, options);
  if ((oldType !== 'mapping' && oldType !== 'list') || text === undefined || !BEGINS_AS_JSON.test(text))
    return;
  const typeMismatchError = (reason: string, advice: string) =>
    new ColonnadeError(
      'value_invalid',
      `the secret is ${nameType(oldType)}, but the new value ${reason}; nothing was stored: ${advice}, or use --as text`,
    );
  try {
    throw typeMismatchError(
      `is text that looks like ${nameType(typeOfValue(asJson(text).value))}`,
      'use --as json',
    );
  } catch (error) {
    throw error instanceof ValueError
      ? typeMismatchError(`is not valid JSON: ${error.message}`, 'correct it')
      : error;
  }
}

/**
 * Describes how a secret's type would change when --as is omitted. Returns undefined if no change is apparent.
 * @param oldType undefined if the server does not report the type
 */
export function typeWarning(
  value: Value,
  oldType: ValueType | undefined,
  options: ValueOptions,
): string | undefined {
  const type = typeOfValue(value);
  if (options.as !== undefined || type === oldType) return undefined;
  if (oldType !== undefined) {
    const change = `the secret will change from ${nameType(oldType)} to ${nameType(type)}`;
    if (oldType === 'text') return `${change} (--as text keeps the type)`;
    const json = tryJson(getUnparsedText(value, options) ?? '');
    return json !== undefined && typeOfValue(json.value) === oldType
      ? `${change} (--as json keeps the type)`
      : change;
  }
  const describePossibleChange = (reason: string) =>
    `the secret's type may change (the new value is ${reason})`;
  if (typeof value !== 'string')
    return describePossibleChange(
      `${nameType(type)}, because ${options['value-file']} is parsed according to its extension; to store the file as text, use --as text`,
    );
  const parsed = BEGINS_AS_JSON.test(value) ? tryJson(value) : undefined;
  return (
    parsed &&
    describePossibleChange(
      `text that looks like JSON; if the old value was ${nameType(typeOfValue(parsed.value))}, use --as json`,
    )
  );
}
