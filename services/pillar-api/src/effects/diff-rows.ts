import { hash } from 'node:crypto';
import { type Effects, SECRET_MASK, type ValueChange } from '@colonnade/contracts';
import { isSecretStandIn, type OutlineResolution } from '@colonnade/merge';
import {
  isMapping,
  orderedEntries,
  stringifyOrdered,
  toOrderedObject,
  type Value,
  type ValueObject,
  valuesEqualWithKeyOrder,
} from '@colonnade/value';
import {
  formatReference,
  isMarker,
  outlineToValue,
  type PathStep,
  valueToOutline,
} from '@colonnade/value/outline';
import { diffValues, iterateChanges } from '../history/diff.ts';

/** A difference in a minion's pillar. Equal differences have the same key. */
export type PillarDiffRow = {
  key: string;
  bytes: number;
  shown: Pick<Effects['changes'][number], 'path' | 'before' | 'after' | 'secret' | 'withheld'>;
};

/** Secret placeholders become strings with this prefix, so that the diff treats them as opaque. */
const SECRET_PREFIX = '\0secret ';

/**
 * Diffs two merged values of one name. A side is undefined if the minion does not receive the name.
 * @param isExact lists every difference, and tells different secrets apart. Such rows show only their paths
 */
export function diffMergedPillar(
  name: string,
  before: OutlineResolution | undefined,
  after: OutlineResolution | undefined,
  isExact = false,
): { rows: PillarDiffRow[]; more: boolean } {
  const left = before && toComparable(before);
  const right = after && toComparable(after);
  const { changes, more } =
    left === undefined || right === undefined
      ? { changes: left === right ? [] : [{ path: '', before: left, after: right }], more: false }
      : isExact
        ? { changes: [...iterateChanges(left, right)], more: false }
        : diffValues(left, right);
  const toRow = isExact ? toExactRow : toMaskedRow;
  return {
    rows: changes.map((change) => toRow(formatReference(name, pointerToSteps(change.path, left)), change)),
    more,
  };
}

function toComparable({ value, isSecret, isMarked }: OutlineResolution): Value {
  const outline = isMarked ? value : valueToOutline(value);
  return isSecret
    ? replaceDeep(outline, (part) =>
        isSecretStandIn(part) ? SECRET_PREFIX + stringifyOrdered(part) : undefined,
      )
    : outline;
}

/** Secrets are masked before rows are compared, so minions with different secrets share a row. */
function toMaskedRow(path: string, { before, after }: Pick<ValueChange, 'before' | 'after'>): PillarDiffRow {
  const hadSecret = containsSecret(before);
  const hasSecret = containsSecret(after);
  const shown: PillarDiffRow['shown'] = { path };
  if (before !== undefined) shown.before = maskPreviousValue(before, after);
  if (after !== undefined) shown.after = maskSecrets(after);
  // Two mappings share a row only if their keys were reordered. A field that also changed has a row of its own.
  const isReordered = hasFields(before) && hasFields(after);
  if ((hadSecret || hasSecret) && !isReordered)
    shown.secret = hadSecret && hasSecret ? 'changed' : hasSecret ? 'gained' : 'lost';
  const text = stringifyOrdered(toOrderedObject(Object.entries(shown) as [string, Value][]));
  return { key: hash('sha256', text), bytes: text.length, shown };
}

function toExactRow(path: string, { before, after }: Pick<ValueChange, 'before' | 'after'>): PillarDiffRow {
  const sides = [before, after].map((side) => (side === undefined ? [] : [side]));
  return { key: hash('sha256', stringifyOrdered([path, ...sides])), bytes: 0, shown: { path } };
}

function isSecretText(value: Value | undefined): boolean {
  return typeof value === 'string' && value.startsWith(SECRET_PREFIX);
}

function containsSecret(value: Value | undefined): boolean {
  return typeof value === 'object' && value !== null
    ? Object.values(value).some(containsSecret)
    : isSecretText(value);
}

function maskSecrets(outline: Value): Value {
  const masked = replaceDeep(outline, (part) => (isSecretText(part) ? SECRET_MASK : undefined));
  return outlineToValue(masked) ?? masked;
}

/** Also masks the parts of an old value that may be becoming secret. */
function maskPreviousValue(before: Value, after: Value | undefined): Value {
  const hide = (previous: Value, current: Value | undefined): Value => {
    if (current === undefined || !containsSecret(current) || valuesEqualWithKeyOrder(previous, current))
      return previous;
    if (!hasFields(previous) || !hasFields(current)) return SECRET_PREFIX;
    return toOrderedObject(
      orderedEntries(previous).map(([key, part]) => [
        key,
        hide(part, Object.hasOwn(current, key) ? current[key] : undefined),
      ]),
    );
  };
  return maskSecrets(hide(before, after));
}

function hasFields(value: Value | undefined): value is ValueObject {
  return isMapping(value) && !isMarker(value);
}

function replaceDeep(value: Value, replacer: (part: Value) => Value | undefined): Value {
  const replacement = replacer(value);
  if (replacement !== undefined) return replacement;
  if (Array.isArray(value)) return value.map((item) => replaceDeep(item, replacer));
  return isMapping(value)
    ? toOrderedObject(orderedEntries(value).map(([key, part]) => [key, replaceDeep(part, replacer)]))
    : value;
}

/**
 * Converts a JSON pointer to path steps. It needs the value, because a pointer doesn't distinguish list indexes from
 * keys.
 */
export function pointerToSteps(pointer: string, root: Value | undefined): PathStep[] {
  let node = root;
  const steps: PathStep[] = [];
  for (const part of pointer.split('/').slice(1)) {
    const key = part.replaceAll('~1', '/').replaceAll('~0', '~');
    steps.push(Array.isArray(node) ? Number(key) : key);
    node = (node as ValueObject | undefined)?.[key];
  }
  return steps;
}
