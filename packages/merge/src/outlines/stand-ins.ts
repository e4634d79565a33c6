import { hash } from 'node:crypto';
import { ENC_MARKER, GENERATED_PARTS } from '@colonnade/contracts';
import { isMapping, objectOf, orderedText, type Value, type ValueObject } from '@colonnade/value';
import { generatedValueOf, markerOf, recipeOf, stateOf } from '@colonnade/value/outline';

/**
 * Builds the placeholder for a secret that isn't decrypted: `{"$enc": {"stamp": …}}`. The stamp changes when the secret
 * does.
 * @param stampInput IDs, ciphertexts and plain values, but never a secret's plaintext or its wrapped key
 */
export function standInFor(stampInput: Value): ValueObject {
  return objectOf([
    [ENC_MARKER, objectOf([['stamp', hash('sha256', orderedText(stampInput)).slice(0, 32)]])],
  ]);
}

export function isStandIn(value: Value | undefined): boolean {
  return isMapping(value) && Object.hasOwn(value, ENC_MARKER);
}

/** The placeholder for a public part of a generated value that isn't read. */
export const GENERATED_TEXT = '(generated)';

/** Returns an outline with the same shape as the value that a `!generate` marker will produce. */
export function placeholderForGenerated(marker: ValueObject): Value {
  const parts = GENERATED_PARTS[recipeOf(marker).type as keyof typeof GENERATED_PARTS];
  const secret = markerOf('!sealed', orderedText(stateOf(marker) ?? null));
  const current =
    parts === undefined
      ? secret
      : objectOf(
          Object.entries(parts).map(([key, kind]) => [key, kind === 'private' ? secret : GENERATED_TEXT]),
        );
  return generatedValueOf(marker, { current }) ?? null;
}
