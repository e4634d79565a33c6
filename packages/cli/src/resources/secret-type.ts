import { nameType, tryJson, typeOfValue, type Value, type ValueType } from '@colonnade/value';
import { formatNamedBy, pointOut, type ValueOptions } from '../terminal/input.ts';
import type { Output } from '../terminal/output.ts';

/**
 * Reads text without a named format as JSON, if that gives the type of the secret that it replaces. A lone number that
 * would lose its spelling, such as `1.10`, stays text.
 */
export function inOldType(
  out: Output,
  value: Value,
  old: ValueType | undefined,
  options: ValueOptions,
): Value {
  if (typeof value !== 'string' || old === 'text' || formatNamedBy(options) !== undefined) return value;
  const read = tryJson(value);
  if (read === undefined || typeOfValue(read.value) !== old) return value;
  if (old === 'number' && read.respellings.length > 0) return value;
  pointOut(out, 'the new value', read.respellings, true);
  return read.value;
}

/**
 * How a secret changes its type without --as. Undefined: it does not, or there is no sign of it.
 * @param old undefined: the services do not say it
 */
export function typeWarning(
  value: Value,
  old: ValueType | undefined,
  options: ValueOptions,
): string | undefined {
  const type = typeOfValue(value);
  if (options.as !== undefined || type === old) return undefined;
  if (old !== undefined) {
    const how = `--as ${old === 'text' ? 'text' : 'json'} keeps the type`;
    return `the secret is ${nameType(old)}, and becomes ${nameType(type)} (${how})`;
  }
  const doubt = (why: string) => `the secret may change its type (the new value is ${why})`;
  if (typeof value !== 'string')
    return doubt(
      `${nameType(type)}, as the name of ${options['value-file']} says; if the old one was text, give --as text`,
    );
  const read = /^\s*[[{]/u.test(value) ? tryJson(value) : undefined;
  return (
    read &&
    doubt(`text that reads as JSON; if the old one was ${nameType(typeOfValue(read.value))}, give --as json`)
  );
}
