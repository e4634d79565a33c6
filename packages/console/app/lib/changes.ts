// Describes the differences between two values, path by path.
import { type BeforeAfterOutlines, buildValueChangeDisplay } from '@colonnade/value/changes';
import { findDifferences, type ValueDifference } from '@colonnade/value/diff';
import { escapeInvisible, isMapping, type Value } from '@colonnade/value/json';
import { describeFieldPath, formatFieldPath, isMarker, valueToOutline } from '@colonnade/value/outline';
import { formatField, formatShortValue, isWholeSecret, toValueHolder, type ValueHolder } from './values.ts';

/** The number of changes that fit on one line. */
const MAX_CHANGES_PER_LINE = 3;
const NOT_SET = 'not set';
/** A note has room for about this many characters, so a longer common prefix would hide the difference. */
const VISIBLE_CHARS = 24;
/** How much of a dropped prefix is kept as context. */
const CONTEXT_CHARS = 4;

/** A change, formatted for display. For an item of a list, `list` is the path of that list. */
type FormattedChange = { path: string; before: string; after: string; list?: string | undefined };

/**
 * Returns up to `limit` nested changes between two values, or undefined if the values can only be compared as a whole.
 */
export function findNestedChanges(
  before: ValueHolder,
  after: ValueHolder,
  limit: number,
): ValueDifference[] | undefined {
  const oldOutline = toComparableOutline(before);
  const newOutline = toComparableOutline(after);
  if (oldOutline === undefined || newOutline === undefined) return undefined;
  const changes: ValueDifference[] = [];
  for (const change of findDifferences(oldOutline, newOutline, isMarker))
    if (changes.push(change) === limit) break;
  return changes.some((change) => change.steps.length === 0 && !isReordering(change)) ? undefined : changes;
}

/** Whether only the order of the fields differs. Any other change to a mapping is reported at a longer path. */
function isReordering({ before, after }: ValueDifference): boolean {
  return [before, after].every((side) => isMapping(side) && !isMarker(side));
}

/** Describes another value relative to the one shown: `was 30`, or `site9:port was 30` if one field differs. */
export function describeRelativeToShownValue(
  displayed: ValueHolder,
  verb: 'was' | 'is now',
  other: ValueHolder,
): string {
  if (other.purged) return `${verb} a purged value`;
  if (other.op === 'delete') return `${verb} deleted`;
  // A move or a restore encrypts the same value again, so two versions of a secret may well be equal.
  const mightDiffer = isWholeSecret(displayed) && displayed.op !== 'delete';
  if (isWholeSecret(other)) return `${verb} a secret${mightDiffer ? ' that may differ' : ''}`;
  const summary = summarizeChanges(other, displayed, ({ path, before, after, list }) => {
    if (list === undefined || (before !== NOT_SET && after !== NOT_SET)) return `${path} ${verb} ${before}`;
    const isAdded = (before === NOT_SET) === (verb === 'was');
    return `${list && `${list}: `}${isAdded ? 'added' : 'removed'} ${before === NOT_SET ? after : before}`;
  });
  return (
    summary ??
    `${verb} ${formatFromFirstDifference(toComparableOutline(other), toComparableOutline(displayed)) ?? formatShortValue(other)}`
  );
}

/** Shows a string without the long prefix that it shares with another, or returns undefined if there is none. */
function formatFromFirstDifference(text: Value | undefined, other: Value | undefined): string | undefined {
  if (typeof text !== 'string' || typeof other !== 'string' || text === other) return undefined;
  let prefixLength = 0;
  while (text[prefixLength] === other[prefixLength]) prefixLength += 1;
  if (prefixLength <= VISIBLE_CHARS) return undefined;
  return formatShortValue({ value: `…${text.slice(prefixLength - CONTEXT_CHARS)}` });
}

