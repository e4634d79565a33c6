import { matchesGlob } from '@colonnade/contracts';
import { isMapping, stringifyCanonical, type Value } from '@colonnade/value';

/**
 * Matches a fact as Salt matches a grain: in lowercase, by its text, by any item of a list, or by any key of a mapping.
 */
export function matchesLikePattern(fact: Value, pattern: string): boolean {
  const glob = pattern.toLowerCase();
  return toGlobMatchableStrings(fact).some((text) => matchesGlob(glob, text));
}

export function toGlobMatchableStrings(fact: Value): string[] {
  const texts = Array.isArray(fact)
    ? fact.flatMap((item) => [toPythonString(item), ...listMappingKeys(item)])
    : isMapping(fact)
      ? listMappingKeys(fact)
      : [toPythonString(fact)];
  return texts.map((text) => text.toLowerCase());
}

function listMappingKeys(value: Value): string[] {
  return isMapping(value) ? Object.keys(value) : [];
}

/** Python's text for a scalar. A list or mapping inside a list is written as JSON, which differs in punctuation. */
function toPythonString(value: Value): string {
  if (value === null) return 'None';
  return typeof value === 'string' ? value : stringifyCanonical(value);
}
