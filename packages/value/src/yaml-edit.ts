import { isCollection, isMap, isSeq, type Node, type Pair, type YAMLMap, type YAMLSeq } from 'yaml';
import { orderedEntries, orderedKeys, toOrderedObject, valuesEqualWithKeyOrder } from './key-order.ts';
import { isMarker } from './outline/markers.ts';
import { isMapping, type Value, type ValueObject } from './value.ts';
import { getNodeOffset, isMergeKey, parseYamlDocument } from './yaml-document.ts';
import { matchListItems } from './yaml-match-items.ts';
import { asOutlineYaml } from './yaml-read.ts';
import { outlineToFileYaml, outlineToFlowYaml } from './yaml-write.ts';

/** A replacement for a range of the document. `text` uses LF line endings. */
type Edit = { from: number; to: number; text: string };

/** A node's position, after the `:` of its key or the `-` of its list item. */
type Slot = { node: Node | null; from: number; indicator: ':' | '-'; indent: number };

/**
 * Edits a YAML mapping so that it represents `after`. Only the smallest differing nodes are replaced, and all other
 * bytes are left alone. Aliases of a changed node change with it, so callers must parse the result to check it.
 * @throws ValueError for invalid YAML
 */
export function editOutlineYaml(text: string, after: ValueObject): string {
  const before = asOutlineYaml(text).value;
  if (valuesEqualWithKeyOrder(before, after)) return text;
  const root = parseYamlDocument(text, true).contents as Node | null;
  const edits = editCollection(text, root, before, after) ?? [
    {
      from: getNodeOffset(root),
      to: findLineEnd(text, findNodeEnd(text, root)),
      text: outlineToFileYaml(after).trimEnd(),
    },
  ];
  const lineEnd = text.includes('\r\n') ? '\r\n' : '\n';
  const edited = applyEdits(
    text,
    edits.map((edit) => ({ ...edit, text: edit.text.replaceAll('\n', lineEnd) })),
  );
  // Without a final newline, a block scalar at the end of the file would lose its last line break.
  return edited.endsWith('\n') ? edited : edited + lineEnd;
}

/** Returns the edited text, or a range of it that contains all the edits. */
function applyEdits(text: string, edits: readonly Edit[], from = 0, to = text.length): string {
  const pieces: string[] = [];
  let offset = from;
  for (const edit of edits) {
    pieces.push(text.slice(offset, edit.from), edit.text);
    offset = edit.to;
  }
  return pieces.join('') + text.slice(offset, to);
}

function editSlot(text: string, slot: Slot, before: Value, after: Value): Edit[] {
  if (valuesEqualWithKeyOrder(before, after)) return [];
  return editCollection(text, slot.node, before, after) ?? [replaceSlot(text, slot, after)];
}

/** Returns undefined if the whole node must be replaced. */
function editCollection(text: string, node: Node | null, before: Value, after: Value): Edit[] | undefined {
  if (!isCollection(node) || node.tag !== undefined || isMarker(after)) return undefined;
  if (node.flow) return editFlowCollection(text, node, before, after);
  if (isMap(node) && isMapping(before) && isMapping(after)) return editMap(text, node, before, after);
  if (isSeq(node) && Array.isArray(before) && Array.isArray(after))
    return editList(text, node, before, after);
  return undefined;
}

