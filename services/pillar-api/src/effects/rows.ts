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
const SECRET = '\0secret ';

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
  const [left, right] = [before && comparable(before), after && comparable(after)];
  const { changes, more } =
    left === undefined || right === undefined
      ? { changes: left === right ? [] : [{ path: '', before: left, after: right }], more: false }
      : isExact
        ? { changes: [...everyChange(left, right)], more: false }
        : diffValues(left, right);
  const toRow = isExact ? exactRowOf : rowOf;
  return {
    rows: changes.map((change) => toRow(writeReference(name, stepsOf(change.path, left)), change)),
    more,
  };
}

function comparable({ value, isSecret, isMarked }: Resolution): Value {
  const outline = isMarked ? value : outlineOf(value);
  return isSecret
    ? replace(outline, (part) => (isStandIn(part) ? SECRET + orderedText(part) : undefined))
    : outline;
}

/** Secrets are masked before rows are compared, so minions with different secrets share a row. */
function rowOf(path: string, { before, after }: Pick<Change, 'before' | 'after'>): Row {
  const [had, has] = [before, after].map(holdsSecret);
  const shown: Row['shown'] = { path };
  if (before !== undefined) shown.before = maskedBefore(before, after);
  if (after !== undefined) shown.after = masked(after);
  // Two mappings share a row only if their keys were reordered. A field that also changed has a row of its own.
  const isReordered = hasFields(before) && hasFields(after);
  if ((had || has) && !isReordered) shown.secret = had && has ? 'changed' : has ? 'gained' : 'lost';
  const text = orderedText(objectOf(Object.entries(shown) as [string, Value][]));
  return { key: hash('sha256', text), bytes: text.length, shown };
}

function exactRowOf(path: string, { before, after }: Pick<Change, 'before' | 'after'>): Row {
  const sides = [before, after].map((side) => (side === undefined ? [] : [side]));
  return { key: hash('sha256', orderedText([path, ...sides])), bytes: 0, shown: { path } };
}

function isSecretText(value: Value | undefined): boolean {
  return typeof value === 'string' && value.startsWith(SECRET);
}

function holdsSecret(value: Value | undefined): boolean {
  return typeof value === 'object' && value !== null
    ? Object.values(value).some(holdsSecret)
    : isSecretText(value);
}

function masked(outline: Value): Value {
  const shown = replace(outline, (part) => (isSecretText(part) ? SECRET_MASK : undefined));
  return plainOf(shown) ?? shown;
}

/** Also masks the parts of an old value that may be becoming secret. */
function maskedBefore(before: Value, after: Value | undefined): Value {
  const hide = (was: Value, is: Value | undefined): Value => {
    if (is === undefined || !holdsSecret(is) || valuesIdentical(was, is)) return was;
    if (!hasFields(was) || !hasFields(is)) return SECRET;
    return objectOf(
      entriesOf(was).map(([key, part]) => [key, hide(part, Object.hasOwn(is, key) ? is[key] : undefined)]),
    );
  };
  return masked(hide(before, after));
}

function hasFields(value: Value | undefined): value is ValueObject {
  return isMapping(value) && !isMarker(value);
}

function replace(value: Value, by: (part: Value) => Value | undefined): Value {
  const other = by(value);
  if (other !== undefined) return other;
  if (Array.isArray(value)) return value.map((item) => replace(item, by));
  return isMapping(value) ? objectOf(entriesOf(value).map(([key, part]) => [key, replace(part, by)])) : value;
}

/**
 * Converts a JSON pointer to path steps. It needs the value, because a pointer doesn't distinguish list indexes from
 * keys.
 */
export function stepsOf(pointer: string, whole: Value | undefined): Step[] {
  let at = whole;
  const steps: Step[] = [];
  for (const part of pointer.split('/').slice(1)) {
    const key = part.replaceAll('~1', '/').replaceAll('~0', '~');
    steps.push(Array.isArray(at) ? Number(key) : key);
    at = (at as ValueObject | undefined)?.[key];
  }
  return steps;
}
