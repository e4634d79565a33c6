import { randomBytes } from 'node:crypto';
import {
  ColonnadeError,
  type GeneratedValueRecipe,
  RECIPE_OUTPUT_FIELDS,
  type SecretFieldsChange,
} from '@colonnade/contracts';
import { type KekProvider, openValue } from '@colonnade/keyring';
import { isMapping, toOrderedObject, type Value, type ValueObject } from '@colonnade/value';
import { createMarker, FIELD_ID_PATTERN } from '@colonnade/value/outline';
import { buildAad } from './context.ts';
import type { GeneratedValue, RecipeValueGenerator } from './generate/recipes.ts';

/**
 * Picks the named secret fields from a decrypted `$enc`.
 * @throws ColonnadeError `value_invalid` if a field is missing, or if the whole value is a secret, because callers must
 * not be able to probe its keys
 */
export function pickSecretFields(plaintext: Value, ids: readonly string[]): ValueObject {
  const isFields = isMapping(plaintext) && Object.keys(plaintext).every((key) => FIELD_ID_PATTERN.test(key));
  if (!isFields || !ids.every((id) => Object.hasOwn(plaintext, id)))
    throw new ColonnadeError('value_invalid', 'the encrypted value does not contain these secret fields');
  return toOrderedObject(ids.map((id) => [id, plaintext[id] as Value]));
}

/**
 * Applies a change to a structured value's secret fields. Returns the new plaintext for its `$enc`, and each generated
 * value with markers in place of its secrets.
 * @throws ColonnadeError like `openValue`, `pickSecretFields` and `generate`
 */
export async function applySecretFieldsChange(
  keys: KekProvider,
  generate: RecipeValueGenerator,
  { context, keep, also, set, generate: recipes }: SecretFieldsChange,
): Promise<{ plaintext: Value; generated: Value[] }> {
  const fields = toOrderedObject([]);
  for (const source of [keep, also])
    if (source)
      Object.assign(fields, pickSecretFields(openValue(keys, buildAad(context), source.enc), source.ids));
  for (const { id, value } of set) fields[id] = value;
  const seal = (text: string): Value => {
    const id = randomBytes(6).toString('hex');
    fields[id] = text;
    return createMarker('!sealed', id);
  };
  const generated: Value[] = [];
  for (const recipe of recipes)
    generated.push(buildGeneratedOutline(recipe, await generate(recipe, context), seal));
  return { plaintext: Object.keys(fields).length === 0 ? null : fields, generated };
}

function buildGeneratedOutline(
  { type }: GeneratedValueRecipe,
  generated: GeneratedValue,
  seal: (text: string) => Value,
): Value {
  if (typeof generated === 'string') return seal(generated);
  const parts = Object.entries(RECIPE_OUTPUT_FIELDS[type as keyof typeof RECIPE_OUTPUT_FIELDS]);
  return toOrderedObject(
    parts.map(([part, kind]) => [
      part,
      kind === 'public' ? String(generated[part]) : seal(String(generated[part])),
    ]),
  );
}
