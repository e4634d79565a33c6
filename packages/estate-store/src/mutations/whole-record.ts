import type { Mutation } from './mutations.ts';

type Put = Extract<Mutation, { record: object }>;
type DraftOf<K extends Put['kind']> = Extract<Put, { kind: K }>['record'];
type Missing<K extends Put['kind'], R> = Exclude<keyof DraftOf<K>, keyof R>;

/**
 * Returns the record as it is, but fails to compile unless it mentions every field, even the optional ones. Use it
 * wherever a stored record is replaced by one that is built field by field, or a new field would be erased there.
 * @param _none if the compiler asks for a third argument, add the field that it names to the record instead
 */
export function wholeRecord<K extends Put['kind'], R extends DraftOf<K>>(
  _kind: K,
  record: R,
  ..._none: [Missing<K, R>] extends [never] ? [] : [missingField: Missing<K, R>]
): R {
  return record;
}
