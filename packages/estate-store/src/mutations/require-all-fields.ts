import type { Mutation } from './mutations.ts';

type PutMutation = Extract<Mutation, { record: object }>;
type MutationDraft<K extends PutMutation['kind']> = Extract<PutMutation, { kind: K }>['record'];
type MissingFields<K extends PutMutation['kind'], R> = Exclude<keyof MutationDraft<K>, keyof R>;

/**
 * Returns the record as it is, but fails to compile unless it mentions every field, even the optional ones. Use it
 * wherever a stored record is replaced by one that is built field by field, or a new field would be erased there.
 * @param _none if the compiler asks for a third argument, add the field that it names to the record instead
 */
export function requireAllFields<K extends PutMutation['kind'], R extends MutationDraft<K>>(
  _kind: K,
  record: R,
  ..._none: [MissingFields<K, R>] extends [never] ? [] : [missingField: MissingFields<K, R>]
): R {
  return record;
}
