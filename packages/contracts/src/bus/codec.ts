import {
  canonicalBytes,
  canonicalText,
  isValue,
  keptJsonOf,
  keysOf,
  objectOf,
  orderedText,
  parseValue,
  type Value,
  ValueError,
} from '@colonnade/value';
import { z } from 'zod';
import { ColonnadeError } from '../errors.ts';
import { LIMITS } from '../limits.ts';

/** A pillar value inside a message: opaque to zod, already checked by the parser. */
export const zValue = z.custom<Value>((x) => isValue(x), 'not a value');

/** A map of strings, such as annotations or labels. `z.record` would silently drop the key `__proto__`. */
export const zStringMap = z
  .custom<Record<string, string>>(
    (x) =>
      typeof x === 'object' &&
      x !== null &&
      !Array.isArray(x) &&
      Object.values(x).every((text) => typeof text === 'string'),
    'must be an object with string values',
  )
  .meta({ type: 'object', propertyNames: { type: 'string' }, additionalProperties: { type: 'string' } });

/** Schemas are cached because each costs time and memory, and hundreds of fields have the same bounds. */
const INTS_BY_RANGE = new Map<string, ReturnType<typeof makeInt>>();

/**
 * An integer that is a bigint in the value tree and a number in the program. The bounds are inclusive and appear in the
 * error message. Floats such as `1.0` are rejected.
 */
export function int(bounds: { min?: number; max?: number } = {}) {
  const min = bounds.min ?? Number.MIN_SAFE_INTEGER;
  const max = bounds.max ?? Number.MAX_SAFE_INTEGER;
  const range = `must be from ${min} to ${max}`;
  const schema = INTS_BY_RANGE.get(range) ?? makeInt(min, max, range);
  INTS_BY_RANGE.set(range, schema);
  return schema;
}

function makeInt(min: number, max: number, range: string) {
  return z.codec(z.bigint('must be an integer').min(BigInt(min), range).max(BigInt(max), range), z.int(), {
    decode: (wire) => Number(wire),
    encode: (program) => BigInt(program),
  });
}

/**
 * Parses bytes strictly and decodes them with a schema.
 * @throws ColonnadeError `bad_request` or `too_large`, with the location of the error but never the content
 */
export function decode<S extends z.ZodType>(
  schema: S,
  input: string | Uint8Array,
  limits: { maxBytes?: number; maxDepth?: number } = {},
): z.output<S> {
  return decodeTree(schema, parseMessage(input, limits));
}

/** Parses a message strictly into a value tree. @throws ColonnadeError `bad_request` or `too_large`. */
export function parseMessage(
  input: string | Uint8Array,
  limits: { maxBytes?: number; maxDepth?: number } = {},
): Value {
  try {
    return parseValue(input, { maxDepth: LIMITS.messageDepth, ...limits });
  } catch (thrown) {
    if (!(thrown instanceof ValueError)) throw thrown;
    const code = thrown.code === 'too_large' ? 'too_large' : 'bad_request';
    throw new ColonnadeError(code, `not valid JSON: ${thrown.message}`, { cause: thrown });
  }
}

/**
 * Decodes an already parsed tree.
 * @throws ColonnadeError `bad_request` naming the first invalid field
 */
export function decodeTree<S extends z.ZodType>(schema: S, tree: unknown): z.output<S> {
  const result = z.safeDecode(schema, tree as z.input<S>, { error: defaultIssueMessage });
  if (result.success) return result.data;
  throw schemaError(result.error, tree);
}

/**
 * Encodes a message as canonical JSON.
 * @throws ColonnadeError `internal` if the message violates the schema
 */
export function encode<S extends z.ZodType>(schema: S, message: z.output<S>): Uint8Array {
  return canonicalBytes(encodeTree(schema, message));
}

/** Like `encode`, but returns a string. */
export function encodeText<S extends z.ZodType>(schema: S, message: z.output<S>): string {
  return canonicalText(encodeTree(schema, message));
}

/** Like `encodeText`, but values keep their key order, and the message's own fields follow the schema's order. */
export function encodeOrdered<S extends z.ZodType>(schema: S, message: z.output<S>): string {
  return orderedText(encodeTree(schema, message));
}

/**
 * Serializes a message that has no pillar values, and therefore only integer numbers. The receiver still validates it
 * against the schema.
 */
export const writeJson = (message: unknown): Uint8Array => Buffer.from(JSON.stringify(message));

/** Like `encode`, but returns a value tree. */
export function encodeTree<S extends z.ZodType>(schema: S, message: z.output<S>): Value {
  const result = z.safeEncode(schema, message, { error: defaultIssueMessage });
  if (!result.success) {
    const { field, message: why } = schemaError(result.error, message);
    throw new ColonnadeError(
      'internal',
      `an internal message does not match its schema: ${why}`,
      field === undefined ? {} : { field },
    );
  }
  return dropUndefined(result.data) as Value;
}

