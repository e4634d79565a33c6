// List items have no keys, so they are matched by content when checking whether a secret has moved.
import { canonicalText, isMapping, type Value } from '@colonnade/value';
import { memberOf, type Tag, tagOf } from '@colonnade/value/outline';

/** An item's plain fields by path, and the paths of its secrets. Each step of a path ends with a newline. */
type Fields = { plain: Map<string, string>; secrets: string[] };

const SECRET_TAGS: readonly (Tag | undefined)[] = ['!sealed', '!generate', '!secret-ref', '!secret-text'];
const [UNLIKE, OVERLAPPING, EQUAL] = [0, 1, 2];

/**
 * Returns each item's previous index. Equal items are paired first, so that reordering needs no permission, and the
 * rest are paired in order. An item with a secret stays unpaired if it takes on the plain fields of another item.
 */
export function pairItems(before: readonly Value[], after: readonly Value[]): (number | undefined)[] {
  const byText = Map.groupBy(before.keys(), (at) => canonicalText(before[at] as Value));
  const equal = after.map((item) => byText.get(canonicalText(item))?.shift());
  const rest = new Set(before.keys()).difference(new Set(equal)).values();
  let earlier: Fields[] | undefined;
  return after.map((item, i) => {
    const at = equal[i] ?? rest.next().value;
    if (at === undefined || at === equal[i]) return at;
    earlier ??= before.map((one) => fieldsOf(one));
    return imitates(fieldsOf(item), earlier[at] as Fields, earlier) ? undefined : at;
  });
}

/** Whether an edited item that holds a secret now resembles one of the `others` more than its previous version. */
function imitates(item: Fields, former: Fields, others: readonly Fields[]): boolean {
  if (item.secrets.length === 0) return false;
  const own = likeness(item, former);
  if (own === EQUAL) return false;
  return others.some((other) => likeness(item, other) > Math.max(own, likeness(former, other)));
}

/**
 * Compares two items' plain fields, skipping paths where either has a secret. They overlap if one has all the fields of
 * the other.
 */
function likeness(a: Fields, b: Fields): number {
  const outside = ({ plain }: Fields, { secrets }: Fields) =>
    [...plain].filter(([path]) => !secrets.some((secret) => path.startsWith(secret)));
  const [ofA, ofB] = [outside(a, b), outside(b, a)];
  const shared = ofA.filter(([path, text]) => b.plain.get(path) === text).length;
  if (shared === 0 || shared < Math.min(ofA.length, ofB.length)) return UNLIKE;
  return ofA.length === ofB.length ? EQUAL : OVERLAPPING;
}

function fieldsOf(value: Value, path = '', fields: Fields = { plain: new Map(), secrets: [] }): Fields {
  if (SECRET_TAGS.includes(tagOf(value))) fields.secrets.push(path);
  else if (Array.isArray(value))
    for (const [i, one] of value.entries()) fieldsOf(one, `${path}${i}\n`, fields);
  else if (isMapping(value) && tagOf(value) === undefined)
    for (const key of Object.keys(value))
      fieldsOf(memberOf(value, key), `${path}${JSON.stringify(key)}\n`, fields);
  else fields.plain.set(path, canonicalText(value));
  return fields;
}
