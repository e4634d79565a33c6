import { ColonnadeError, LIMITS } from '@colonnade/contracts/basics';
import { toCanonicalBytes, type Value, type ValueObject } from '@colonnade/value';
import {
  DIALECTS,
  getOwn,
  IN_PLACE_LIST_KEYWORDS,
  IN_PLACE_MAP_KEYWORDS,
  IN_PLACE_SINGLE_KEYWORDS,
  isObject,
  iterateSubschemas,
  joinPointer,
  type SchemaDialect,
} from './keywords.ts';

export type SchemaIndex = {
  dialect: SchemaDialect;
  at(location: string): Value | undefined;
  locations: readonly string[];
  /** Returns the target of the `$ref` at this location, or undefined if there is none. */
  getRefTarget(location: string): string | undefined;
  /** Whether any `$ref` points to exactly this location. */
  isTarget(location: string): boolean;
};

const MAX_DEPTH = 32;
const MAX_SCHEMAS = 2000;
/**
 * These keywords change what a reference means or when a schema applies, which would make placing defaults unreliable.
 */
const UNSUPPORTED_KEYWORDS = [
  '$dynamicRef',
  '$dynamicAnchor',
  '$recursiveRef',
  '$recursiveAnchor',
  '$async',
  'id',
];
const DRAFT_07_REF_SIBLINGS = new Set([
  '$ref',
  '$schema',
  '$id',
  '$comment',
  'definitions',
  '$defs',
  'title',
  'description',
  'default',
  'examples',
  'readOnly',
  'writeOnly',
]);

/**
 * Indexes a schema and enforces the size and depth limits. Every reference must point inside the schema and must not
 * loop on the same instance. Nothing is ever fetched. Keyword usage is left to the meta-schema.
 * @throws ColonnadeError `unprocessable`, with the location of the problem
 */
export function indexSchema(schema: Value): SchemaIndex {
  const bytes = toCanonicalBytes(schema).length;
  if (bytes > LIMITS.schemaBytes)
    throw invalidSchemaError('', `it has ${bytes} bytes, more than ${LIMITS.schemaBytes}`);
  const dialect = detectDialect(schema);
  const { subschemas, anchors } = walk(schema, dialect);
  const refs = new Map<string, string>();
  for (const [location, subschema] of subschemas) {
    const ref = isObject(subschema) ? getOwn(subschema, '$ref') : undefined;
    if (ref !== undefined) refs.set(location, resolveRef(ref, location, subschemas, anchors));
  }
  const targets = new Set(refs.values());
  const index: SchemaIndex = {
    dialect,
    at: (location) => subschemas.get(location),
    locations: [...subschemas.keys()],
    getRefTarget: (location) => refs.get(location),
    isTarget: (location) => targets.has(location),
  };
  assertNoRefLoop(index);
  return index;
}

