import { randomBytes, randomInt } from 'node:crypto';
import { ColonnadeError, type FieldsChange, type Recipe } from '@colonnade/contracts';
import { type Keys, openValue } from '@colonnade/keyring';
import { isMapping, objectOf, type Value, type ValueObject } from '@colonnade/value';
import { FIELD_ID, markerOf } from '@colonnade/value/outline';
import { aadOf } from './context.ts';

/**
 * The named secret fields of an opened `$enc`.
 * @throws ColonnadeError `value_invalid`: one is missing, or it is a whole secret, whose keys must not be probed
 */
export function pickFields(plaintext: Value, ids: readonly string[]): ValueObject {
  const isFields = isMapping(plaintext) && Object.keys(plaintext).every((key) => FIELD_ID.test(key));
  if (!isFields || !ids.every((id) => Object.hasOwn(plaintext, id)))
    throw new ColonnadeError('value_invalid', 'the sealed value does not have these secret fields');
  return objectOf(ids.map((id) => [id, plaintext[id] as Value]));
}

/** The plaintext of an outline's `$enc` after a change, and an outline of each value that was generated for it. */
export function changeFields(keys: Keys, change: FieldsChange): { plaintext: Value; made: Value[] } {
  const { context, keep, set, generate } = change;
  const fields =
    keep === undefined ? objectOf([]) : pickFields(openValue(keys, aadOf(context), keep.enc), keep.ids);
  for (const { id, value } of set) fields[id] = value;
  const seal = (text: string): Value => {
    const id = randomBytes(6).toString('hex');
    fields[id] = text;
    return markerOf('!sealed', id);
  };
  const made = generate.map((recipe) => make(recipe, seal));
  return { plaintext: Object.keys(fields).length === 0 ? null : fields, made };
}

const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';

function make(recipe: Recipe, seal: (text: string) => Value): Value {
  if (recipe.type !== 'password')
    throw new ColonnadeError('value_invalid', `cannot generate a ${recipe.type}`);
  return seal(
    Array.from({ length: recipe.length ?? 32 }, () => ALPHABET[randomInt(ALPHABET.length)]).join(''),
  );
}
