import { ColonnadeError } from '@colonnade/contracts';
import {
  asJson,
  describeValueType,
  getValueType,
  tryParseJson,
  type Value,
  ValueError,
  type ValueType,
} from '@colonnade/value';
import { getRequestedFormat, type ValueOptions, warnAboutRespellings } from '../terminal/input.ts';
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
  if (typeof value !== 'string' || oldType === 'text' || getRequestedFormat(options) !== undefined)
    return value;
  const parsed = tryParseJson(value);
  if (parsed === undefined || getValueType(parsed.value) !== oldType) return value;
  if (oldType === 'number' && parsed.respellings.length > 0) return value;
  warnAboutRespellings(out, 'the new value', parsed, true);
  return parsed.value;
}

/** Returns the raw input if it was read as a string by default, rather than because of --as. */
function getUnparsedText(value: Value, options: ValueOptions): string | undefined {
  const isUnparsed = options.as === undefined && (getRequestedFormat(options) ?? 'text') === 'text';
  return isUnparsed && typeof value === 'string' ? value : undefined;
}

/** Warns when a secret field is stored as a string but looks like another type. Used when no previous type is known. */
export function warnAboutStringField(out: Output, value: Value, options: ValueOptions): void {
  const parsed = tryParseJson(getUnparsedText(value, options) ?? '');
  const type = parsed && getValueType(parsed.value);
  if (type === 'number' || type === 'boolean')
    out.note(
      `warning: the field was stored as text, although it looks like ${describeValueType(type)}; to store it as that type, repeat the command with --as json`,
    );
}

/**
 * Refuses to replace a mapping or a list with a string that was meant to be JSON.
 * @throws ColonnadeError `value_invalid`
 */
export function rejectIfJsonAsText(
  value: Value,
  oldType: ValueType | undefined,
  options: ValueOptions,
): void {
  const text = getUnparsedText(value, options);
  if ((oldType !== 'mapping' && oldType !== 'list') || text === undefined || !BEGINS_AS_JSON.test(text))
    return;
  const typeMismatchError = (reason: string, advice: string) =>
    new ColonnadeError(
      'value_invalid',
      `the secret is ${describeValueType(oldType)}, but the new value ${reason}; nothing was stored: ${advice}, or use --as text`,
    );
  try {
    throw typeMismatchError(
      `is text that looks like ${describeValueType(getValueType(asJson(text).value))}`,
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
export function describeTypeChange(
  value: Value,
  oldType: ValueType | undefined,
  options: ValueOptions,
): string | undefined {
  const type = getValueType(value);
  if (options.as !== undefined || type === oldType) return undefined;
  if (oldType !== undefined) {
    const change = `the secret will change from ${describeValueType(oldType)} to ${describeValueType(type)}`;
    if (oldType === 'text') return `${change} (--as text keeps the type)`;
    const json = tryParseJson(getUnparsedText(value, options) ?? '');
    return json !== undefined && getValueType(json.value) === oldType
      ? `${change} (--as json keeps the type)`
      : change;
  }
  const describePossibleChange = (reason: string) =>
    `the secret's type may change (the new value is ${reason})`;
  if (typeof value !== 'string')
    return describePossibleChange(
      `${describeValueType(type)}, because ${options['value-file']} is parsed according to its extension; to store the file as text, use --as text`,
    );
  const parsed = BEGINS_AS_JSON.test(value) ? tryParseJson(value) : undefined;
  return (
    parsed &&
    describePossibleChange(
      `text that looks like JSON; if the old value was ${describeValueType(getValueType(parsed.value))}, use --as json`,
    )
  );
}