/** Formats a change as `16 → 32`, or as `workers: 16 → 32` if one field differs. */
export function formatChange(before: ValueHolder, after: ValueHolder): string {
  if (isWholeSecret(before) && isWholeSecret(after)) return 'a different secret';
  const summary = summarizeChanges(
    before,
    after,
    (change) => `${change.path}: ${change.before} → ${change.after}`,
  );
  return summary ?? `${formatShortValue(before)} → ${formatShortValue(after)}`;
}

/**
 * Summarizes a version on one line, showing the fields that differ from an adjacent version. `versions` must be newest
 * first.
 */
export function summarizeVersion(versions: readonly ValueHolder[], index: number): string {
  const version = versions[index] ?? {};
  const neighbor = versions[index + 1] ?? versions[index - 1] ?? {};
  const summary = summarizeChanges(neighbor, version, (change) => `${change.path}: ${change.after}`);
  return summary ?? formatShortValue(version);
}

function summarizeChanges(
  before: ValueHolder,
  after: ValueHolder,
  format: (change: FormattedChange) => string,
): string | undefined {
  const wholeValueNote = describeOpaqueChange({ before: before.outline, after: after.outline });
  if (wholeValueNote !== undefined) return wholeValueNote;
  const descriptions = (findNestedChanges(before, after, MAX_CHANGES_PER_LINE + 1) ?? []).map((change) =>
    describeDifference(change, format),
  );
  const phrases = descriptions.length > 0 ? descriptions : findResolvedChanges(before, after).map(format);
  if (phrases.length === 0) return undefined;
  return [
    ...phrases.slice(0, MAX_CHANGES_PER_LINE),
    ...(phrases.length > MAX_CHANGES_PER_LINE ? ['…'] : []),
  ].join(', ');
}

function describeDifference(change: ValueDifference, format: (change: FormattedChange) => string): string {
  const { steps, before, after } = change;
  const isItem = typeof steps.at(-1) === 'number';
  const path = isItem && steps.length === 1 ? `item ${steps[0]}` : describeFieldPath(steps);
  const note = isReordering(change) ? 'keys reordered' : describeOpaqueChange(change);
  if (note !== undefined) return steps.length === 0 ? note : `${path}: ${note}`;
  const list = isItem ? escapeInvisible(formatFieldPath(steps.slice(0, -1))) : undefined;
  return format({ path, before: formatSide(before, after), after: formatSide(after, before), list });
}

/** Describes a replaced secret or a rotation, where the old and new values would tell a reader nothing. */
function describeOpaqueChange(sides: BeforeAfterOutlines): string | undefined {
  if (!isMarker(sides.before) || !isMarker(sides.after)) return undefined;
  const { lines, note } = buildValueChangeDisplay(sides);
  return lines.length === 0 ? note : undefined;
}

/**
 * Returns the fields whose resolved values differ. A reference changes when its target does, even though its own text
 * stays the same.
 */
function findResolvedChanges(before: ValueHolder, after: ValueHolder): FormattedChange[] {
  if (before.fields === undefined || after.fields === undefined) return [];
  const oldFields = new Map(before.fields.map((field) => [field.path, formatField(field)]));
  const newFields = new Map(after.fields.map((field) => [field.path, formatField(field)]));
  if (oldFields.has('') || newFields.has('')) return [];
  return [...new Set([...oldFields.keys(), ...newFields.keys()])]
    .filter((path) => oldFields.get(path) !== newFields.get(path))
    .map((path) => ({
      path: escapeInvisible(path),
      before: oldFields.get(path) ?? NOT_SET,
      after: newFields.get(path) ?? NOT_SET,
    }));
}

function formatSide(side: Value | undefined, other: Value | undefined): string {
  return side === undefined
    ? NOT_SET
    : (formatFromFirstDifference(side, other) ?? formatShortValue(toValueHolder(side)));
}

/** Returns the value as an outline, or undefined if it cannot be compared. */
export function toComparableOutline(holder: ValueHolder): Value | undefined {
  const { outline, value, purged, op } = holder;
  if (purged || op === 'delete' || isWholeSecret(holder)) return undefined;
  if (outline !== undefined) return outline;
  return value === undefined || holder.is_secret ? undefined : valueToOutline(value);
}
