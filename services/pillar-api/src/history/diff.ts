import { LIMITS, type ValueChange } from '@colonnade/contracts';
import { toCanonicalBytes, type Value } from '@colonnade/value';
import { findDifferences, type IsLeaf } from '@colonnade/value/diff';

export type ValueDiff = { changes: ValueChange[]; more: boolean };

/**
 * Lists the differences between two values, with JSON Pointer paths.
 * @returns at most LIMITS.diffChanges changes, totaling at most LIMITS.diffBytes
 */
export function diffValues(before: Value, after: Value, isLeaf?: IsLeaf): ValueDiff {
  const changes: ValueChange[] = [];
  let bytes = 0;
  for (const change of iterateChanges(before, after, isLeaf)) {
    bytes += measureChange(change);
    if (changes.length === LIMITS.diffChanges || bytes > LIMITS.diffBytes) return { changes, more: true };
    changes.push(change);
  }
  return { changes, more: false };
}

/** Like `diffValues`, but without limits. */
export function* iterateChanges(
  before: Value,
  after: Value,
  isLeaf: IsLeaf = () => false,
): Generator<ValueChange> {
  for (const { steps, ...sides } of findDifferences(before, after, isLeaf))
    yield { path: steps.map((step) => `/${escapeKey(String(step))}`).join(''), ...sides };
}

/** RFC 6901 */
function escapeKey(key: string): string {
  return key.replaceAll('~', '~0').replaceAll('/', '~1');
}

function measureChange({ path, before, after }: ValueChange): number {
  const values = [before, after].filter((value) => value !== undefined);
  return path.length + values.reduce<number>((sum, value) => sum + toCanonicalBytes(value).length, 0);
}
