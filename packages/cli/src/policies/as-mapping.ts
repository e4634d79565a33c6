import { isMapping, type Value, type ValueObject } from '@colonnade/value';

/** Reads unvalidated data, such as a user's value or Salt's returns, as a mapping. Any other type counts as empty. */
export function asMapping(value: Value | undefined): ValueObject {
  return isMapping(value) ? value : {};
}