/** Optional fields that are undefined are absent on the wire. */
function dropUndefined(x: unknown): unknown {
  if (Array.isArray(x)) return x.map(dropUndefined);
  if (typeof x !== 'object' || x === null || keptJsonOf(x) !== undefined) return x;
  const fields = x as Record<string, unknown>;
  const there = keysOf(x).filter((key) => fields[key] !== undefined);
  return objectOf(there.map((key) => [key, dropUndefined(fields[key]) as Value]));
}

/** The maximum number of characters quoted from an unknown field's name. */
const SHOWN_KEY = 64;
/** The maximum number of problems listed in one error. */
const SHOWN_FAULTS = 10;

/**
 * Lists the invalid fields, and sets `field` to the first. The wording comes from the schema or from `defaultIssueMessage`, so
 * the only input that is echoed is the names of unknown fields.
 */
function schemaError(error: z.ZodError, tree: unknown): ColonnadeError {
  const issues = error.issues.slice(0, SHOWN_FAULTS).flatMap((issue) => narrowUnion(issue, tree));
  const faults = issues.slice(0, SHOWN_FAULTS).map((issue) => {
    const path = issue.path.map(String).join('.');
    const text = isAbsent(tree, issue.path) ? 'is missing' : issue.message;
    return path === '' ? text : `${path}: ${text}`;
  });
  const [first] = issues;
  const why = first !== undefined && isAbsent(tree, first.path) && ({ reason: 'missing_field' } as const);
  return new ColonnadeError('bad_request', faults.join('; '), { field: fieldOf(first) || undefined, ...why });
}

const INVALID = 'is not a valid value';

/**
 * Reports the problems of the union member that was probably intended: the one that recognizes the most input fields.
 */
function narrowUnion(issue: z.core.$ZodIssue, tree: unknown): z.core.$ZodIssue[] {
  if (issue.code !== 'invalid_union' || issue.message !== INVALID) return [issue];
  const distanceOf = (fault: z.core.$ZodIssue): number => {
    if (fault.path.length === 0) return fault.code === 'unrecognized_keys' ? fault.keys.length : Infinity;
    const lacksDiscriminator = fault.code === 'invalid_union' && fault.path.length === 1;
    return lacksDiscriminator && isAbsent(tree, [...issue.path, ...fault.path]) ? Infinity : 0;
  };
  const distances = issue.errors.map((faults) => faults.reduce((sum, one) => sum + distanceOf(one), 0));
  const least = Math.min(...distances);
  const [nearest, ...others] = issue.errors.filter((_, i) => distances[i] === least);
  if (nearest === undefined || others.length > 0) return [issue];
  return nearest
    .slice(0, SHOWN_FAULTS)
    .flatMap((fault) => narrowUnion({ ...fault, path: [...issue.path, ...fault.path] }, tree));
}

function fieldOf(issue: z.core.$ZodIssue | undefined): string | undefined {
  if (issue === undefined) return undefined;
  const unknown = issue.code === 'unrecognized_keys' ? issue.keys.slice(0, 1) : [];
  return [...issue.path.map(String), ...unknown.map((key) => key.slice(0, SHOWN_KEY))].join('.');
}

/** Whether a field was omitted entirely, regardless of the type error that the schema reports. */
function isAbsent(tree: unknown, path: readonly PropertyKey[]): boolean {
  let at = tree;
  for (const key of path) {
    if (typeof at !== 'object' || at === null) return false;
    if (!Object.hasOwn(at, key)) return true;
    at = (at as Record<PropertyKey, unknown>)[key];
  }
  return path.length > 0 && at === undefined;
}

const KINDS: Readonly<Record<string, string>> = {
  string: 'text',
  boolean: 'true or false',
  object: 'an object',
  record: 'an object',
  array: 'a list',
  number: 'a number',
  int: 'an integer',
};

const UNITS: Readonly<Record<string, string>> = { string: ' characters', array: ' items' };

/** The default message for a problem when the schema does not provide one. */
function defaultIssueMessage(issue: z.core.$ZodRawIssue): string | undefined {
  switch (issue.code) {
    case 'unrecognized_keys':
      return `unknown field ${issue.keys.map((key) => JSON.stringify(key.slice(0, SHOWN_KEY))).join(', ')}`;
    case 'invalid_type':
      return `must be ${KINDS[issue.expected] ?? `of type ${issue.expected}`}`;
    case 'invalid_value':
      return `must be ${issue.values.map((value) => (typeof value === 'string' ? `"${value}"` : String(value))).join(' or ')}`;
    case 'too_small':
      return `must be at least ${issue.minimum}${UNITS[issue.origin] ?? ''}`;
    case 'too_big':
      return `must be at most ${issue.maximum}${UNITS[issue.origin] ?? ''}`;
    case 'invalid_format':
      return 'does not have the required format';
    default:
      return INVALID;
  }
}
