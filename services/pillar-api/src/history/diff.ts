import { type Change, LIMITS } from '@colonnade/contracts';
import { canonicalBytes, entriesOf, type Value, valuesIdentical } from '@colonnade/value';

export type Diff = { changes: Change[]; more: boolean };
type IsLeaf = (value: Value) => boolean;

/**
 * Where two values differ: objects key by key, lists place by place, so that something put in at the front of a list
 * changes all places behind it. `1` and `1.0` differ.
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
  const [left, right] = [before, after].map((one) => (isLeaf(one) ? undefined : childrenOf(one)));
  if (left === undefined || right === undefined || Array.isArray(before) !== Array.isArray(after)) {
    yield { path, before, after };
    return;
  }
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

function childrenOf(value: Value): Map<string, Value> | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  return new Map(Array.isArray(value) ? value.map((item, i) => [String(i), item]) : entriesOf(value));
}

/** RFC 6901 */
function escapeKey(key: string): string {
  return key.replaceAll('~', '~0').replaceAll('/', '~1');
}

function sizeOf({ path, before, after }: Change): number {
  const values = [before, after].filter((value) => value !== undefined);
  return path.length + values.reduce<number>((sum, value) => sum + canonicalBytes(value).length, 0);
}
