import { ColonnadeError, ENC_MARKER } from '@colonnade/contracts/basics';
import type { Value } from '@colonnade/value';

/** Returns the ID of the key that encrypts a value, or undefined if the value is not encrypted. */
export function getKid(value: Value): string | undefined {
  const enc = asObject(value)?.[ENC_MARKER];
  const kid = enc === undefined ? undefined : asObject(enc)?.kid;
  return typeof kid === 'string' ? kid : undefined;
}

/** Returns the distinct IDs of the keys that encrypt these values. */
export function listKids(values: readonly (Value | undefined)[]): readonly string[] {
  const kids = values.map((value) => (value === undefined ? undefined : getKid(value)));
  return [...new Set(kids.filter((kid) => kid !== undefined))];
}

/** @throws ColonnadeError `conflict` if a value is encrypted with a key that is being retired */
export function assertNoClosedKids(kids: readonly string[], closedKids: readonly string[]): void {
  const kid = kids.find((candidate) => closedKids.includes(candidate));
  if (kid === undefined) return;
  throw new ColonnadeError(
    'conflict',
    `the value is encrypted with the key version ${kid}, which is barred: seal it again`,
  );
}

/** Returns the `conflict` error for a key that is still in use and cannot be retired yet. */
export function keyInUseError(kid: string): ColonnadeError {
  return new ColonnadeError(
    'conflict',
    `some values are still encrypted with ${kid}: rewrap them first, and wait for running imports to finish`,
  );
}

function asObject(value: Value): { [key: string]: Value } | undefined {
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? value : undefined;
}
