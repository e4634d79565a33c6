import {
  getRawJson,
  isValue,
  orderedKeys,
  parseValue,
  stringifyCanonical,
  stringifyOrdered,
  toCanonicalBytes,
  toOrderedObject,
  type Value,
  ValueError,
} from '@colonnade/value';
import { z } from 'zod';
import { ColonnadeError } from '../errors.ts';
import { LIMITS } from '../limits.ts';

/** A pillar value inside a message: opaque to zod, already checked by the parser. */
export const zValue = z.custom<Value>((value) => isValue(value), 'not a value');

/** A map of strings, such as annotations or labels. `z.record` would silently drop the key `__proto__`. */
export const zStringMap = z
  .custom<Record<string, string>>(
    (value) =>
      typeof value === 'object' &&
      value !== null &&
      !Array.isArray(value) &&
      Object.values(value).every((text) => typeof text === 'string'),
    'must be an object with string values',
  )
  .meta({ type: 'object', propertyNames: { type: 'string' }, additionalProperties: { type: 'string' } });

/** Schemas are cached because each costs time and memory, and hundreds of fields have the same bounds. */
const INTS_BY_RANGE = new Map<string, ReturnType<typeof createIntSchema>>();

/**
 * An integer that is a bigint in the value tree and a number in the program. The bounds are inclusive and appear in the
 * error message. Floats such as `1.0` are rejected.
 */
export function int(bounds: { min?: number; max?: number } = {}) {
  const min = bounds.min ?? Number.MIN_SAFE_INTEGER;
  const max = bounds.max ?? Number.MAX_SAFE_INTEGER;
  const range = `must be from ${min} to ${max}`;
  const schema = INTS_BY_RANGE.get(range) ?? createIntSchema(min, max, range);
  INTS_BY_RANGE.set(range, schema);
  return schema;
}

