import {
  GENERATED_PLACEHOLDER,
  isSecretStandIn,
  type MinionNameFacts,
  type OutlineResolution,
} from '@colonnade/merge';
import { isMapping, orderedEntries, stringifyCanonical, toOrderedObject, type Value } from '@colonnade/value';
import { decodeOutlineKey, getMarkerContent, getMarkerTag } from '@colonnade/value/outline';
import { joinPointer, SECRET_PLACEHOLDER } from '../schemas/keywords.ts';
import type { SchemaInstance } from '../schemas/new-violations.ts';

/** Matches the placeholder that `merging.ts` leaves in a string for a fact. */
const FACT = /\$\{colonnade:(minion|host|master)\}/gu;

/**
 * Converts a merged value for schema validation. Numeric keys, secrets and bytes become strings.
 * @param hasMarkers whether any layer has markers; if not, the value is used as is
 * @param facts undefined for a minion that does not exist yet
 */
export function toSchemaInstance(
  { value, isMarked }: OutlineResolution,
  hasMarkers: boolean,
  facts: MinionNameFacts | undefined,
): SchemaInstance {
  const unknown: string[] = [];
  // Each placeholder is different, so that a list of secrets satisfies `uniqueItems`.
  const createPlaceholder = (path: string, kind = 'unknown') => `${kind} ${unknown.push(path)}`;
  const convertText = (text: string, path: string) => {
    if (text.includes(GENERATED_PLACEHOLDER)) return createPlaceholder(path, SECRET_PLACEHOLDER);
    if (facts === undefined) return text.includes(`\${colonnade:`) ? createPlaceholder(path) : text;
    return text.replaceAll(FACT, (_, fact: keyof MinionNameFacts) => facts[fact]);
  };
  const convert = (node: Value, path: string): Value => {
    if (typeof node === 'string') return convertText(node, path);
    if (Array.isArray(node)) return node.map((item, i) => convert(item, `${path}/${i}`));
    if (!isMapping(node)) return node;
    const tag = isMarked ? getMarkerTag(node) : undefined;
    if (tag === '!int') return Number(getMarkerContent(node));
    if (tag !== undefined || isSecretStandIn(node)) return createPlaceholder(path, SECRET_PLACEHOLDER);
    return toOrderedObject(
      orderedEntries(node).map(([rawKey, member]) => {
        const key = isMarked ? String(decodeOutlineKey(rawKey)) : rawKey;
        return [key, convert(member, joinPointer(path, key))];
      }),
    );
  };
  return { json: stringifyCanonical(hasMarkers ? convert(value, '') : value), unknown };
}