function editMap(text: string, map: YAMLMap, before: ValueObject, after: ValueObject): Edit[] | undefined {
  const keys = orderedKeys(before);
  const retainedKeys = keys.filter((key) => after[key] !== undefined);
  const newOrder = orderedKeys(after).filter((key) => before[key] !== undefined);
  if (retainedKeys.length === 0 || retainedKeys.some((key, i) => key !== newOrder[i])) return undefined;
  // Keys inherited through a merge key (<<) come first and have no pair of their own.
  const pairs = (map.items as Pair<Node, Node | null>[]).filter(({ key }) => !isMergeKey(key));
  const inheritedKeys = keys.slice(0, keys.length - pairs.length);
  const ownPairs = new Map(
    keys.slice(inheritedKeys.length).map((key, i) => [key, pairs[i] as Pair<Node, Node | null>]),
  );
  const isUnchanged = (key: string, i: number) =>
    orderedKeys(after)[i] === key && valuesEqualWithKeyOrder(before[key] as Value, after[key] as Value);
  if (retainedKeys.length <= inheritedKeys.length || !inheritedKeys.every(isUnchanged)) return undefined;

  const first = getNodeOffset((map.items[0] as Pair).key);
  const indent = first - findLineStart(text, first);
  const added = groupAdded(before, after);
  const edits: Edit[] = [];
  const leading = added.get(inheritedKeys.at(-1));
  for (const [key, { key: keyNode, value: node }] of ownPairs) {
    const from = text.indexOf(':', findNodeEnd(text, keyNode)) + 1;
    const end = findLineEnd(text, Math.max(from, findNodeEnd(text, node)));
    const value = after[key];
    if (value === undefined) {
      if (!beginsLine(text, getNodeOffset(keyNode))) return undefined;
      edits.push(removeLines(text, getNodeOffset(keyNode), end));
      continue;
    }
    if (leading !== undefined && key === retainedKeys[inheritedKeys.length])
      edits.push(insertBefore(getNodeOffset(keyNode), leading, indent));
    edits.push(...editSlot(text, { node, from, indicator: ':', indent }, before[key] as Value, value));
    const following = added.get(key);
    if (following !== undefined) edits.push(insertAfter(end, following, indent));
  }
  return edits;
}

/** Groups the new members by the existing key that they follow. */
function groupAdded(before: ValueObject, after: ValueObject): Map<string | undefined, ValueObject> {
  let last: string | undefined;
  const groups = Map.groupBy(orderedEntries(after), ([key]) => {
    if (before[key] === undefined) return last;
    last = key;
    return null;
  });
  groups.delete(null);
  return new Map([...groups].map(([key, members]) => [key ?? undefined, toOrderedObject(members)]));
}

/** An item of a block list. `from` and `to` enclose whole lines, including its comments. `gap` precedes them. */
type Item = { slot: Slot; gap: string; from: number; to: number };

/**
 * Rebuilds a list from the lines of its items, so that comments move and disappear with them. A comment that is
 * followed by a blank line belongs to no item, and stays.
 */
function editList(text: string, list: YAMLSeq, before: Value[], after: Value[]): Edit[] | undefined {
  if (after.length === 0) return undefined;
  const items = locateItems(text, list);
  const first = items[0] as Item;
  const last = items.at(-1) as Item;
  const margin = ' '.repeat(first.slot.indent);
  // In `- - a`, the first item shares its line with the outer list.
  const isCompact = first.from !== findLineStart(text, first.from);
  let consumedCount = 0;
  const takeGapsUpTo = (end: number, keptItem?: Item) => {
    const consumedItems = items.slice(consumedCount, end);
    consumedCount = Math.max(consumedCount, end);
    return consumedItems
      .map((item) => (item === keptItem || item.gap.includes('#') ? item.gap : ''))
      .join('');
  };
  const pieces = matchListItems(list, before, after).map((oldIndex, newIndex) => {
    if (oldIndex === undefined)
      return `${margin}${writeMembers([after[newIndex] as Value], margin.length)}\n`;
    const item = items[oldIndex] as Item;
    const edits = editSlot(text, item.slot, before[oldIndex] as Value, after[newIndex] as Value);
    const lines = applyEdits(text, edits, item.from, item.to).replace(/(?<!\n)$/u, '\n');
    return takeGapsUpTo(oldIndex + 1, item) + (isCompact && oldIndex === 0 ? margin : '') + lines;
  });
  const lines = (pieces.join('') + takeGapsUpTo(items.length))
    .replaceAll('\r\n', '\n')
    .replace(/^\n+|\n+$/gu, '');
  return [
    { from: first.from, to: findLineEnd(text, last.to - 1), text: isCompact ? lines.trimStart() : lines },
  ];
}

const NEXT_DASH = /^ *-/gmu;

