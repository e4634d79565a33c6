import { hash } from 'node:crypto';
import { ENC_MARKER, GENERATED_PARTS } from '@colonnade/contracts';
import { isMapping, objectOf, orderedText, type Value, type ValueObject } from '@colonnade/value';
import { madeBy, markerOf, recipeOf, stateOf } from '@colonnade/value/outline';

/**
 * What stands for a secret that is not opened: `{"$enc": {"stamp": …}}`. The stamp changes when the secret does.
 * @param drawsOn ids, ciphertexts and plain values, but never a secret's plaintext or the wrapping of its key
 */
export function standInFor(drawsOn: Value): ValueObject {
  return objectOf([[ENC_MARKER, objectOf([['stamp', hash('sha256', orderedText(drawsOn)).slice(0, 32)]])]]);
}

export function isStandIn(value: Value | undefined): boolean {
  return isMapping(value) && Object.hasOwn(value, ENC_MARKER);
}

/** What stands for a public part of a generated value that is not read. */
export const GENERATED_TEXT = '(generated)';

/** An outline in the shape of what a `!generate` will make. */
export function supposeMade(marker: ValueObject): Value {
  const parts = GENERATED_PARTS[recipeOf(marker).type as keyof typeof GENERATED_PARTS];
  const secret = markerOf('!sealed', orderedText(stateOf(marker) ?? null));
  const current =
    parts === undefined
      ? secret
      : objectOf(
          Object.entries(parts).map(([key, kind]) => [key, kind === 'private' ? secret : GENERATED_TEXT]),
        );
  return madeBy(marker, { current }) ?? null;
}
