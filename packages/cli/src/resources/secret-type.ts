import { nameType, tryJson, typeOfValue, type Value, type ValueType } from '@colonnade/value';
import { formatNamedBy, type ValueOptions } from '../terminal/input.ts';

/** Input without a named format has the type of the secret that it replaces, if it spells that type exactly in JSON. */
export function inOldType(value: Value, old: ValueType | undefined, options: ValueOptions): Value {
  if (typeof value !== 'string' || old === 'text' || formatNamedBy(options) !== undefined) return value;
  const read = tryJson(value);
  const fits = read !== undefined && typeOfValue(read.value) === old && read.respellings.length === 0;
  return fits ? read.value : value;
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
