import { isMapping, type Value, type ValueObject } from '@colonnade/value';

/** A part of a document that no schema describes, such as a user's value or Salt's returns. Anything but a mapping reads as empty. */
export function mappingOf(value: Value | undefined): ValueObject {
  return isMapping(value) ? value : {};
}
