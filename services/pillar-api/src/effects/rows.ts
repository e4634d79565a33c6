import { hash } from 'node:crypto';
import { type Change, type Effects, SECRET_MASK } from '@colonnade/contracts';
import { isStandIn, type Resolution } from '@colonnade/merge';
import {
  entriesOf,
  isMapping,
  objectOf,
  orderedText,
  type Value,
  type ValueObject,
  valuesIdentical,
} from '@colonnade/value';
import { isMarker, outlineOf, plainOf, type Step, writeReference } from '@colonnade/value/outline';
import { diffValues, everyChange } from '../history/diff.ts';

/** A difference in a minion's pillar. Equal differences have the same key. */
export type Row = {
  key: string;
  bytes: number;
  shown: Pick<Effects['changes'][number], 'path' | 'before' | 'after' | 'secret'>;
};

/** Secret placeholders become strings with this prefix, so that the diff treats them as opaque. */
const SECRET_PREFIX = '\0secret ';

/**
 * Diffs two merged values of one name. A side is undefined if the minion does not receive the name.
 * @param isExact lists every difference, and tells different secrets apart. Such rows show only their paths
 */
export function diffName(
  name: string,
  before: Resolution | undefined,
  after: Resolution | undefined,
  isExact = false,
): { rows: Row[]; more: boolean } {
  const [left, right] = [before && toComparable(before), after && toComparable(after)];
  const { changes, more } =
    left === undefined || right === undefined
      ? { changes: left === right ? [] : [{ path: '', before: left, after: right }], more: false }
      : isExact
        ? { changes: [...everyChange(left, right)], more: false }
        : diffValues(left, right);
  const toRow = isExact ? toExactRow : toMaskedRow;
  return {
    rows: changes.map((change) => toRow(writeReference(name, stepsOf(change.path, left)), change)),
    more,
  };
}

function toComparable({ value, isSecret, isMarked }: Resolution): Value {
  const outline = isMarked ? value : outlineOf(value);
  return isSecret
    ? replaceDeep(outline, (part) => (isStandIn(part) ? SECRET_PREFIX + orderedText(part) : undefined))
    : outline;
}

/** Secrets are masked before rows are compared, so minions with different secrets share a row. */
function toMaskedRow(path: string, { before, after }: Pick<Change, 'before' | 'after'>): Row {
  const [hadSecret, hasSecret] = [before, after].map(containsSecret);
  const shown: Row['shown'] = { path };
  if (before !== undefined) shown.before = maskPreviousValue(before, after);
  if (after !== undefined) shown.after = maskSecrets(after);
  // Two mappings share a row only if their keys were reordered. A field that also changed has a row of its own.
  const isReordered = hasFields(before) && hasFields(after);
  if ((hadSecret || hasSecret) && !isReordered)
    shown.secret = hadSecret && hasSecret ? 'changed' : hasSecret ? 'gained' : 'lost';
  const text = orderedText(objectOf(Object.entries(shown) as [string, Value][]));
  return { key: hash('sha256', text), bytes: text.length, shown };
}

function toExactRow(path: string, { before, after }: Pick<Change, 'before' | 'after'>): Row {
  const sides = [before, after].map((side) => (side === undefined ? [] : [side]));
  return { key: hash('sha256', orderedText([path, ...sides])), bytes: 0, shown: { path } };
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
  return plainOf(masked) ?? masked;
}

/** Also masks the parts of an old value that may be becoming secret. */
function maskPreviousValue(before: Value, after: Value | undefined): Value {
  const hide = (previous: Value, current: Value | undefined): Value => {
    if (current === undefined || !containsSecret(current) || valuesIdentical(previous, current))
      return previous;
    if (!hasFields(previous) || !hasFields(current)) return SECRET_PREFIX;
    return objectOf(
      entriesOf(previous).map(([key, part]) => [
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
    ? objectOf(entriesOf(value).map(([key, part]) => [key, replaceDeep(part, replacer)]))
    : value;
}

/**
 * Converts a JSON pointer to path steps. It needs the value, because a pointer doesn't distinguish list indexes from
 * keys.
 */
export function stepsOf(pointer: string, root: Value | undefined): Step[] {
  let node = root;
  const steps: Step[] = [];
  for (const part of pointer.split('/').slice(1)) {
    const key = part.replaceAll('~1', '/').replaceAll('~0', '~');
    steps.push(Array.isArray(node) ? Number(key) : key);
    node = (node as ValueObject | undefined)?.[key];
  }
  return steps;
}
