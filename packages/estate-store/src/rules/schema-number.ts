import { ColonnadeError } from '@colonnade/contracts/basics';

/**
 * An estate with reviews has a schema number that is higher by this. Programs that know no reviews open at most the
 * next schema, so they refuse it.
 */
export const REVIEW_STEP = 2;

/**
 * The next schema may only add to this one, so that this program can run beside the next release.
 * @param own the schema that this program writes
 * @throws ColonnadeError `misconfigured` for a schema after the next
 */
export function checkNotNewer(version: number, own: number): void {
  const newest = own + 1 + REVIEW_STEP;
  if (version <= newest) return;
  throw new ColonnadeError(
    'misconfigured',
    `the estate has schema ${version}, this program knows up to ${newest}: run the newer program`,
  );
}
