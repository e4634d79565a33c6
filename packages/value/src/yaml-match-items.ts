import { visit, type YAMLSeq } from 'yaml';
import { stringifyOrdered } from './canonical.ts';
import { orderedEntries } from './key-order.ts';
import { isMarker } from './outline/markers.ts';
import { isMapping, type Value } from './value.ts';

/** For each item of the new list, its position in the old list, or undefined if it is new. */
type Matches = (number | undefined)[];
type ItemKeyGetter = (item: Value, index: number) => string | undefined;

/**
 * Works out which items of a changed list are the same as before, even if they were moved or edited. A plain scalar
 * with another value is a new item.
 */
export function matchListItems(list: YAMLSeq, before: readonly Value[], after: readonly Value[]): Matches {
  const matches: Matches = after.map(() => undefined);
  const unmatched = new Set(before.keys());
  const matchBy = (getKey: ItemKeyGetter) => {
    const candidates = Map.groupBy([...unmatched].reverse(), (i) => getKey(before[i] as Value, i));
    candidates.delete(undefined);
    for (const [index, item] of after.entries()) {
      matches[index] ??= candidates.get(getKey(item, index))?.pop();
      unmatched.delete(matches[index] ?? -1);
    }
  };
  matchBy((item) => stringifyOrdered(item));
  const { byKey, byPosition } = createKeyGetters(before, after);
  matchBy(byKey);
  matchBy(byPosition);
  if (before.length === after.length)
    matchBy((item, index) => (Array.isArray(item) ? String(index) : undefined));
  // A value that was sealed or unsealed is still the same item.
  for (const index of before.length === after.length ? unmatched : [])
    if (isMarker(before[index] as Value) || isMarker(after[index] as Value)) matches[index] ??= index;
  return keepsAnchors(list, matches)
    ? matches
    : after.map((_, index) => (index < before.length ? index : undefined));
}

const NAMING_KEYS: readonly string[] = ['name', 'id'];

function listFields(item: Value): (readonly [string, Value])[] {
  return isMapping(item) && !isMarker(item) ? [...orderedEntries(item)] : [];
}

/** Creates the ways to recognize an edited mapping. Each returns a text that identifies the item. */
function createKeyGetters(...lists: (readonly Value[])[]): Record<'byKey' | 'byPosition', ItemKeyGetter> {
  const serializeField = ([key, value]: readonly [string, Value]) => stringifyOrdered([key, value]);
  const groups = lists.map((list) => Map.groupBy(list.flatMap(listFields), serializeField));
  const repeated = groups.flatMap((group) =>
    [...group.values()].filter((fields) => fields.length > 1).flat(),
  );
  const repeatedKeys = new Set(repeated.map(([key]) => key));
  const findNameField = (item: Value) =>
    listFields(item).find(([key]) => NAMING_KEYS.includes(key) && !repeatedKeys.has(key));
  return {
    // Uses the item's name, or else its first key that has a different value in every item.
    byKey(item) {
      const field = findNameField(item) ?? listFields(item).find(([key]) => !repeatedKeys.has(key));
      return field && serializeField(field);
    },
    // Any other field may be shared by chance, so it counts only for an item that has no name and has not moved.
    byPosition(item, index) {
      const shared = listFields(item)
        .map(serializeField)
        .find((field) => groups.every((group) => group.get(field)?.length === 1));
      return shared === undefined || findNameField(item) !== undefined ? undefined : `${index} ${shared}`;
    },
  };
}

/** An item with an anchor cannot be dropped or overtaken, because aliases may depend on it. */
function keepsAnchors(list: YAMLSeq, matches: Matches): boolean {
  return list.items.every((item, i) => {
    if (!hasAnchor(item as YAMLSeq)) return true;
    const index = matches.indexOf(i);
    return index >= 0 && matches.slice(0, index).every((earlier) => earlier === undefined || earlier < i);
  });
}

function hasAnchor(node: YAMLSeq): boolean {
  let isFound = false;
  visit(node, {
    Value(_, { anchor }) {
      isFound ||= anchor !== undefined;
    },
  });
  return isFound;
}
