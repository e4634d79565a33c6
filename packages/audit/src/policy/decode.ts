import { createPolicyError, type DocumentNode, quote } from './read-document.ts';

/** The path being decoded, and the warnings collected so far. */
type DecodeContext = { warnings: Set<string>; path: string };

/** Decodes into an existing value, as Go does. For most types, `null` leaves that value unchanged. */
export type Decoder<T> = {
  zero: () => T;
  decode: (context: DecodeContext, node: DocumentNode, into: T) => T;
};

const MAX_WARNINGS = 100;

/**
 * Decodes like the Kubernetes JSON decoder: names are case-sensitive, missing fields are empty, and a duplicate field
 * is decoded twice **into the same value**, so lists of structs are merged element by element.
 * @returns the value and its warnings, worded like those of the strict Kubernetes decoder: `unknown field
 * "rules[0].levle"`
 * @throws ColonnadeError `misconfigured`, naming the field that has the wrong type
 */
export function decodeDocument<T>(
  decoder: Decoder<T>,
  node: DocumentNode,
): { value: T; warnings: readonly string[] } {
  const warnings = new Set<string>();
  const value = decoder.decode({ warnings, path: '' }, node, decoder.zero());
  return { value, warnings: [...warnings] };
}

function scalar<T>(zero: T, expected: string, read: (node: DocumentNode) => T | undefined): Decoder<T> {
  const decode: Decoder<T>['decode'] = (context, node, into) => {
    if (node.kind === 'null') return into;
    return read(node) ?? throwWrongType(context, expected);
  };
  return { zero: () => zero, decode };
}

export const text = scalar('', 'a string', (node) => (node.kind === 'string' ? node.value : undefined));
export const bool = scalar(false, 'true or false', (node) => (node.kind === 'bool' ? node.value : undefined));
export const int64 = scalar(0n, 'a whole number', (node) => {
  if (node.kind !== 'number' || !/^-?[0-9]+$/u.test(node.text)) return undefined;
  const value = BigInt(node.text);
  return BigInt.asIntN(64, value) === value ? value : undefined;
});
export const time = scalar('', 'an RFC 3339 time', (node) =>
  node.kind === 'string' && isRfc3339(node.value) ? node.value : undefined,
);
export const anything = scalar<unknown>(undefined, '', (node) => node);

/** Behaves like a Go pointer: `null` resets it to undefined. */
export function optional<T>(decoder: Decoder<T>): Decoder<T | undefined> {
  return {
    zero: () => undefined,
    decode: (context, node, into) =>
      node.kind === 'null' ? undefined : decoder.decode(context, node, into ?? decoder.zero()),
  };
}

/**
 * The backing array of each list, including items past its end. Go reuses those items when it decodes into the same
 * list again.
 */
const backingArrays = new WeakMap<object, unknown[]>();

export function list<T>(itemDecoder: Decoder<T>): Decoder<readonly T[]> {
  return {
    zero: () => [],
    decode(context, node, into) {
      if (node.kind === 'null') return [];
      if (node.kind !== 'list') return throwWrongType(context, 'a list');
      if (node.items.length === 0) return [];
      const array = (backingArrays.get(into) ?? []) as T[];
      for (const [i, item] of node.items.entries())
        array[i] = itemDecoder.decode(
          { ...context, path: `${context.path}[${i}]` },
          item,
          i in array ? (array[i] as T) : itemDecoder.zero(),
        );
      const value = array.slice(0, node.items.length);
      backingArrays.set(value, array);
      return value;
    },
  };
}

export function map<T>(valueDecoder: Decoder<T>): Decoder<ReadonlyMap<string, T>> {
  return {
    zero: () => new Map(),
    decode(context, node, into) {
      if (node.kind === 'null') return new Map();
      const entries = new Map(into);
      for (const [key, value, fieldContext] of iterateFields(context, node))
        entries.set(key, valueDecoder.decode(fieldContext, value, valueDecoder.zero()));
      return entries;
    },
  };
}

export function struct<T extends object>(fields: { readonly [K in keyof T]: Decoder<T[K]> }): Decoder<T> {
  const fieldDecoders = Object.entries(fields) as [string, Decoder<unknown>][];
  return {
    zero: () => Object.fromEntries(fieldDecoders.map(([key, field]) => [key, field.zero()])) as T,
    decode(context, node, into) {
      if (node.kind === 'null') return into;
      for (const [key, value, fieldContext] of iterateFields(context, node, (name) =>
        Object.hasOwn(fields, name),
      )) {
        const name = key as keyof T;
        into[name] = fields[name].decode(fieldContext, value, into[name]);
      }
      return into;
    },
  };
}

/**
 * Yields the fields of a map in order. Unknown fields are reported and skipped, and duplicates are reported but still
 * yielded.
 */
function* iterateFields(
  context: DecodeContext,
  node: DocumentNode,
  isKnown = (_name: string) => true,
): Generator<readonly [key: string, value: DocumentNode, inner: DecodeContext]> {
  if (node.kind !== 'map') return throwWrongType(context, 'a map');
  const seen = new Set<string>();
  for (const [key, value] of node.entries) {
    const path = context.path === '' ? key : `${context.path}.${key}`;
    const problem = isKnown(key) ? (seen.has(key) ? 'duplicate' : undefined) : 'unknown';
    if (problem !== undefined && context.warnings.size < MAX_WARNINGS)
      context.warnings.add(`${problem} field ${quote(path)}`);
    seen.add(key);
    if (problem !== 'unknown') yield [key, value, { ...context, path }];
  }
}

const RFC3339 =
  /^(\d{4})-(\d\d)-(\d\d)T\d\d:[0-5]\d:[0-5]\d(?:[.,]\d+)?(?:Z|[+-](?:[01]\d|2[0-4]):(?:[0-5]\d|60))$/u;

function isRfc3339(text: string): boolean {
  const [, year, month, day] = RFC3339.exec(text) ?? [];
  if (year === undefined || Number(text.slice(11, 13)) > 23) return false;
  const days = new Date(Date.UTC(Number(year), Number(month), 0)).getUTCDate();
  return Number(month) >= 1 && Number(month) <= 12 && Number(day) >= 1 && Number(day) <= days;
}

function throwWrongType(context: DecodeContext, expected: string): never {
  throw createPolicyError(`must be ${expected}`, context.path === '' ? 'the policy' : context.path);
}
