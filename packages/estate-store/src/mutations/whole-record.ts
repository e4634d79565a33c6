import type { Mutation } from './mutations.ts';

type Put = Extract<Mutation, { record: object }>;
type DraftOf<K extends Put['kind']> = Extract<Put, { kind: K }>['record'];

/**
 * Returns the record as it is, but fails to compile unless it mentions every field, even the optional ones. Use it
 * wherever a stored record is replaced by one that is built field by field, or a new field would be erased there.
 */
export function wholeRecord<K extends Put['kind'], R extends DraftOf<K>>(
  _kind: K,
  record: R & Record<Exclude<keyof DraftOf<K>, keyof R>, never>,
): R {
  return record;
}
