import type { ExplainedField } from '@colonnade/contracts';
import {
  entriesOf,
  escapeInvisible,
  orderedText,
  type Value,
  type ValueObject,
  valuesIdentical,
} from '@colonnade/value/json';

import { contentOf, readKey, recipeOf, stateOf, tagOf } from '@colonnade/value/outline';

export const MASK = '••••••••';
const MAX_LINE_CHARS = 200;
/** Matches strings that could be mistaken for another type or that contain invisible characters. */
const NEEDS_QUOTES = /^(?:[-+]?[\d.]*\d(?:e[-+]?\d+)?|true|false|null|)$|^[\s"[{•]|\s$|\s\s|\p{C}/iu;

/** Anything that holds a value: a pillar, a version or a layer. */
export type Holder = {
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
export function isWholeSecret({ is_secret, outline, fields }: Holder): boolean {
  return is_secret === true && outline === undefined && fields === undefined;
}

/** Whether a marker is a stop of an export, which fails on purpose. */
export function isStop(marker: Value | undefined): boolean {
  return tagOf(marker) === '!ref' && String(contentOf(marker as ValueObject)).startsWith('colonnade_stop:');
}

/** Formats the value that a minion gets for one field, on one line. */
export function showField({ value, is_secret, marker, fault }: ExplainedField): string {
  if (tagOf(marker) === '!remove') return '(removed)';
  if (fault !== undefined) return isStop(marker) ? '(stopped)' : '(broken)';
  if (typeof value !== 'object' || value === null) return showBriefly({ value, is_secret });
  return escapeInvisible(formatOutline(value)).replaceAll('"*******"', MASK).slice(0, MAX_LINE_CHARS);
}

/** Formats a value on one short line, with secrets masked. */
export function showBriefly(holder: Holder): string {
  const { fields } = holder;
  const text = fields
    ? fields
        .slice(0, MAX_LINE_CHARS)
        .map((field) => `${field.path && `${escapeInvisible(field.path)}: `}${showField(field)}`)
        .join(', ')
    : formatHolder(holder, '', (value) => escapeInvisible(writeJson(value)));
  return text.length > MAX_LINE_CHARS ? `${text.slice(0, MAX_LINE_CHARS)}…` : text;
}

/** Formats a value in full, with secrets masked. */
export function showFully(holder: Holder): string {
  return formatHolder(holder, '\n', (value) =>
    escapeInLines(typeof value === 'string' && /\n./su.test(value) ? value : writeJson(value, '\n')),
  );
}

/** Escapes invisible characters, except line endings and tabs. */
export function escapeInLines(text: string): string {
  return text.replaceAll(/[^\t\r\n]+|\r(?!\n)/gu, escapeInvisible);
}

function formatHolder(
  { value, is_secret, purged, op, outline }: Holder,
  lineStart: string,
  serialize: (value: Value) => string,
): string {
  if (op === 'delete') return '(deleted)';
  if (purged) return '(purged)';
  if (outline !== undefined) return escapeInLines(formatOutline(outline, lineStart));
  if (is_secret) return MASK;
  if (value === undefined) return '…';
  const isVersionNumber = typeof value === 'string' && /^\d+(?:\.\d+){2,}$/u.test(value);
  return typeof value === 'string' && (isVersionNumber || !NEEDS_QUOTES.test(value))
    ? value
    : serialize(value);
}

/** Writes JSON with exact numbers and the original key order. Pass `\n` as `lineStart` to indent it. */
export function writeJson(value: Value, lineStart = ''): string {
  return formatTree(value, lineStart, false);
}

/** Like `writeJson`, but writes each marker as its tag. */
function formatOutline(outline: Value, lineStart = ''): string {
  return formatTree(outline, lineStart, true);
}

function formatTree(value: Value, lineStart: string, isOutline: boolean): string {
  if (typeof value !== 'object' || value === null) return orderedText(value);
  if (isOutline && tagOf(value) !== undefined) return formatMarker(value as ValueObject);
  const innerLineStart = lineStart && `${lineStart}  `;
  const members = Array.isArray(value)
    ? value.map((item) => formatTree(item, innerLineStart, isOutline))
    : entriesOf(value).map(([key, item]) => {
        const parsedKey = isOutline ? (readKey(key) ?? key) : key;
        return `${typeof parsedKey === 'string' ? orderedText(parsedKey) : parsedKey}: ${formatTree(item, innerLineStart, isOutline)}`;
      });
  const body =
    members.length === 0 ? '' : `${innerLineStart}${members.join(`,${innerLineStart || ' '}`)}${lineStart}`;
  return Array.isArray(value) ? `[${body}]` : `{${body}}`;
}

/** The content of a new secret is always masked. */
function formatMarker(marker: ValueObject): string {
  const [tag, content] = [tagOf(marker), contentOf(marker)];
  if (tag === '!secret') return content === null ? tag : `${tag} ${MASK}`;
  if (tag === '!remove') return tag;
  if (tag === '!int') return String(content);
  if (tag !== '!generate') return `${tag} ${tag?.endsWith('text') ? orderedText(content) : content}`;
  const madeAt = stateOf(marker)?.made_at;
  return `${tag} ${writeJson(recipeOf(marker))}${madeAt === undefined ? '' : ` made ${madeAt}`}`;
}

/** Whether both values are defined and identical, including their key order. */
export function isSame(a: Value | undefined, b: Value | undefined): boolean {
  return a !== undefined && b !== undefined && valuesIdentical(a, b);
}

/** Wraps part of an outline for the functions above. Scalars are shown without quotes where possible. */
export function holderOf(part: Value): Holder {
  return typeof part === 'object' && part !== null ? { outline: part } : { value: part };
}

/** Returns the text to copy to the clipboard: strings verbatim, and everything else as JSON. */
export function toCopied(value: Value): string {
  return typeof value === 'string' ? value : writeJson(value, '\n');
}
