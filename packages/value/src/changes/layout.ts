import { orderedEntries } from '../key-order.ts';
import { decodeOutlineKey, getMarkerContent, getMarkerTag, isMarker } from '../outline/markers.ts';
import { formatOutline } from '../outline/text.ts';
import { isMapping, type Value, type ValueObject } from '../value.ts';
import { escapeJsonForDisplay, escapeLine } from './escape.ts';

export function isMultiline(value: Value | undefined): value is string {
  return typeof value === 'string' && value.slice(0, -1).includes('\n');
}

export function isNonMarkerMapping(value: Value | undefined): value is ValueObject {
  return isMapping(value) && !isMarker(value);
}

export function formatOneLine(outline: Value): string {
  return escapeJsonForDisplay(formatOutline(outline));
}

export function formatKey(key: string): string {
  return /^[a-z_][\w.-]*$/iu.test(key)
    ? escapeJsonForDisplay(key)
    : formatOneLine(decodeOutlineKey(key) ?? key);
}

/** Splits a string into escaped lines. A final newline does not start another line. */
export function toEscapedLines(text: string, showsFinalNewline = false): string[] {
  return (showsFinalNewline ? text.split(/\n(?!$)/u) : text.replace(/\n$/u, '').split('\n')).map(escapeLine);
}

/** Lays out an outline much like YAML, with one scalar or one line of text on each line. */
export function formatOutlineLines(outline: Value): string[] {
  const indent = (line: string) => `  ${line}`;
  if (isMultiline(outline)) return [outline.endsWith('\n') ? '|' : '|-', ...toEscapedLines(outline)];
  const tag = getMarkerTag(outline);
  if (tag === '!text' || tag === '!secret-text') {
    const [first, ...rest] = formatOutlineLines(getMarkerContent(outline as ValueObject));
    return [`${tag} ${first}`, ...rest];
  }
  if (!hasMembers(outline)) return [formatOneLine(outline)];
  if (Array.isArray(outline))
    return outline.flatMap((item) =>
      formatOutlineLines(item).map((line, i) => (i === 0 ? `- ${line}` : indent(line))),
    );
  return orderedEntries(outline).flatMap(([key, member]) => {
    const lines = formatOutlineLines(member);
    return hasMembers(member)
      ? [`${formatKey(key)}:`, ...lines.map(indent)]
      : [`${formatKey(key)}: ${lines[0]}`, ...lines.slice(1).map(indent)];
  });
}

function hasMembers(value: Value): value is Value[] | ValueObject {
  return (Array.isArray(value) || isNonMarkerMapping(value)) && Object.keys(value).length > 0;
}