function createIntSchema(min: number, max: number, range: string) {
  return z.codec(z.bigint('must be an integer').min(BigInt(min), range).max(BigInt(max), range), z.int(), {
    decode: (wireValue) => Number(wireValue),
    encode: (value) => BigInt(value),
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
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    const code = error.code === 'too_large' ? 'too_large' : 'bad_request';
    throw new ColonnadeError(code, `not valid JSON: ${error.message}`, { cause: error });
  }
}

/**
 * Decodes an already parsed tree.
 * @throws ColonnadeError `bad_request` naming the first invalid field
 */
export function decodeTree<S extends z.ZodType>(schema: S, tree: unknown): z.output<S> {
  const result = z.safeDecode(schema, tree as z.input<S>, { error: defaultIssueMessage });
  if (result.success) return result.data;
  throw buildSchemaError(result.error, tree);
}

/**
 * Encodes a message as canonical JSON.
 * @throws ColonnadeError `internal` if the message violates the schema
 */
export function encode<S extends z.ZodType>(schema: S, message: z.output<S>): Uint8Array {
  return toCanonicalBytes(encodeTree(schema, message));
}

/** Like `encode`, but returns a string. */
export function encodeText<S extends z.ZodType>(schema: S, message: z.output<S>): string {
  return stringifyCanonical(encodeTree(schema, message));
}

/** Like `encodeText`, but values keep their key order, and the message's own fields follow the schema's order. */
export function encodeOrdered<S extends z.ZodType>(schema: S, message: z.output<S>): string {
  return stringifyOrdered(encodeTree(schema, message));
}

/**
 * Serializes a message that has no pillar values, and therefore only integer numbers. The receiver still validates it
 * against the schema.
 */
export const encodePlainJson = (message: unknown): Uint8Array => Buffer.from(JSON.stringify(message));

/** Like `encode`, but returns a value tree. */
export function encodeTree<S extends z.ZodType>(schema: S, message: z.output<S>): Value {
  const result = z.safeEncode(schema, message, { error: defaultIssueMessage });
  if (!result.success) {
    const { field, message: reason } = buildSchemaError(result.error, message);
    throw new ColonnadeError(
      'internal',
      `an internal message does not match its schema: ${reason}`,
      field === undefined ? {} : { field },
    );
  }
  return dropUndefined(result.data) as Value;
}

/** Optional fields that are undefined are absent on the wire. */
function dropUndefined(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(dropUndefined);
  if (typeof value !== 'object' || value === null || getRawJson(value) !== undefined) return value;
  const fields = value as Record<string, unknown>;
  const definedKeys = orderedKeys(value).filter((key) => fields[key] !== undefined);
  return toOrderedObject(definedKeys.map((key) => [key, dropUndefined(fields[key]) as Value]));
}

/** The maximum number of characters quoted from an unknown field's name. */
const MAX_QUOTED_KEY_CHARS = 64;
/** The maximum number of problems listed in one error. */
const MAX_LISTED_PROBLEMS = 10;

/**
 * Lists the invalid fields, and sets `field` to the first. The wording comes from the schema or from
 * `defaultIssueMessage`, so the only input that is echoed is the names of unknown fields.
 */
function buildSchemaError(error: z.ZodError, tree: unknown): ColonnadeError {
  const issues = error.issues.slice(0, MAX_LISTED_PROBLEMS).flatMap((issue) => narrowUnion(issue, tree));
  const problems = issues.slice(0, MAX_LISTED_PROBLEMS).map((issue) => {
    const path = issue.path.map(String).join('.');
    const text = isAbsent(tree, issue.path) ? 'is missing' : issue.message;
    return path === '' ? text : `${path}: ${text}`;
  });
  const [first] = issues;
  const reasonOptions =
    first !== undefined && isAbsent(tree, first.path) && ({ reason: 'missing_field' } as const);
  return new ColonnadeError('bad_request', problems.join('; '), {
    field: getIssueField(first) || undefined,
    ...reasonOptions,
  });
}

const INVALID_VALUE_MESSAGE = 'is not a valid value';

/**
 * Reports the problems of the union member that was probably intended: the one that recognizes the most input fields.
 */
function narrowUnion(issue: z.core.$ZodIssue, tree: unknown): z.core.$ZodIssue[] {
  if (issue.code !== 'invalid_union' || issue.message !== INVALID_VALUE_MESSAGE) return [issue];
  const computeDistance = (memberIssue: z.core.$ZodIssue): number => {
    if (memberIssue.path.length === 0)
      return memberIssue.code === 'unrecognized_keys' ? memberIssue.keys.length : Infinity;
    const lacksDiscriminator = memberIssue.code === 'invalid_union' && memberIssue.path.length === 1;
    return lacksDiscriminator && isAbsent(tree, [...issue.path, ...memberIssue.path]) ? Infinity : 0;
  };
  const distances = issue.errors.map((memberIssues) =>
    memberIssues.reduce((sum, memberIssue) => sum + computeDistance(memberIssue), 0),
  );
  const minDistance = Math.min(...distances);
  const [nearest, ...others] = issue.errors.filter((_, i) => distances[i] === minDistance);
  if (nearest === undefined || others.length > 0) return [issue];
  return nearest
    .slice(0, MAX_LISTED_PROBLEMS)
    .flatMap((memberIssue) =>
      narrowUnion({ ...memberIssue, path: [...issue.path, ...memberIssue.path] }, tree),
    );
}

function getIssueField(issue: z.core.$ZodIssue | undefined): string | undefined {
  if (issue === undefined) return undefined;
  const unknownKeys = issue.code === 'unrecognized_keys' ? issue.keys.slice(0, 1) : [];
  return [...issue.path.map(String), ...unknownKeys.map((key) => key.slice(0, MAX_QUOTED_KEY_CHARS))].join(
    '.',
  );
}

/** Whether a field was omitted entirely, regardless of the type error that the schema reports. */
function isAbsent(tree: unknown, path: readonly PropertyKey[]): boolean {
  let node = tree;
  for (const key of path) {
    if (typeof node !== 'object' || node === null) return false;
    if (!Object.hasOwn(node, key)) return true;
    node = (node as Record<PropertyKey, unknown>)[key];
  }
  return path.length > 0 && node === undefined;
}

const TYPE_LABELS: Readonly<Record<string, string>> = {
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
      return `unknown field ${issue.keys.map((key) => JSON.stringify(key.slice(0, MAX_QUOTED_KEY_CHARS))).join(', ')}`;
    case 'invalid_type':
      return `must be ${TYPE_LABELS[issue.expected] ?? `of type ${issue.expected}`}`;
    case 'invalid_value':
      return `must be ${issue.values.map((value) => (typeof value === 'string' ? `"${value}"` : String(value))).join(' or ')}`;
    case 'too_small':
      return `must be at least ${issue.minimum}${UNITS[issue.origin] ?? ''}`;
    case 'too_big':
      return `must be at most ${issue.maximum}${UNITS[issue.origin] ?? ''}`;
    case 'invalid_format':
      return 'does not have the required format';
    default:
      return INVALID_VALUE_MESSAGE;
  }
}