function detectDialect(schema: Value): SchemaDialect {
  const uri = isObject(schema) ? getOwn(schema, '$schema') : undefined;
  if (uri === undefined) return '2020-12';
  const dialect = typeof uri === 'string' ? DIALECTS.get(uri.replace(/#$/u, '')) : undefined;
  if (dialect !== undefined) return dialect;
  throw invalidSchemaError('/$schema', 'must name JSON Schema draft 2020-12 or draft-07');
}

type WalkResult = { subschemas: Map<string, Value>; anchors: Map<string, string> };

function walk(root: Value, dialect: SchemaDialect): WalkResult {
  const result: WalkResult = { subschemas: new Map(), anchors: new Map() };
  const visit = (schema: Value, location: string, depth: number): void => {
    if (depth > MAX_DEPTH)
      throw invalidSchemaError(location, `schemas are nested more than ${MAX_DEPTH} levels deep`);
    if (result.subschemas.size >= MAX_SCHEMAS)
      throw invalidSchemaError('', `more than ${MAX_SCHEMAS} schemas`);
    result.subschemas.set(location, schema);
    if (typeof schema === 'boolean') return;
    if (!isObject(schema)) throw invalidSchemaError(location, 'must be an object, true or false');
    checkKeywords(schema, location, dialect, result.anchors);
    for (const child of iterateSubschemas(schema))
      visit(child.schema, joinPointer(location, ...child.steps), depth + 1);
  };
  visit(root, '', 0);
  return result;
}

function checkKeywords(
  schema: ValueObject,
  location: string,
  dialect: SchemaDialect,
  anchors: Map<string, string>,
): void {
  const unsupported = UNSUPPORTED_KEYWORDS.find((keyword) => Object.hasOwn(schema, keyword));
  if (unsupported !== undefined)
    throw invalidSchemaError(joinPointer(location, unsupported), 'is not supported');
  for (const keyword of location === '' ? [] : ['$id', '$schema']) {
    if (Object.hasOwn(schema, keyword))
      throw invalidSchemaError(
        joinPointer(location, keyword),
        'is allowed only at the top level of the schema',
      );
  }
  const sibling = Object.keys(schema).find((key) => !DRAFT_07_REF_SIBLINGS.has(key));
  if (dialect === '07' && Object.hasOwn(schema, '$ref') && sibling !== undefined) {
    throw invalidSchemaError(
      joinPointer(location, sibling),
      'draft-07 ignores keywords next to $ref: put both into allOf',
    );
  }
  const anchor = getOwn(schema, '$anchor');
  if (anchor === undefined) return;
  if (typeof anchor !== 'string' || dialect === '07' || anchors.has(anchor)) {
    throw invalidSchemaError(
      joinPointer(location, '$anchor'),
      'must be a unique string, and needs draft 2020-12',
    );
  }
  anchors.set(anchor, location);
}

function resolveRef(
  ref: Value,
  location: string,
  subschemas: ReadonlyMap<string, Value>,
  anchors: ReadonlyMap<string, string>,
): string {
  const toError = (reason: string) => invalidSchemaError(joinPointer(location, '$ref'), reason);
  if (typeof ref !== 'string' || !ref.startsWith('#')) {
    throw toError('must begin with "#": a reference can only point into the schema itself');
  }
  const fragment = decodeFragment(ref.slice(1));
  if (fragment === undefined) throw toError('has invalid percent-encoding');
  const isPointer = fragment === '' || fragment.startsWith('/');
  const target = isPointer ? fragment : anchors.get(fragment);
  if (target === undefined || !subschemas.has(target)) throw toError('does not point to a schema');
  return target;
}

function decodeFragment(text: string): string | undefined {
  try {
    return decodeURIComponent(text);
  } catch {
    return undefined;
  }
}

/** Returns the schemas that apply to the same instance as the one at this location. */
export function listInPlaceSchemas(index: SchemaIndex, location: string): string[] {
  const schema = index.at(location);
  if (!isObject(schema)) return [];
  const ref = index.getRefTarget(location);
  const next = ref === undefined ? [] : [ref];
  for (const { steps } of iterateSubschemas(schema)) {
    const [keyword = ''] = steps;
    if (IN_PLACE_KEYWORDS.has(keyword)) next.push(joinPointer(location, ...steps));
  }
  return next;
}

const IN_PLACE_KEYWORDS = new Set<string>([
  ...IN_PLACE_LIST_KEYWORDS,
  ...IN_PLACE_SINGLE_KEYWORDS,
  ...IN_PLACE_MAP_KEYWORDS,
]);

/** Rejects a schema that refers back to itself on the same instance, because validation would never finish. */
function assertNoRefLoop(index: SchemaIndex): void {
  const done = new Set<string>();
  for (const start of index.locations) {
    const path = new Set<string>();
    const stack: { location: string; next: string[] }[] = [];
    const enter = (location: string): void => {
      if (path.has(location))
        throw invalidSchemaError(
          location,
          'refers back to itself on the same instance, so validation would never end',
        );
      if (done.has(location)) return;
      path.add(location);
      stack.push({ location, next: listInPlaceSchemas(index, location) });
    };
    enter(start);
    for (let top = stack.at(-1); top !== undefined; top = stack.at(-1)) {
      const next = top.next.pop();
      if (next !== undefined) {
        enter(next);
        continue;
      }
      stack.pop();
      path.delete(top.location);
      done.add(top.location);
    }
  }
}

/** Locations are cut to this many characters in messages, because schema keys can be long. */
const MAX_LOCATION_CHARS = 200;

/** Builds the error for a problem at a location in a schema. */
export function invalidSchemaError(location: string, reason: string): ColonnadeError {
  const prefix = location === '' ? 'schema' : `schema at ${location.slice(0, MAX_LOCATION_CHARS)}`;
  return new ColonnadeError('unprocessable', `${prefix}: ${reason}`, { field: 'schema' });
}
