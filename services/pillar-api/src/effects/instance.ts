import { type Facts, GENERATED_TEXT, isStandIn, type Resolution } from '@colonnade/merge';
import { canonicalText, entriesOf, isMapping, objectOf, type Value } from '@colonnade/value';
import { contentOf, readKey, tagOf } from '@colonnade/value/outline';
import { pointer } from '../schemas/keywords.ts';
import type { Instance } from '../schemas/new-faults.ts';

/** How `merging.ts` leaves a fact in a text. */
const FACT = /\$\{colonnade:(minion|host|master)\}/gu;

/**
 * A merged value as a schema sees it. Number keys become text, and so do secrets and bytes.
 * @param hasMarkers whether a layer has any; otherwise the value is taken as it is
 * @param facts undefined for a minion that does not exist yet
 */
export function instanceOf(
  { value, isMarked }: Resolution,
  hasMarkers: boolean,
  facts: Facts | undefined,
): Instance {
  const unknown: string[] = [];
  // The texts differ, so that a list of secrets has unique items.
  const standIn = (at: string) => `unknown ${unknown.push(at)}`;
  const convertText = (text: string, at: string) => {
    if (text.includes(GENERATED_TEXT)) return standIn(at);
    if (facts === undefined) return text.includes(`\${colonnade:`) ? standIn(at) : text;
    return text.replaceAll(FACT, (_, fact: keyof Facts) => facts[fact]);
  };
  const convert = (part: Value, at: string): Value => {
    if (typeof part === 'string') return convertText(part, at);
    if (Array.isArray(part)) return part.map((item, i) => convert(item, `${at}/${i}`));
    if (!isMapping(part)) return part;
    const tag = isMarked ? tagOf(part) : undefined;
    if (tag === '!int') return Number(contentOf(part));
    if (tag !== undefined || isStandIn(part)) return standIn(at);
    return objectOf(
      entriesOf(part).map(([written, member]) => {
        const key = isMarked ? String(readKey(written)) : written;
        return [key, convert(member, pointer(at, key))];
      }),
    );
  };
  return { json: canonicalText(hasMarkers ? convert(value, '') : value), unknown };
}
