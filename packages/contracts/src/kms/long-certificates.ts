import { isMapping, type Value } from '@colonnade/value';
import { describeFieldPath, getMarkerContent, listMarkers } from '@colonnade/value/outline';
import { parseDurationMs } from '../pillars/recipes.ts';

/** Apple's limit for server certificates. Ours are backdated, so one that is valid for exactly this long exceeds it. */
const APPLE_LIMIT_MS = parseDurationMs('825d');

/** Warns about the certificate recipes that a change gives too long a lifetime. They are still accepted. */
export function getCertificateLifetimeWarnings(
  name: string,
  before: Value = null,
  after: Value = null,
): string[] {
  const listWarnings = (outline: Value) =>
    listMarkers(outline).flatMap(({ tag, marker, path }) => {
      const recipe = getMarkerContent(marker);
      const valid = tag === '!generate' && isMapping(recipe) ? recipe.valid : undefined;
      return typeof valid === 'string' && parseDurationMs(valid) >= APPLE_LIMIT_MS
        ? `the certificate at ${describeFieldPath(path, name)} has valid: ${valid}, but macOS and iOS reject server certificates of 825 days or more. Colonnade renews certificates automatically, so use a shorter time`
        : [];
    });
  const previousWarnings = listWarnings(before);
  return listWarnings(after).filter((warning) => !previousWarnings.includes(warning));
}
