import { diffArrays } from 'diff';

/**
 * One line of a diff. `text` has no invisible characters. A `note` is a remark about the value, and the other roles
 * quote it.
 */
export type DiffLine = {
  role: 'removed' | 'added' | 'context' | 'note';
  text: string;
  /** The part of `text` that differs from the line it replaces or is replaced by. */
  differs?: readonly [start: number, end: number];
};

const CONTEXT_LINES = 3;
/** Diffing takes quadratic time. Beyond this many edits, everything from the first to the last counts as changed. */
const MAX_EDITS = 500;
/** In a line longer than this, most of the unchanged text is left out. */
const MAX_LINE_CHARS = 120;
const CONTEXT_CHARS = 30;

const SIGNS = { removed: '-', added: '+', context: ' ' } as const;

/** Formats a line as plain text. The bar separates quoted text from notes, so that a value cannot imitate one. */
export function formatDiffLine({ role, text }: DiffLine): string {
  return role === 'note' ? `  ${text}` : `${SIGNS[role]} | ${text}`.trimEnd();
}

/** Compares two lists of escaped lines. It shortens only what both sides share, and never what changes. */
export function diffLines(before: readonly string[], after: readonly string[]): DiffLine[] {
  const hunks = findHunks(before, after);
  return hunks.flatMap(({ common, removed, added }, i) => [
    ...collapseContext(
      common,
      i === 0 ? 0 : CONTEXT_LINES,
      removed.length + added.length === 0 ? 0 : CONTEXT_LINES,
    ),
    ...removed.map((text, index): DiffLine => ({ role: 'removed', ...clipToDifference(text, added[index]) })),
    ...added.map((text, index): DiffLine => ({ role: 'added', ...clipToDifference(text, removed[index]) })),
  ]);
}

/** Unchanged lines, and the changed lines that follow them. */
type Hunk = Record<'common' | 'removed' | 'added', readonly string[]>;

function findHunks(before: readonly string[], after: readonly string[]): Hunk[] {
  const [start, end] = measureCommonEnds(before, after);
  const oldLines = before.slice(start, before.length - end);
  const newLines = after.slice(start, after.length - end);
  const changes = diffArrays(oldLines, newLines, { maxEditLength: MAX_EDITS }) ?? [
    { value: oldLines, removed: true, added: false },
    { value: newLines, removed: false, added: true },
  ];
  let hunk: Hunk = { common: before.slice(0, start), removed: [], added: [] };
  const hunks = [hunk];
  for (const { value, removed, added } of changes) {
    if (removed || added) hunk[removed ? 'removed' : 'added'] = value;
    else {
      hunk = { common: value, removed: [], added: [] };
      hunks.push(hunk);
    }
  }
  return [...hunks, { common: before.slice(before.length - end), removed: [], added: [] }];
}

/** Counts the items that two sequences share at their start, and then at their end. */
function measureCommonEnds(left: ArrayLike<string>, right: ArrayLike<string>): [start: number, end: number] {
  const shortest = Math.min(left.length, right.length);
  let start = 0;
  let end = 0;
  while (start < shortest && left[start] === right[start]) start += 1;
  while (start + end < shortest && left[left.length - 1 - end] === right[right.length - 1 - end]) end += 1;
  return [start, end];
}

function collapseContext(lines: readonly string[], head: number, tail: number): DiffLine[] {
  const toContextLine = (text: string): DiffLine => ({
    role: 'context',
    text: text.length > MAX_LINE_CHARS ? `${text.slice(0, alignToCodePoint(text, MAX_LINE_CHARS))}…` : text,
  });
  const hiddenCount = lines.length - head - tail;
  if (hiddenCount < 2) return lines.map(toContextLine);
  return [
    ...lines.slice(0, head).map(toContextLine),
    { role: 'note', text: `… ${hiddenCount} unchanged lines` },
    ...lines.slice(head + hiddenCount).map(toContextLine),
  ];
}

function clipToDifference(text: string, other: string | undefined): Omit<DiffLine, 'role'> {
  if (other === undefined) return { text };
  const [prefixLength, suffixLength] = measureCommonEnds(text, other);
  const start = alignToCodePoint(text, prefixLength);
  const end = alignToCodePoint(text, text.length - suffixLength);
  if (Math.max(text.length, other.length) <= MAX_LINE_CHARS) return { text, differs: [start, end] };
  const from = alignToCodePoint(text, Math.max(0, start - CONTEXT_CHARS));
  const to = alignToCodePoint(text, Math.min(text.length, end + CONTEXT_CHARS));
  const head = `${from > 0 ? '…' : ''}${text.slice(from, start)}`;
  return {
    text: `${head}${text.slice(start, to)}${to < text.length ? '…' : ''}`,
    differs: [head.length, head.length + end - start],
  };
}

/** Moves an index back if it would split a surrogate pair. */
function alignToCodePoint(text: string, index: number): number {
  return /[\udc00-\udfff]/.test(text.charAt(index)) ? index - 1 : index;
}
