// Describes the differences between two values, path by path.
import { type Sides, viewChange } from '@colonnade/value/changes';
import { type Difference, findDifferences } from '@colonnade/value/diff';
import { escapeInvisible, isMapping, type Value } from '@colonnade/value/json';
import { isMarker, outlineOf, showPath, writePath } from '@colonnade/value/outline';
import { type Holder, holderOf, isWholeSecret, showBriefly, showField } from './values.ts';

/** The number of changes that fit on one line. */
const CHANGES_IN_LINE = 3;
const NOT_SET = 'not set';
/** A note has room for about this many characters, so a longer common prefix would hide the difference. */
const VISIBLE_CHARS = 24;
/** How much of a dropped prefix is kept as context. */
const CONTEXT_CHARS = 4;

/** A change, formatted for display. For an item of a list, `list` is the path of that list. */
type Shown = { path: string; before: string; after: string; list?: string | undefined };

/**
 * Returns up to `limit` nested changes between two values, or undefined if the values can only be compared as a whole.
 */
export function changesOf(before: Holder, after: Holder, limit: number): Difference[] | undefined {
  const [old, fresh] = [readableOf(before), readableOf(after)];
  if (old === undefined || fresh === undefined) return undefined;
  const changes: Difference[] = [];
  for (const change of findDifferences(old, fresh, isMarker)) if (changes.push(change) === limit) break;
  return changes.some((one) => one.steps.length === 0 && !isReordering(one)) ? undefined : changes;
}

/** Whether only the order of the fields differs. Any other change to a mapping is reported at a longer path. */
function isReordering({ before, after }: Difference): boolean {
  return [before, after].every((side) => isMapping(side) && !isMarker(side));
}

/** Describes another value relative to the one shown: `was 30`, or `site9:port was 30` if one field differs. */
export function contrast(shown: Holder, verb: 'was' | 'is now', other: Holder): string {
  if (other.purged) return `${verb} a purged value`;
  if (other.op === 'delete') return `${verb} deleted`;
  // A move or a restore encrypts the same value again, so two versions of a secret may well be equal.
  const mayDiffer = isWholeSecret(shown) && shown.op !== 'delete';
  if (isWholeSecret(other)) return `${verb} a secret${mayDiffer ? ' that may differ' : ''}`;
  const told = summarizeChanges(other, shown, ({ path, before, after, list }) => {
    if (list === undefined || (before !== NOT_SET && after !== NOT_SET)) return `${path} ${verb} ${before}`;
    const isAdded = (before === NOT_SET) === (verb === 'was');
    return `${list && `${list}: `}${isAdded ? 'added' : 'removed'} ${before === NOT_SET ? after : before}`;
  });
  return told ?? `${verb} ${showFromDifference(readableOf(other), readableOf(shown)) ?? showBriefly(other)}`;
}

/** Shows a string without the long prefix that it shares with another, or returns undefined if there is none. */
function showFromDifference(text: Value | undefined, other: Value | undefined): string | undefined {
  if (typeof text !== 'string' || typeof other !== 'string' || text === other) return undefined;
  let common = 0;
  while (text[common] === other[common]) common += 1;
  if (common <= VISIBLE_CHARS) return undefined;
  return showBriefly({ value: `…${text.slice(common - CONTEXT_CHARS)}` });
}

/** Formats a change as `16 → 32`, or as `workers: 16 → 32` if one field differs. */
export function showChange(before: Holder, after: Holder): string {
  if (isWholeSecret(before) && isWholeSecret(after)) return 'a different secret';
  const told = summarizeChanges(before, after, (one) => `${one.path}: ${one.before} → ${one.after}`);
  return told ?? `${showBriefly(before)} → ${showBriefly(after)}`;
}

/**
 * Summarizes a version on one line, showing the fields that differ from an adjacent version. `versions` must be newest
 * first.
 */
export function showVersion(versions: readonly Holder[], index: number): string {
  const version = versions[index] ?? {};
  const neighbour = versions[index + 1] ?? versions[index - 1] ?? {};
  const told = summarizeChanges(neighbour, version, (one) => `${one.path}: ${one.after}`);
  return told ?? showBriefly(version);
}

function summarizeChanges(before: Holder, after: Holder, say: (change: Shown) => string): string | undefined {
  const whole = describeUnseen({ before: before.outline, after: after.outline });
  if (whole !== undefined) return whole;
  const written = (changesOf(before, after, CHANGES_IN_LINE + 1) ?? []).map((one) => describe(one, say));
  const parts = written.length > 0 ? written : resolvedChanges(before, after).map(say);
  if (parts.length === 0) return undefined;
  return [...parts.slice(0, CHANGES_IN_LINE), ...(parts.length > CHANGES_IN_LINE ? ['…'] : [])].join(', ');
}

function describe(change: Difference, say: (change: Shown) => string): string {
  const { steps, before, after } = change;
  const isItem = typeof steps.at(-1) === 'number';
  const path = isItem && steps.length === 1 ? `item ${steps[0]}` : showPath(steps);
  const unseen = isReordering(change) ? 'keys reordered' : describeUnseen(change);
  if (unseen !== undefined) return steps.length === 0 ? unseen : `${path}: ${unseen}`;
  const list = isItem ? escapeInvisible(writePath(steps.slice(0, -1))) : undefined;
  return say({ path, before: showSide(before, after), after: showSide(after, before), list });
}

/** Describes a replaced secret or a rotation, where the old and new values would tell a reader nothing. */
function describeUnseen(sides: Sides): string | undefined {
  if (!isMarker(sides.before) || !isMarker(sides.after)) return undefined;
  const { lines, note } = viewChange(sides);
  return lines.length === 0 ? note : undefined;
}

/**
 * Returns the fields whose resolved values differ. A reference changes when its target does, even though its own text
 * stays the same.
 */
function resolvedChanges(before: Holder, after: Holder): Shown[] {
  if (before.fields === undefined || after.fields === undefined) return [];
  const old = new Map(before.fields.map((field) => [field.path, showField(field)]));
  const fresh = new Map(after.fields.map((field) => [field.path, showField(field)]));
  if (old.has('') || fresh.has('')) return [];
  return [...new Set([...old.keys(), ...fresh.keys()])]
    .filter((path) => old.get(path) !== fresh.get(path))
    .map((path) => ({
      path: escapeInvisible(path),
      before: old.get(path) ?? NOT_SET,
      after: fresh.get(path) ?? NOT_SET,
    }));
}

function showSide(side: Value | undefined, other: Value | undefined): string {
  return side === undefined ? NOT_SET : (showFromDifference(side, other) ?? showBriefly(holderOf(side)));
}

/** Returns the value as an outline, or undefined if it cannot be compared. */
export function readableOf(holder: Holder): Value | undefined {
  const { outline, value, purged, op } = holder;
  if (purged || op === 'delete' || isWholeSecret(holder)) return undefined;
  if (outline !== undefined) return outline;
  return value === undefined || holder.is_secret ? undefined : outlineOf(value);
}
