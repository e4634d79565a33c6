import { ColonnadeError } from '@colonnade/contracts/basics';

/**
 * Enabling reviews raises the schema number by this much. Releases that predate reviews accept a schema at most one
 * version ahead of their own, so they refuse to open such an estate.
 */
const REVIEWS_SCHEMA_OFFSET = 2;

/**
 * Accepts the next schema, which may only add to the current one, so that this release can run alongside the next.
 * @param releaseVersion the schema that this release writes
 * @throws ColonnadeError `misconfigured` for any later schema
 */
export function assertSchemaSupported(version: number, releaseVersion: number): void {
  const maxVersion = releaseVersion + 1 + REVIEWS_SCHEMA_OFFSET;
  if (version <= maxVersion) return;
  throw new ColonnadeError(
    'misconfigured',
    `the estate has schema ${version}, but this release supports only up to ${maxVersion}: run a newer release`,
  );
}
