import { hash } from 'node:crypto';
import { ENC_MARKER, RECIPE_OUTPUT_FIELDS } from '@colonnade/contracts';
import { isMapping, stringifyOrdered, toOrderedObject, type Value, type ValueObject } from '@colonnade/value';
import { createMarker, getGeneratedState, getGeneratedValue, getRecipe } from '@colonnade/value/outline';

/**
 * Builds the placeholder for a secret that isn't decrypted: `{"$enc": {"stamp": …}}`. The stamp changes when the secret
 * does.
 * @param stampInput IDs, ciphertexts and plain values, but never a secret's plaintext or its wrapped key
 */
export function buildSecretStandIn(stampInput: Value): ValueObject {
  return toOrderedObject([
    [ENC_MARKER, toOrderedObject([['stamp', hash('sha256', stringifyOrdered(stampInput)).slice(0, 32)]])],
  ]);
}

export function isSecretStandIn(value: Value | undefined): boolean {
  return isMapping(value) && Object.hasOwn(value, ENC_MARKER);
}

/** The placeholder for a public part of a generated value that isn't read. */
export const GENERATED_PLACEHOLDER = '(generated)';

/** Returns an outline with the same shape as the value that a `!generate` marker will produce. */
export function buildGeneratedPlaceholder(marker: ValueObject): Value {
  const parts = RECIPE_OUTPUT_FIELDS[getRecipe(marker).type as keyof typeof RECIPE_OUTPUT_FIELDS];
  const secret = createMarker('!sealed', stringifyOrdered(getGeneratedState(marker) ?? null));
  const current =
    parts === undefined
      ? secret
      : toOrderedObject(
          Object.entries(parts).map(([key, kind]) => [
            key,
            kind === 'private' ? secret : GENERATED_PLACEHOLDER,
          ]),
        );
  return getGeneratedValue(marker, { current }) ?? null;
}
