import { type Node, policyError, quote } from './read-document.ts';

/** The path being decoded, and the warnings collected so far. */
type Place = { faults: Set<string>; path: string };

/** Decodes into an existing value, as Go does. For most types, `null` leaves that value unchanged. */
export type Decoder<T> = { zero: () => T; decode: (at: Place, node: Node, into: T) => T };

const MAX_FAULTS = 100;

/**
 * Decodes like the Kubernetes JSON decoder: names are case-sensitive, missing fields are empty, and a duplicate field
 * is decoded twice **into the same value**, so lists of structs are merged element by element.
 * @returns the value and its warnings, worded like those of the strict Kubernetes decoder: `unknown field
 * "rules[0].levle"`
 * @throws ColonnadeError `misconfigured`, naming the field that has the wrong type
 */
export function decodeAll<T>(type: Decoder<T>, node: Node): { value: T; faults: readonly string[] } {
  const faults = new Set<string>();
  const value = type.decode({ faults, path: '' }, node, type.zero());
  return { value, faults: [...faults] };
}

function scalar<T>(zero: T, wanted: string, read: (node: Node) => T | undefined): Decoder<T> {
  const decode: Decoder<T>['decode'] = (at, node, into) => {
    if (node.kind === 'null') return into;
    return read(node) ?? wrongType(at, wanted);
  };
  return { zero: () => zero, decode };
}

export const text = scalar('', 'a string', (node) => (node.kind === 'string' ? node.value : undefined));
export const flag = scalar(false, 'true or false', (node) => (node.kind === 'bool' ? node.value : undefined));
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
export function optional<T>(of: Decoder<T>): Decoder<T | undefined> {
  return {
    zero: () => undefined,
    decode: (at, node, into) => (node.kind === 'null' ? undefined : of.decode(at, node, into ?? of.zero())),
  };
}

/**
 * The backing array of each list, including items past its end. Go reuses those items when it decodes into the same
 * list again.
 */
const arrays = new WeakMap<object, unknown[]>();

export function list<T>(of: Decoder<T>): Decoder<readonly T[]> {
  return {
    zero: () => [],
    decode(at, node, into) {
      if (node.kind === 'null') return [];
      if (node.kind !== 'list') return wrongType(at, 'a list');
      if (node.items.length === 0) return [];
      const array = (arrays.get(into) ?? []) as T[];
      for (const [i, item] of node.items.entries())
        array[i] = of.decode(
          { ...at, path: `${at.path}[${i}]` },
          item,
          i in array ? (array[i] as T) : of.zero(),
        );
      const value = array.slice(0, node.items.length);
      arrays.set(value, array);
      return value;
    },
  };
}

export function mapOf<T>(of: Decoder<T>): Decoder<ReadonlyMap<string, T>> {
  return {
    zero: () => new Map(),
    decode(at, node, into) {
      if (node.kind === 'null') return new Map();
      const found = new Map(into);
      for (const [key, value, inner] of fieldsOf(at, node))
        found.set(key, of.decode(inner, value, of.zero()));
      return found;
    },
  };
}

export function struct<T extends object>(fields: { readonly [K in keyof T]: Decoder<T[K]> }): Decoder<T> {
  const known = Object.entries(fields) as [string, Decoder<unknown>][];
  return {
    zero: () => Object.fromEntries(known.map(([key, field]) => [key, field.zero()])) as T,
    decode(at, node, into) {
      if (node.kind === 'null') return into;
      for (const [key, value, inner] of fieldsOf(at, node, (name) => Object.hasOwn(fields, name))) {
        const name = key as keyof T;
        into[name] = fields[name].decode(inner, value, into[name]);
      }
      return into;
    },
  };
}

/**
 * Yields the fields of a map in order. Unknown fields are reported and skipped, and duplicates are reported but still
 * yielded.
 */
function* fieldsOf(
  at: Place,
  node: Node,
  isKnown = (_name: string) => true,
): Generator<readonly [key: string, value: Node, inner: Place]> {
  if (node.kind !== 'map') return wrongType(at, 'a map');
  const seen = new Set<string>();
  for (const [key, value] of node.entries) {
    const path = at.path === '' ? key : `${at.path}.${key}`;
    const fault = isKnown(key) ? (seen.has(key) ? 'duplicate' : undefined) : 'unknown';
    if (fault !== undefined && at.faults.size < MAX_FAULTS) at.faults.add(`${fault} field ${quote(path)}`);
    seen.add(key);
    if (fault !== 'unknown') yield [key, value, { ...at, path }];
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

function wrongType(at: Place, wanted: string): never {
  throw policyError(`must be ${wanted}`, at.path === '' ? 'the policy' : at.path);
}
