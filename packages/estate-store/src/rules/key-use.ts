import { ColonnadeError, ENC_MARKER } from '@colonnade/contracts/basics';
import type { Value } from '@colonnade/value';

/** The key a value is sealed under; undefined: it is not sealed. */
export function kidOf(value: Value): string | undefined {
  const enc = asObject(value)?.[ENC_MARKER];
  const kid = enc === undefined ? undefined : asObject(enc)?.kid;
  return typeof kid === 'string' ? kid : undefined;
}

/** The keys under which these values are sealed, each once. */
export function kidsOf(values: readonly (Value | undefined)[]): readonly string[] {
  const kids = values.map((value) => (value === undefined ? undefined : kidOf(value)));
  return [...new Set(kids.filter((kid) => kid !== undefined))];
}

/** @throws ColonnadeError `conflict`: sealed under a key that is being given up */
export function refuseClosed(kids: readonly string[], closed: readonly string[]): void {
  const kid = kids.find((one) => closed.includes(one));
  if (kid === undefined) return;
  throw new ColonnadeError(
    'conflict',
    `the value is encrypted with the key version ${kid}, which is barred: seal it again`,
  );
}

/** @throws ColonnadeError `conflict`: it cannot be given up yet */
export function stillUsed(kid: string): ColonnadeError {
  return new ColonnadeError(
    'conflict',
    `values are stored under ${kid}: rewrap them first, and wait for running imports`,
  );
}

function asObject(value: Value): { [key: string]: Value } | undefined {
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? value : undefined;
}
