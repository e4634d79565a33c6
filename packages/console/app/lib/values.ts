import type { ExplainedField } from '@colonnade/contracts';
import {
  entriesOf,
  escapeInvisible,
  orderedText,
  showName,
  type Value,
  type ValueObject,
  valuesIdentical,
} from '@colonnade/value/json';

import { contentOf, outlineOf, readKey, recipeOf, stateOf, tagOf } from '@colonnade/value/outline';

export const MASK = '••••••••';
const LINE_CHARS = 200;
/** Text that could be taken for another kind of value, or that has something invisible. */
const NEEDS_QUOTES = /^(?:[-+]?[\d.]*\d(?:e[-+]?\d+)?|true|false|null|)$|^[\s"[{•]|\s$|\s\s|\p{C}/iu;

/** Anything that holds a value: a pillar, a version or a layer. */
export type Holder = {
  value?: Value;
  is_secret?: boolean;
  purged?: boolean;
  op?: string;
  outline?: Value;
  hidden?: boolean;
  /** What a minion gets of a key with an outline. */
  fields?: readonly ExplainedField[];
};

/** Whether nothing of a value can be shown. */
export function isWholeSecret({ is_secret, outline, fields }: Holder): boolean {
  return is_secret === true && outline === undefined && fields === undefined;
}

/** What a minion gets at one field, on one line. */
export function showField({ value, is_secret, fault }: ExplainedField): string {
  if (fault !== undefined) return '(broken)';
  if (typeof value !== 'object' || value === null) return showBriefly({ value, is_secret });
  return escapeInvisible(writeOutline(value)).replaceAll('"*******"', MASK).slice(0, LINE_CHARS);
}

/** A value on one short line. A secret is masked. */
export function showBriefly(holder: Holder): string {
  const { fields } = holder;
  const text = fields
    ? fields
        .slice(0, LINE_CHARS)
        .map((field) => `${field.path && `${escapeInvisible(field.path)}: `}${showField(field)}`)
        .join(', ')
    : show(holder, '', (value) => escapeInvisible(writeJson(value)));
  return text.length > LINE_CHARS ? `${text.slice(0, LINE_CHARS)}…` : text;
}

/** A whole value, on as many lines as it takes. A secret is masked. */
export function showFully(holder: Holder): string {
  return show(holder, '\n', (value) =>
    escapeInLines(typeof value === 'string' && /\n./su.test(value) ? value : writeJson(value, '\n')),
  );
}

/** Line ends and tabs stay. */
function escapeInLines(text: string): string {
  return text.replaceAll(/[^\t\r\n]+|\r(?!\n)/gu, escapeInvisible);
}

function show(
  { value, is_secret, purged, op, outline }: Holder,
  lineStart: string,
  write: (value: Value) => string,
): string {
  if (op === 'delete') return '(deleted)';
  if (purged) return '(purged)';
  if (outline !== undefined) return escapeInLines(writeOutline(outline, lineStart));
  if (is_secret) return MASK;
  if (value === undefined) return '…';
  const isVersionNumber = typeof value === 'string' && /^\d+(?:\.\d+){2,}$/u.test(value);
  return typeof value === 'string' && (isVersionNumber || !NEEDS_QUOTES.test(value)) ? value : write(value);
}

/** JSON with exact numbers and the keys in their order. With `\n` as `lineStart` it is indented. */
export function writeJson(value: Value, lineStart = ''): string {
  return writeTree(value, lineStart, false);
}

/** As `writeJson`, with each marker as its tag. */
function writeOutline(outline: Value, lineStart = ''): string {
  return writeTree(outline, lineStart, true);
}

function writeTree(value: Value, lineStart: string, isOutline: boolean): string {
  if (typeof value !== 'object' || value === null) return orderedText(value);
  if (isOutline && tagOf(value) !== undefined) return writeMarker(value as ValueObject);
  const inner = lineStart && `${lineStart}  `;
  const parts = Array.isArray(value)
    ? value.map((item) => writeTree(item, inner, isOutline))
    : entriesOf(value).map(([key, item]) => {
        const read = isOutline ? (readKey(key) ?? key) : key;
        return `${typeof read === 'string' ? orderedText(read) : read}: ${writeTree(item, inner, isOutline)}`;
      });
  const body = parts.length === 0 ? '' : `${inner}${parts.join(`,${inner || ' '}`)}${lineStart}`;
  return Array.isArray(value) ? `[${body}]` : `{${body}}`;
}

/** The text of a new secret is never written. */
function writeMarker(marker: ValueObject): string {
  const [tag, content] = [tagOf(marker), contentOf(marker)];
  if (tag === '!secret') return content === null ? tag : `${tag} ${MASK}`;
  if (tag === '!int') return String(content);
  if (tag !== '!generate') return `${tag} ${tag?.endsWith('text') ? orderedText(content) : content}`;
  const madeAt = stateOf(marker)?.made_at;
  return `${tag} ${writeJson(recipeOf(marker))}${madeAt === undefined ? '' : ` made ${madeAt}`}`;
}

/** Names another value beside the one shown: `was 30`, or `timeout_s was 30` if only that key differs. */
export function contrast(shown: Holder, verb: string, other: Holder): string {
  if (isWholeSecret(other)) return `${verb} another secret`;
  const [ours, theirs] = [readableOf(shown), readableOf(other)];
  if (isMapping(ours) && isMapping(theirs)) {
    const [key, ...more] = differingKeys(ours, theirs);
    if (key !== undefined && more.length === 0) return `${nameOf(key)} ${verb} ${showKey(theirs, key)}`;
  }
  return `${verb} ${showBriefly(other)}`;
}

/**
 * One line for one of the versions, which are given newest first. For a mapping, it shows the keys that differ from the
 * neighbouring version.
 */
export function showVersion(versions: readonly Holder[], index: number): string {
  const version = versions[index] ?? {};
  const [ours, theirs] = [readableOf(version), readableOf(versions[index + 1] ?? versions[index - 1] ?? {})];
  if (version.op === 'delete' || !isMapping(ours) || !isMapping(theirs)) return showBriefly(version);
  const parts = differingKeys(ours, theirs).map((key) => `${nameOf(key)}: ${showKey(ours, key)}`);
  return parts.join(', ').slice(0, LINE_CHARS) || showBriefly(version);
}

function differingKeys(ours: ValueObject, theirs: ValueObject): string[] {
  return Object.keys({ ...ours, ...theirs }).filter((key) => !isSame(ours[key], theirs[key]));
}

function showKey(mapping: ValueObject, key: string): string {
  if (!Object.hasOwn(mapping, key)) return 'not set';
  const member = mapping[key];
  return showBriefly(typeof member === 'object' ? { outline: member } : { value: member });
}

function nameOf(key: string): string {
  return showName(String(readKey(key) ?? key));
}

/** What can be compared of a value, as an outline. A marker is compared whole. */
function readableOf({ outline, value }: Holder): Value | undefined {
  if (outline === undefined) return value === undefined ? undefined : outlineOf(value);
  return tagOf(outline) === undefined ? outline : undefined;
}

/** Whether two values are both there and identical, the order of keys included. */
export function isSame(a: Value | undefined, b: Value | undefined): boolean {
  return a !== undefined && b !== undefined && valuesIdentical(a, b);
}

/** Whether a value has keys. */
export function isMapping(value: Value | undefined): value is ValueObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
