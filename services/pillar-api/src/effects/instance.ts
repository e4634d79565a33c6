import { type Facts, GENERATED_TEXT, isStandIn, type Resolution } from '@colonnade/merge';
import { canonicalText, entriesOf, isMapping, objectOf, type Value } from '@colonnade/value';
import { contentOf, readKey, tagOf } from '@colonnade/value/outline';
import { pointer, SECRET_STAND_IN } from '../schemas/keywords.ts';
import type { Instance } from '../schemas/new-faults.ts';

/** Matches the placeholder that `merging.ts` leaves in a string for a fact. */
const FACT = /\$\{colonnade:(minion|host|master)\}/gu;

/**
 * Converts a merged value for schema validation. Numeric keys, secrets and bytes become strings.
 * @param hasMarkers whether any layer has markers; if not, the value is used as is
 * @param facts undefined for a minion that does not exist yet
 */
export function instanceOf(
  { value, isMarked }: Resolution,
  hasMarkers: boolean,
  facts: Facts | undefined,
): Instance {
  const unknown: string[] = [];
  // Each placeholder is different, so that a list of secrets satisfies `uniqueItems`.
  const createPlaceholder = (path: string, kind = 'unknown') => `${kind} ${unknown.push(path)}`;
  const convertText = (text: string, path: string) => {
    if (text.includes(GENERATED_TEXT)) return createPlaceholder(path, SECRET_STAND_IN);
    if (facts === undefined) return text.includes(`\${colonnade:`) ? createPlaceholder(path) : text;
    return text.replaceAll(FACT, (_, fact: keyof Facts) => facts[fact]);
  };
  const convert = (node: Value, path: string): Value => {
    if (typeof node === 'string') return convertText(node, path);
    if (Array.isArray(node)) return node.map((item, i) => convert(item, `${path}/${i}`));
    if (!isMapping(node)) return node;
    const tag = isMarked ? tagOf(node) : undefined;
    if (tag === '!int') return Number(contentOf(node));
    if (tag !== undefined || isStandIn(node)) return createPlaceholder(path, SECRET_STAND_IN);
    return objectOf(
      entriesOf(node).map(([rawKey, member]) => {
        const key = isMarked ? String(readKey(rawKey)) : rawKey;
        return [key, convert(member, pointer(path, key))];
      }),
    );
  };
  return { json: canonicalText(hasMarkers ? convert(value, '') : value), unknown };
}