function locateItems(text: string, list: YAMLSeq): Item[] {
  let dash = getNodeOffset(list);
  const indent = dash - findLineStart(text, dash);
  const deeperComments = new RegExp(String.raw`(?:\s*^ {${indent + 1},}#.*\r?\n)*`, 'muy');
  let previous: number | undefined;
  return (list.items as (Node | null)[]).map((node, i) => {
    const slot = { node, from: dash + 1, indicator: '-', indent } as const;
    const from = beginsLine(text, dash)
      ? findCommentsStart(text, findLineStart(text, dash), previous ?? 0)
      : dash;
    const gap = text.slice(previous ?? from, from);
    let to = findNextLine(text, Math.max(dash + 1, findNodeEnd(text, node)));
    deeperComments.lastIndex = to;
    if (i < list.items.length - 1 && deeperComments.test(text)) to = deeperComments.lastIndex;
    previous = to;
    NEXT_DASH.lastIndex = to;
    if (NEXT_DASH.test(text)) dash = NEXT_DASH.lastIndex - 1;
    return { slot, gap, from, to };
  });
}

/** Returns the start of the comment lines directly above a line, looking no further back than `limit`. */
function findCommentsStart(text: string, lineStart: number, limit: number): number {
  let start = lineStart;
  while (start > limit && /^\s*#/u.test(text.slice(findLineStart(text, start - 1), start)))
    start = findLineStart(text, start - 1);
  return start;
}

/** Splits the comments in a flow list into two entries for each item, those above it and beside it, and the rest. */
function listFlowComments(text: string, list: YAMLSeq): string[][] {
  const starts = [getNodeOffset(list), ...list.items.map((item) => findNodeEnd(text, item))];
  const ends = [...list.items.map(getNodeOffset), findNodeEnd(text, list)];
  return starts.flatMap((start, i) => {
    const lines = text.slice(start, ends[i]).split('\n');
    const [trailing = [], ...above] = lines.map((line) => /#.*/u.exec(line)?.slice(0, 1) ?? []);
    return i === 0 ? [[...trailing, ...above.flat()]] : [trailing, above.flat()];
  });
}

/** Rewrites a flow list with one item on each line, next to its comments. */
function editCommentedFlowList(text: string, list: YAMLSeq, before: Value[], after: Value[]): Edit[] {
  const comments = listFlowComments(text, list);
  const lines = matchListItems(list, before, after).flatMap((oldIndex, newIndex) => {
    const [above = [], trailing = []] =
      oldIndex === undefined ? [] : comments.slice(2 * oldIndex, 2 * oldIndex + 2);
    return [
      ...above,
      [`${outlineToFlowYaml([after[newIndex] as Value]).slice(1, -1)},`, ...trailing].join(' '),
    ];
  });
  const from = getNodeOffset(list);
  const lineIndent = text.slice(findLineStart(text, from), from).search(/[^ -]|$/u);
  const margin = ' '.repeat(beginsLine(text, from) ? lineIndent : lineIndent + 2);
  const body = [...lines, ...(comments.at(-1) ?? [])].map((line) => `${margin}  ${line}\n`).join('');
  return [{ from, to: findNodeEnd(text, list), text: `[\n${body}${margin}]` }];
}

/**
 * Edits the members of a flow collection in place. Returns undefined if its keys or length changed, so that it is
 * rewritten.
 */
function editFlowCollection(
  text: string,
  node: Node | null,
  before: Value,
  after: Value,
): Edit[] | undefined {
  if (valuesEqualWithKeyOrder(before, after)) return [];
  if (node === null || node.tag !== undefined) return undefined;
  if (
    isSeq(node) &&
    Array.isArray(after) &&
    listFlowComments(text, node).some((comments) => comments.length > 0)
  )
    return editCommentedFlowList(text, node, before as Value[], after);
  if (!isCollection(node)) {
    const [from = 0, to = 0] = node.range ?? [];
    const isScalarValue = typeof after !== 'object' || after === null;
    return from === to || !isScalarValue
      ? undefined
      : [{ from, to, text: outlineToFlowYaml([after]).slice(1, -1) }];
  }
  if (typeof after !== 'object' || after === null || Array.isArray(after) !== isSeq(node)) return undefined;
  const keys = orderedKeys(before as ValueObject);
  const hasSameKeys = JSON.stringify(keys) === JSON.stringify(orderedKeys(after));
  const members = isMap(node)
    ? node.items.filter(({ key }) => !isMergeKey(key as Node)).map(({ value }) => value)
    : node.items;
  if (!hasSameKeys || members.length !== keys.length) return undefined;
  const edits = keys.map((key, i) =>
    editFlowCollection(
      text,
      members[i] as Node | null,
      (before as ValueObject)[key] as Value,
      (after as ValueObject)[key] as Value,
    ),
  );
  return edits.includes(undefined) ? undefined : (edits as Edit[][]).flat();
}

/** Replaces a node, keeping its anchor, its flow style and the comment on its first line. */
function replaceSlot(text: string, { node, from, indicator, indent }: Slot, after: Value): Edit {
  const end = Math.max(from, findNodeEnd(text, node));
  const to = findLineEnd(text, end);
  const isOneLine = to === findLineEnd(text, from);
  const openingComment = /^(?:[ \t]+[&!|>]\S*)*([ \t]+#.*)$/u.exec(
    text.slice(from, findLineEnd(text, from)),
  )?.[1];
  const comment = isOneLine ? text.slice(end, to).trimEnd() : (openingComment ?? '');
  const anchor = node?.anchor === undefined ? '' : ` &${node.anchor}`;
  const isInBrackets = isCollection(node) && node.flow && node.tag === undefined && node.items.length > 0;
  const isFlow = isInBrackets && typeof after === 'object' && !isMarker(after);
  const yaml = isFlow ? ` ${outlineToFlowYaml(after)}` : writeSlot(after, indicator);
  const [first = '', ...rest] = yaml.split('\n');
  const isCompact =
    anchor !== '' && indicator === '-' && typeof after === 'object' && !isInBrackets && !isMarker(after);
  // Put the anchor on its own line, because before an item's first key it would belong to that key.
  const lines = isCompact ? [comment, ` ${first}`, ...rest] : [first + comment, ...rest];
  return { from, to, text: anchor + indentLines(lines.join('\n'), indent) };
}

/** Serializes a value to follow a `:` or `-`. */
function writeSlot(value: Value, indicator: Slot['indicator']): string {
  const yaml = outlineToFileYaml(indicator === '-' ? [value] : toOrderedObject([['k', value]]));
  return yaml.slice(yaml.indexOf(indicator) + 1).trimEnd();
}

function insertBefore(offset: number, members: Value, indent: number): Edit {
  return { from: offset, to: offset, text: `${writeMembers(members, indent)}\n${' '.repeat(indent)}` };
}

function insertAfter(lineEnd: number, members: Value, indent: number): Edit {
  return { from: lineEnd, to: lineEnd, text: `\n${' '.repeat(indent)}${writeMembers(members, indent)}` };
}

function writeMembers(members: Value, indent: number): string {
  return indentLines(outlineToFileYaml(members).trimEnd(), indent);
}

/** Indents every non-empty line except the first. */
function indentLines(lines: string, indent: number): string {
  return lines.replaceAll(/\n(?=.)/gu, `\n${' '.repeat(indent)}`);
}

/** Removes the lines of a node that starts its own line. Comments above it are kept. */
function removeLines(text: string, start: number, lineEnd: number): Edit {
  return { from: findLineStart(text, start), to: findNextLine(text, lineEnd), text: '' };
}

/** Returns the offset just past a node's own text. The library's ranges also include comments and line endings. */
function findNodeEnd(text: string, node: unknown): number {
  if (isCollection(node) && !node.flow) {
    const last = node.items.at(-1);
    if (isSeq(node)) return findNodeEnd(text, last);
    const { key, value } = last as Pair;
    return Math.max(text.indexOf(':', findNodeEnd(text, key)) + 1, findNodeEnd(text, value));
  }
  let end = (node as Node | null)?.range?.[1] ?? 0;
  while (end > 0 && ' \t\r\n'.includes(text.charAt(end - 1))) end -= 1;
  return end;
}

function findLineStart(text: string, offset: number): number {
  return offset === 0 ? 0 : text.lastIndexOf('\n', offset - 1) + 1;
}

function findLineEnd(text: string, offset: number): number {
  const next = text.indexOf('\n', offset);
  if (next < 0) return text.length;
  return text[next - 1] === '\r' ? next - 1 : next;
}

function findNextLine(text: string, offset: number): number {
  return text.indexOf('\n', offset) + 1 || text.length;
}

function beginsLine(text: string, offset: number): boolean {
  return text.slice(findLineStart(text, offset), offset).trim() === '';
}
