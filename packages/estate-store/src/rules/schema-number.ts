import { ColonnadeError } from '@colonnade/contracts/basics';

/**
 * @param releaseVersion the schema that this release writes
 * @throws ColonnadeError `misconfigured` for any later schema
 */
export function assertSchemaSupported(version: number, releaseVersion: number): void {
  if (version <= releaseVersion) return;
  throw new ColonnadeError(
    'misconfigured',
    `the estate has schema ${version}, but this release supports only up to ${releaseVersion}: run a newer release`,
  );
}

export function notMigratedError(): ColonnadeError {
  return new ColonnadeError(
    'unavailable',
    'the estate has an older schema: start this version of pillar-api to migrate it',
  );
}
