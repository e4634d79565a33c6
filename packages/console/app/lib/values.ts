import type { ExplainedField } from '@colonnade/contracts';
import { EXPORT_STOP_PILLAR } from '@colonnade/contracts/export-markers';
import {
  escapeInvisible,
  orderedEntries,
  stringifyOrdered,
  type Value,
  type ValueObject,
  valuesEqualWithKeyOrder,
} from '@colonnade/value/json';

import {
  decodeOutlineKey,
  getGeneratedState,
  getMarkerContent,
  getMarkerTag,
  getRecipe,
} from '@colonnade/value/outline';

export const MASK = '••••••••';
const MAX_LINE_CHARS = 200;
/** Matches strings that could be mistaken for another type or that contain invisible characters. */
const NEEDS_QUOTES = /^(?:[-+]?[\d.]*\d(?:e[-+]?\d+)?|true|false|null|)$|^[\s"[{•]|\s$|\s\s|\p{C}/iu;

/** Anything that holds a value: a pillar, a version or a layer. */
export type ValueHolder = {
  value?: Value;
  is_secret?: boolean;
  purged?: boolean;
  op?: string;
  outline?: Value;
  hidden?: boolean;
  /** The resolved fields that a minion gets from a pillar with an outline. */
  fields?: readonly ExplainedField[];
};

/** Whether the entire value is secret, so that no part of it can be shown. */
export function isWholeSecret({ is_secret, outline, fields }: ValueHolder): boolean {
  return is_secret === true && outline === undefined && fields === undefined;
}

/** Whether a marker is a stop of an export, which fails on purpose. */
export function isExportStopMarker(marker: Value | undefined): boolean {
  return (
    getMarkerTag(marker) === '!ref' &&
    String(getMarkerContent(marker as ValueObject)).startsWith(`${EXPORT_STOP_PILLAR}:`)
  );
}

/** Formats the value that a minion gets for one field, on one line. */
export function formatField({ value, is_secret, marker, fault }: ExplainedField): string {
  if (getMarkerTag(marker) === '!remove') return '(removed)';
  if (fault !== undefined) return isExportStopMarker(marker) ? '(stopped)' : '(broken)';
  if (typeof value !== 'object' || value === null) return formatShortValue({ value, is_secret });
  return escapeInvisible(formatOutline(value)).replaceAll('"*******"', MASK).slice(0, MAX_LINE_CHARS);
}

/** Formats a value on one short line, with secrets masked. */
export function formatShortValue(holder: ValueHolder): string {
  const { fields } = holder;
  const text = fields
    ? fields
        .slice(0, MAX_LINE_CHARS)
        .map((field) => `${field.path && `${escapeInvisible(field.path)}: `}${formatField(field)}`)
        .join(', ')
    : formatHolder(holder, '', (value) => escapeInvisible(formatJson(value)));
  return text.length > MAX_LINE_CHARS ? `${text.slice(0, MAX_LINE_CHARS)}…` : text;
}

/** Formats a value in full, with secrets masked. */
export function formatFullValue(holder: ValueHolder): string {
  return formatHolder(holder, '\n', (value) =>
    escapeMultiline(typeof value === 'string' && /\n./su.test(value) ? value : formatJson(value, '\n')),
  );
}

/** Escapes invisible characters, except line endings and tabs. */
export function escapeMultiline(text: string): string {
  return text.replaceAll(/[^\t\r\n]+|\r(?!\n)/gu, escapeInvisible);
}

function formatHolder(
  { value, is_secret, purged, op, outline }: ValueHolder,
  lineStart: string,
  serialize: (value: Value) => string,
): string {
  if (op === 'delete') return '(deleted)';
  if (purged) return '(purged)';
  if (outline !== undefined) return escapeMultiline(formatOutline(outline, lineStart));
  if (is_secret) return MASK;
  if (value === undefined) return '…';
  const isVersionNumber = typeof value === 'string' && /^\d+(?:\.\d+){2,}$/u.test(value);
  return typeof value === 'string' && (isVersionNumber || !NEEDS_QUOTES.test(value))
    ? value
    : serialize(value);
}

/** Writes JSON with exact numbers and the original key order. Pass `\n` as `lineStart` to indent it. */
export function formatJson(value: Value, lineStart = ''): string {
  return formatTree(value, lineStart, false);
}

/** Like `formatJson`, but writes each marker as its tag. */
function formatOutline(outline: Value, lineStart = ''): string {
  return formatTree(outline, lineStart, true);
}

function formatTree(value: Value, lineStart: string, isOutline: boolean): string {
  if (typeof value !== 'object' || value === null) return stringifyOrdered(value);
  if (isOutline && getMarkerTag(value) !== undefined) return formatMarker(value as ValueObject);
  const innerLineStart = lineStart && `${lineStart}  `;
  const members = Array.isArray(value)
    ? value.map((item) => formatTree(item, innerLineStart, isOutline))
    : orderedEntries(value).map(([key, item]) => {
        const parsedKey = isOutline ? (decodeOutlineKey(key) ?? key) : key;
        return `${typeof parsedKey === 'string' ? stringifyOrdered(parsedKey) : parsedKey}: ${formatTree(item, innerLineStart, isOutline)}`;
      });
  const body =
    members.length === 0 ? '' : `${innerLineStart}${members.join(`,${innerLineStart || ' '}`)}${lineStart}`;
  return Array.isArray(value) ? `[${body}]` : `{${body}}`;
}

/** The content of a new secret is always masked. */
function formatMarker(marker: ValueObject): string {
  const tag = getMarkerTag(marker);
  const content = getMarkerContent(marker);
  if (tag === '!secret') return content === null ? tag : `${tag} ${MASK}`;
  if (tag === '!remove') return tag;
  if (tag === '!int') return String(content);
  if (tag !== '!generate') return `${tag} ${tag?.endsWith('text') ? stringifyOrdered(content) : content}`;
  const madeAt = getGeneratedState(marker)?.made_at;
  return `${tag} ${formatJson(getRecipe(marker))}${madeAt === undefined ? '' : ` made ${madeAt}`}`;
}

/** Whether both values are defined and identical, including their key order. */
export function isSameValue(a: Value | undefined, b: Value | undefined): boolean {
  return a !== undefined && b !== undefined && valuesEqualWithKeyOrder(a, b);
}

/** Wraps part of an outline for the functions above. Scalars are shown without quotes where possible. */
export function toValueHolder(part: Value): ValueHolder {
  return typeof part === 'object' && part !== null ? { outline: part } : { value: part };
}

/** Returns the text to copy to the clipboard: strings verbatim, and everything else as JSON. */
export function toClipboardText(value: Value): string {
  return typeof value === 'string' ? value : formatJson(value, '\n');
}
