// What differs between two values, by path.
import { type Difference, findDifferences } from '@colonnade/value/diff';
import { isMapping, type Value } from '@colonnade/value/json';
import { isMarker, outlineOf, showPath } from '@colonnade/value/outline';
import { type Holder, holderOf, isWholeSecret, showBriefly } from './values.ts';

/** So many changes fit a line. */
const CHANGES_IN_LINE = 3;

/** The first changes below the top of two values. Undefined: the values can only be compared whole. */
export function changesOf(before: Holder, after: Holder, limit: number): Difference[] | undefined {
  const [old, fresh] = [readableOf(before), readableOf(after)];
  if (old === undefined || fresh === undefined) return undefined;
  const changes: Difference[] = [];
  for (const change of findDifferences(old, fresh, isMarker)) if (changes.push(change) === limit) break;
  return changes.some((one) => one.steps.length === 0 && !isReordering(one)) ? undefined : changes;
}

/** Whether only the order of the fields differs here. Other changes of a mapping have longer paths. */
export function isReordering({ before, after }: Difference): boolean {
  return [before, after].every((side) => isMapping(side) && !isMarker(side));
}

/** Names another value beside the one shown: `was 30`, or `site9:port was 30` if one field differs. */
export function contrast(shown: Holder, verb: 'was' | 'is now', other: Holder): string {
  if (other.purged) return `${verb} a value that is purged`;
  if (isWholeSecret(other)) return `${verb} another secret`;
  const told = tell(other, shown, (one) => `${showPath(one.steps)} ${verb} ${showSide(one.before)}`);
  return told ?? `${verb} ${showBriefly(other)}`;
}

/** `16 → 32`, or `workers: 16 → 32` if one field differs. */
export function showChange(before: Holder, after: Holder): string {
  if (isWholeSecret(before) && isWholeSecret(after)) return 'another secret';
  const told = tell(
    before,
    after,
    (one) => `${showPath(one.steps)}: ${showSide(one.before)} → ${showSide(one.after)}`,
  );
  return told ?? `${showBriefly(before)} → ${showBriefly(after)}`;
}

/** One line for one of the versions, which are given newest first. It has the fields that differ from a neighbour. */
export function showVersion(versions: readonly Holder[], index: number): string {
  const version = versions[index] ?? {};
  const neighbour = versions[index + 1] ?? versions[index - 1] ?? {};
  const told = tell(neighbour, version, (one) => `${showPath(one.steps)}: ${showSide(one.after)}`);
  return told ?? showBriefly(version);
}

function tell(before: Holder, after: Holder, say: (change: Difference) => string): string | undefined {
  const changes = changesOf(before, after, CHANGES_IN_LINE + 1);
  if (!changes?.length) return undefined;
  const parts = changes
    .slice(0, CHANGES_IN_LINE)
    .map((one) => (isReordering(one) ? 'another order' : say(one)));
  return [...parts, ...(changes.length > CHANGES_IN_LINE ? ['…'] : [])].join(', ');
}

export function showSide(side: Value | undefined): string {
  return side === undefined ? 'not set' : showBriefly(holderOf(side));
}

/** What can be compared of a value, as an outline. */
function readableOf(holder: Holder): Value | undefined {
  const { outline, value, purged, op } = holder;
  if (purged || op === 'delete' || isWholeSecret(holder)) return undefined;
  if (outline !== undefined) return outline;
  return value === undefined || holder.is_secret ? undefined : outlineOf(value);
}
