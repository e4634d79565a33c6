// The export corrects today's minions with values that apply after the files' collections, and that hide later edits.
import {
  FILE_COLLECTION_INFIX,
  type FileScope,
  formatQuantity,
  formatShortList,
  isExportStopPillarName,
  MERGE_OPTIONS_PILLAR,
  ORDER_COLLECTION_INFIX,
  SAME_COLLECTION_INFIX,
  UNPROVED_SUFFIX,
} from '@colonnade/contracts';
import type { MinionRecord, PillarRecord } from '@colonnade/estate-store';
import { isMapping, type Value, type ValueObject, valuesEqualWithKeyOrder } from '@colonnade/value';
import { describeFieldPath, findField, getMarkerTag } from '@colonnade/value/outline';
import { getPillarAsOutline } from '../effects/pillar-content.ts';
import type { ComparisonContext } from './comparison.ts';
import { toMinionScope, toScopedPillarKey } from './owned-estate.ts';

/** `after` is undefined for a removed key. */
type FieldEdit = { keys: string[]; after: Value | undefined };
type PillarEdit = { collection: string; name: string; fields: FieldEdit[] };
/** Returns a pillar as the plan leaves it. A whole secret is null, because it may hide anything. */
type OutlineLookup = (scope: FileScope, name: string) => Value | undefined;

const MAX_LISTED_MINIONS = 20;
const MAX_LISTED_PLACES = 5;

/** Adds a note for each edit of an exported file that doesn't reach all members of its collection. */
export function addMissedMinionNotes(comparison: ComparisonContext): void {
  const findOutline = createOutlineLookup(comparison);
  for (const { scope, pillar, before, after } of comparison.differences) {
    if (scope.kind !== 'collection' || !scope.id.includes(FILE_COLLECTION_INFIX)) continue;
    if (pillar === undefined || isExportStopPillarName(pillar.name)) continue;
    const edit = { collection: scope.id, name: pillar.name, fields: listFieldEdits(before, after, []) };
    const misses = [...comparison.estate.minions.values()]
      .filter(({ collections }) => collections.includes(scope.id))
      .flatMap((minion) => findMisses(comparison, findOutline, edit, minion));
    if (misses.length > 0) comparison.notes.push(describeMisses(edit, misses));
  }
}

function createOutlineLookup({ estate, differences }: ComparisonContext): OutlineLookup {
  const outlines = new Map<string, Value | undefined>();
  for (const { scope, pillar, after } of differences)
    if (pillar) outlines.set(toScopedPillarKey(scope, pillar.name), after);
  const toOutline = (pillar: PillarRecord | undefined) => pillar && (getPillarAsOutline(pillar) ?? null);
  return (scope, name) => {
    const key = toScopedPillarKey(scope, name);
    if (!outlines.has(key)) outlines.set(key, toOutline(estate.pillars.get(key)?.pillar));
    return outlines.get(key);
  };
}

function listFieldEdits(before: Value | undefined, after: Value | undefined, keys: string[]): FieldEdit[] {
  const previous = before ?? {};
  if (!hasFields(previous) || !hasFields(after)) return isSame(before, after) ? [] : [{ keys, after }];
  return Object.keys({ ...previous, ...after }).flatMap((key) =>
    listFieldEdits(getField(previous, key), getField(after, key), [...keys, key]),
  );
}

function findMisses(
  { estate }: ComparisonContext,
  findOutline: OutlineLookup,
  { collection, name, fields }: PillarEdit,
  minion: MinionRecord,
) {
  const toScope = (id: string): FileScope => ({ kind: 'collection', id });
  const isFrozen = (id: string) => estate.collections.get(id)?.name.endsWith(UNPROVED_SUFFIX) === true;
  const replacesWhole = (scope: FileScope) =>
    findField(findOutline(scope, MERGE_OPTIONS_PILLAR) ?? null, [name])?.value === 'whole';
  const overriding = minion.collections
    .slice(minion.collections.indexOf(collection) + 1)
    .filter((id) => isFrozen(id) || id.startsWith(minion.master + SAME_COLLECTION_INFIX))
    .map(toScope);
  // Otherwise, a minion's own pillars are overrides that somebody meant.
  if (minion.collections.some(isFrozen) || replacesWhole(toMinionScope(minion)))
    overriding.push(toMinionScope(minion));
  const ordering = minion.collections
    .filter((id) => id.startsWith(minion.master + ORDER_COLLECTION_INFIX))
    .map(toScope);
  return fields.flatMap(({ keys, after }) => {
    const findValue = (scope: FileScope) => findOverride(findOutline(scope, name), keys);
    const winner = [...(after === undefined ? ordering : []), ...overriding].findLast(
      (scope) => findValue(scope) !== undefined || replacesWhole(scope),
    );
    if (winner === undefined) return [];
    const value = findValue(winner);
    if (isSame(getMarkerTag(value ?? null) === '!remove' ? undefined : value, after)) return [];
    // A placeholder above the edited key is replaced like any other scalar.
    if (ordering.includes(winner) && !findField(findOutline(winner, name) ?? null, keys)) return [];
    const place = winner.kind === 'minion' ? 'their own pillars' : winner.id;
    return [{ minion: minion.id, path: describeFieldPath(keys, name), place }];
  });
}

/** Returns the value at these keys, or a scalar above them, which replaces everything below it. */
function findOverride(outline: Value | undefined, keys: readonly string[]): Value | undefined {
  return keys.reduce<Value | undefined>(
    (node, key) => (hasFields(node) ? getField(node, key) : node),
    outline,
  );
}

function describeMisses({ collection }: PillarEdit, misses: ReturnType<typeof findMisses>): string {
  const list = (field: 'minion' | 'path' | 'place') => [...new Set(misses.map((miss) => miss[field]))].sort();
  const minions = list('minion');
  const paths = formatShortList(list('path'), MAX_LISTED_PLACES);
  const missed = `${formatQuantity(minions.length, 'minion')} (${formatShortList(minions, MAX_LISTED_MINIONS)})`;
  const places = formatShortList(list('place'), MAX_LISTED_PLACES);
  return `The change to ${paths} in ${collection} misses ${missed}. To reach them, also edit ${places}.`;
}

function hasFields(value: Value | undefined): value is ValueObject {
  return isMapping(value) && getMarkerTag(value) === undefined;
}

function getField(mapping: ValueObject, key: string): Value | undefined {
  return Object.hasOwn(mapping, key) ? mapping[key] : undefined;
}

function isSame(a: Value | undefined, b: Value | undefined): boolean {
  return a === undefined || b === undefined ? a === b : valuesEqualWithKeyOrder(a, b);
}
