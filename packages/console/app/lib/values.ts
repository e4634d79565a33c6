import {
  entriesOf,
  escapeInvisible,
  orderedText,
  showName,
  type Value,
  type ValueObject,
  valuesIdentical,
} from '@colonnade/value/json';

export const MASK = '••••••••';
const LINE_CHARS = 200;
/** Text that could be taken for another kind of value, or that has something invisible. */
const NEEDS_QUOTES = /^(?:[-+]?[\d.]*\d(?:e[-+]?\d+)?|true|false|null|)$|^[\s"[{•]|\s$|\s\s|\p{C}/iu;

/** Anything that holds a value: a pillar, a version or a layer. */
export type Holder = { value?: Value; is_secret?: boolean; purged?: boolean; op?: string };

/** A value on one short line. A secret is masked. */
export function showBriefly(holder: Holder): string {
  const text = show(holder, (value) => escapeInvisible(writeJson(value)));
  return text.length > LINE_CHARS ? `${text.slice(0, LINE_CHARS)}…` : text;
}

/** A whole value, on as many lines as it takes. A secret is masked. */
export function showFully(holder: Holder): string {
  return show(holder, (value) =>
    escapeInLines(typeof value === 'string' && /\n./su.test(value) ? value : writeJson(value, '\n')),
  );
}

/** Line ends and tabs stay. */
function escapeInLines(text: string): string {
  return text.replaceAll(/[^\t\r\n]+|\r(?!\n)/gu, escapeInvisible);
}

function show({ value, is_secret, purged, op }: Holder, write: (value: Value) => string): string {
  if (op === 'delete') return '(deleted)';
  if (purged) return '(purged)';
  if (is_secret) return MASK;
  if (value === undefined) return '…';
  const isVersionNumber = typeof value === 'string' && /^\d+(?:\.\d+){2,}$/u.test(value);
  return typeof value === 'string' && (isVersionNumber || !NEEDS_QUOTES.test(value)) ? value : write(value);
}

/** JSON with exact numbers and the keys in their order. With `\n` as `lineStart` it is indented. */
export function writeJson(value: Value, lineStart = ''): string {
  if (typeof value !== 'object' || value === null) return orderedText(value);
  const inner = lineStart && `${lineStart}  `;
  const parts = Array.isArray(value)
    ? value.map((item) => writeJson(item, inner))
    : entriesOf(value).map(([key, item]) => `${orderedText(key)}: ${writeJson(item, inner)}`);
  const body = parts.length === 0 ? '' : `${inner}${parts.join(`,${inner || ' '}`)}${lineStart}`;
  return Array.isArray(value) ? `[${body}]` : `{${body}}`;
}

/** Names another value beside the one shown: `was 30`, or `timeout_s was 30` if only that key differs. */
export function contrast(shown: Holder, verb: string, other: Holder): string {
  if (other.is_secret) return `${verb} another secret`;
  const [ours, theirs] = [shown.value, other.value];
  if (isMapping(ours) && isMapping(theirs)) {
    const [key, ...more] = differingKeys(ours, theirs);
    if (key !== undefined && more.length === 0) return `${showName(key)} ${verb} ${showKey(theirs, key)}`;
  }
  return `${verb} ${showBriefly(other)}`;
}

/**
 * One line for one of the versions, which are given newest first. For a mapping, it shows the keys that differ from the
 * neighbouring version.
 */
export function showVersion(versions: readonly Holder[], index: number): string {
  const version = versions[index] ?? {};
  const [ours, theirs] = [version.value, (versions[index + 1] ?? versions[index - 1])?.value];
  if (version.op === 'delete' || !isMapping(ours) || !isMapping(theirs)) return showBriefly(version);
  const parts = differingKeys(ours, theirs).map((key) => `${showName(key)}: ${showKey(ours, key)}`);
  return parts.join(', ').slice(0, LINE_CHARS) || showBriefly(version);
}

function differingKeys(ours: ValueObject, theirs: ValueObject): string[] {
  return Object.keys({ ...ours, ...theirs }).filter((key) => !isSame(ours[key], theirs[key]));
}

function showKey(mapping: ValueObject, key: string): string {
  return Object.hasOwn(mapping, key) ? showBriefly({ value: mapping[key] }) : 'not set';
}

/** Whether two values are both there and identical, the order of keys included. */
export function isSame(a: Value | undefined, b: Value | undefined): boolean {
  return a !== undefined && b !== undefined && valuesIdentical(a, b);
}

/** Whether a value has keys. */
export function isMapping(value: Value | undefined): value is ValueObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
