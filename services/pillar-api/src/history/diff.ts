import { type Change, LIMITS } from '@colonnade/contracts';
import {
  canonicalBytes,
  entriesOf,
  isMapping,
  orderedText,
  type Value,
  valuesIdentical,
} from '@colonnade/value';
import { diffArrays } from 'diff';

export type Diff = { changes: Change[]; more: boolean };
type IsLeaf = (value: Value) => boolean;

/**
 * Where two values differ: objects key by key, lists by their longest common part. A removed item has its
 * old position, and any other its new one. `1` and `1.0` differ.
 * @param isLeaf says which mappings are compared whole, such as markers
 * @returns at most LIMITS.diffChanges of them, and LIMITS.diffBytes
 */
export function diffValues(before: Value, after: Value, isLeaf: IsLeaf = () => false): Diff {
  const changes: Change[] = [];
  let bytes = 0;
  for (const change of walk('', before, after, isLeaf)) {
    bytes += sizeOf(change);
    if (changes.length === LIMITS.diffChanges || bytes > LIMITS.diffBytes) return { changes, more: true };
    changes.push(change);
  }
  return { changes, more: false };
}

function* walk(path: string, before: Value, after: Value, isLeaf: IsLeaf): Generator<Change> {
  if (valuesIdentical(before, after)) return;
  if (Array.isArray(before) && Array.isArray(after)) return yield* walkLists(path, before, after, isLeaf);
  if (!isMapping(before) || !isMapping(after) || isLeaf(before) || isLeaf(after)) {
    yield { path, before, after };
    return;
  }
  const [left, right] = [new Map(entriesOf(before)), new Map(entriesOf(after))];
  for (const [key, value] of left) {
    const at = `${path}/${escapeKey(key)}`;
    const other = right.get(key);
    if (other === undefined) yield { path: at, before: value };
    else yield* walk(at, value, other, isLeaf);
  }
  for (const [key, value] of right) {
    if (!left.has(key)) yield { path: `${path}/${escapeKey(key)}`, after: value };
  }
  // A new order of keys is a change too, because a template may loop over the mapping.
  const stayed = [...left.keys()].filter((key) => right.has(key));
  const now = [...right.keys()].filter((key) => left.has(key));
  if (stayed.some((key, i) => key !== now[i])) yield { path, before, after };
}

/** Finding the common part takes square time. Beyond this many edits, lists are compared place by place. */
const MAX_EDITS = 200;

function* walkLists(path: string, before: Value[], after: Value[], isLeaf: IsLeaf): Generator<Change> {
  const parts =
    diffArrays(before.map(orderedText), after.map(orderedText), { maxEditLength: MAX_EDITS }) ?? [];
  let [i, j] = [0, 0];
  /** The items up to these ends differ. As many as both lists have there count as changed. */
  function* differUpTo(endBefore: number, endAfter: number): Generator<Change> {
    for (; i < endBefore && j < endAfter; i++, j++)
      yield* walk(`${path}/${j}`, before[i] as Value, after[j] as Value, isLeaf);
    for (; i < endBefore; i++) yield { path: `${path}/${i}`, before: before[i] as Value };
    for (; j < endAfter; j++) yield { path: `${path}/${j}`, after: after[j] as Value };
  }
  let [seenBefore, seenAfter] = [0, 0];
  for (const { added, removed, count } of parts) {
    const isCommon = !added && !removed;
    if (isCommon) yield* differUpTo(seenBefore, seenAfter);
    if (!added) seenBefore += count;
    if (!removed) seenAfter += count;
    if (isCommon) [i, j] = [seenBefore, seenAfter];
  }
  yield* differUpTo(before.length, after.length);
}

/** RFC 6901 */
function escapeKey(key: string): string {
  return key.replaceAll('~', '~0').replaceAll('/', '~1');
}

function sizeOf({ path, before, after }: Change): number {
  const values = [before, after].filter((value) => value !== undefined);
  return path.length + values.reduce<number>((sum, value) => sum + canonicalBytes(value).length, 0);
}
