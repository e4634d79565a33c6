import { diffArrays } from 'diff';
import { orderedEntries, orderedKeys, toOrderedObject, valuesEqualWithKeyOrder } from '../key-order.ts';
import { listMarkers } from '../outline/fields.ts';
import { getMarkerTag, isScalarTag, outlineToValue, valueToOutline } from '../outline/markers.ts';
import type { Value, ValueObject } from '../value.ts';
import { type DiffLine, diffLines } from './diff-lines.ts';
import { describeLookalikes } from './escape.ts';
import {
  formatKey,
  formatOneLine,
  formatOutlineLines,
  isMultiline,
  isNonMarkerMapping,
  toEscapedLines,
} from './layout.ts';
import { isGeneratedValueRotation } from './verbs.ts';

/** Two outlines. An addition has no `before`, and a removal has no `after`. */
export type BeforeAfterOutlines = { before?: Value | undefined; after?: Value | undefined };

export type ValueChangeDisplay = {
  /** Both sides, if each is short enough to share a line with its path. */
  inline?: { before: string | undefined; after: string | undefined };
  /** A diff of the two sides. Empty if the note says everything. */
  lines: DiffLine[];
  /** A remark that the two sides cannot convey, such as `secret replaced` or the keys that moved. */
  note?: string | undefined;
};

const MAX_INLINE_CHARS = 60;
const MAX_LISTED_KEYS = 10;
const MAX_MOVES = 200;

/** Describes a change to one value. If the sides differ at all, the view shows how. */
export function buildValueChangeDisplay({ before, after }: BeforeAfterOutlines): ValueChangeDisplay {
  if (before === undefined || after === undefined) return buildSidesView(before, after);
  if (valuesEqualWithKeyOrder(before, after)) return { lines: [] };
  if (getMarkerTag(before) === '!sealed' && getMarkerTag(after) === '!sealed')
    return { lines: [], note: 'secret replaced' };
  if (formatOneLine(before) === formatOneLine(after))
    return {
      lines: [],
      note: isGeneratedValueRotation(before, after) ? 'generated value rotated' : 'secret replaced',
    };
  const moved =
    isNonMarkerMapping(before) && isNonMarkerMapping(after) ? findMovedKeys(before, after) : undefined;
  if (moved === undefined)
    return {
      ...buildSidesView(before, after),
      note: describeLookalikes(formatOneLine(before), formatOneLine(after)),
    };
  const suffix =
    moved.keys.length > MAX_LISTED_KEYS ? ` and ${moved.keys.length - MAX_LISTED_KEYS} more` : '';
  const note = `keys reordered: ${moved.keys.slice(0, MAX_LISTED_KEYS).join(', ')}${suffix}`;
  return {
    lines: valuesEqualWithKeyOrder(moved.sorted, after) ? [] : buildSidesView(moved.sorted, after).lines,
    note,
  };
}

/** Formats what fits beside the path: `16 -> 32`, the note, or nothing. Without `inline`, show `lines` below it. */
export function formatInlineChange({ inline, note }: ValueChangeDisplay): string {
  const sides = [inline?.before, inline?.after].filter((side) => side !== undefined).join(' -> ');
  return note === undefined ? sides : `${sides} (${note})`.trimStart();
}

/**
 * Converts one side of an effect to an outline. It is a plain value, unless it has numeric keys, bytes or large
 * integers.
 */
export function effectValueToOutline(side: Value | undefined): Value | undefined {
  if (side === undefined) return undefined;
  const isOutline =
    outlineToValue(side) === undefined && listMarkers(side).every(({ tag }) => isScalarTag(tag));
  return isOutline ? side : valueToOutline(side);
}

function buildSidesView(before: Value | undefined, after: Value | undefined): ValueChangeDisplay {
  const sides = [before, after];
  const lines = diffLines(...formatSides(before, after));
  const [oldText, newText] = sides.map((side) => (side === undefined ? undefined : formatOneLine(side)));
  const isShort =
    Math.max(oldText?.length ?? 0, newText?.length ?? 0) <= MAX_INLINE_CHARS && !sides.some(isMultiline);
  return isShort ? { inline: { before: oldText, after: newText }, lines } : { lines };
}

/** Strings lose their quotes only if they cannot be mistaken for another type. */
function formatSides(before: Value | undefined, after: Value | undefined): [string[], string[]] {
  const formatSingleSide = (side: Value | undefined) =>
    side === undefined ? [] : isMultiline(side) ? toEscapedLines(side) : formatOutlineLines(side);
  if (before === undefined || after === undefined) return [formatSingleSide(before), formatSingleSide(after)];
  if (typeof before !== 'string' || typeof after !== 'string' || before === '' || after === '')
    return [formatOutlineLines(before), formatOutlineLines(after)];
  // Show a final newline only if the other side has none.
  const toLines = (text: string, other: string) => toEscapedLines(text, !other.endsWith('\n'));
  return [toLines(before, after), toLines(after, before)];
}

/** Names the keys that changed places, and returns `before` in the new order. */
function findMovedKeys(
  before: ValueObject,
  after: ValueObject,
): { keys: string[]; sorted: Value } | undefined {
  const oldKeys = orderedKeys(before).filter((key) => Object.hasOwn(after, key));
  const newKeys = orderedKeys(after).filter((key) => Object.hasOwn(before, key));
  const displaced = newKeys.filter((key, i) => key !== oldKeys[i]);
  if (displaced.length === 0) return undefined;
  const changes = diffArrays(oldKeys, newKeys, { maxEditLength: MAX_MOVES });
  const moved = changes?.flatMap(({ added, value }) => (added ? value : [])) ?? displaced;
  const positions = new Map(newKeys.map((key, i) => [key, i]));
  const getPosition = (key: string) => positions.get(key) ?? newKeys.length;
  const describe = (key: string) => {
    const previous = newKeys[getPosition(key) - 1];
    return `${formatKey(key)} is now ${previous === undefined ? 'first' : `after ${formatKey(previous)}`}`;
  };
  const sorted = toOrderedObject(
    orderedEntries(before).toSorted(([a], [b]) => getPosition(a) - getPosition(b)),
  );
  return { keys: moved.map(describe), sorted };
}
