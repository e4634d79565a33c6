import { orderedEntries, toOrderedObject, type Value, type ValueObject } from '@colonnade/value';
import { isObject, iterateSubschemas, joinPointer, toUriFragment } from './keywords.ts';
import type { SchemaAdditions, SchemaEdits } from './place-defaults.ts';
import type { SchemaIndex } from './schema-index.ts';

/** The keywords that stay at the top level when a referenced root schema is wrapped in a new one. */
const TOP_LEVEL_KEYWORDS = new Set([
  '$schema',
  '$id',
  '$comment',
  '$defs',
  'definitions',
  'title',
  'description',
]);

/**
 * Returns a new schema with the edits applied and every reference still pointing to the same target. It accepts exactly
 * the same instances, since only defaults and copies of schemas that already apply are added.
 */
export function applySchemaEdits(index: SchemaIndex, edits: SchemaEdits): Value {
  const moved = new Map<string, string>();
  findMoves(index, edits, '', '', moved);
  return build({ index, moved }, '', edits, false);
}

/** Records the new location of each schema that moves. */
function findMoves(
  index: SchemaIndex,
  edits: SchemaEdits,
  from: string,
  to: string,
  moved: Map<string, string>,
): void {
  const schema = index.at(from);
  const isWrapped = edits.additions.has(from) && index.isTarget(from);
  const inner = isWrapped ? `${to}/allOf/0` : to;
  if (inner !== from) moved.set(from, inner);
  if (!isObject(schema)) return;
  for (const { steps } of iterateSubschemas(schema)) {
    const [keyword = ''] = steps;
    const base = isWrapped && from === '' && TOP_LEVEL_KEYWORDS.has(keyword) ? to : inner;
    findMoves(index, edits, joinPointer(from, ...steps), joinPointer(base, ...steps), moved);
  }
}

type BuildContext = { index: SchemaIndex; moved: ReadonlyMap<string, string> };

function build(context: BuildContext, location: string, edits: SchemaEdits, isCopy: boolean): Value {
  const schema = context.index.at(location) as Value;
  const plain = isObject(schema) ? buildChildren(context, location, schema, edits, isCopy) : schema;
  const additions = edits.additions.get(location);
  const added = additions === undefined ? [] : buildAdditions(context, additions);
  const combined =
    added.length === 0
      ? plain
      : appendSchemas(context, location, plain, added, additions as SchemaAdditions, isCopy);
  const value = edits.inPlace.get(location);
  return value === undefined ? combined : withDefault(context.index, combined, value);
}

function buildChildren(
  context: BuildContext,
  location: string,
  schema: ValueObject,
  edits: SchemaEdits,
  isCopy: boolean,
): ValueObject {
  const copy = copySchema(schema);
  for (const { steps } of iterateSubschemas(schema)) {
    const [keyword = '', key] = steps;
    const child = build(context, joinPointer(location, ...steps), edits, isCopy);
    if (key === undefined) copy[keyword] = child;
    else (copy[keyword] as ValueObject)[key] = child;
  }
  const target = context.index.getRefTarget(location);
  const movedTarget = target === undefined ? undefined : context.moved.get(target);
  // An anchor moves with its schema, so a reference by name needs no update.
  if (movedTarget !== undefined && /^#(\/|$)/u.test(String(schema.$ref)))
    copy.$ref = toUriFragment(movedTarget);
  if (isCopy) delete copy.$anchor;
  return copy;
}

/** Copies a schema along with the lists and maps directly inside it. */
function copySchema(schema: ValueObject): ValueObject {
  const copy = copyObject({});
  for (const [key, value] of Object.entries(schema)) {
    if (Array.isArray(value)) copy[key] = [...value];
    else copy[key] = isObject(value) ? copyObject(value) : value;
  }
  return copy;
}

function copyObject(fields: ValueObject): ValueObject {
  return toOrderedObject(orderedEntries(fields));
}

function buildAdditions(context: BuildContext, { properties, copies }: SchemaAdditions): Value[] {
  const added: Value[] = copies.map(({ source, edits }) => buildCopy(context, source, edits));
  if (properties.size === 0) return added;
  const defaultProperties = copyObject({});
  for (const [name, value] of properties) defaultProperties[name] = copyObject({ default: value });
  return [...added, copyObject({ properties: defaultProperties })];
}

/** Copies a schema without its definitions, because references still point to the originals. */
function buildCopy(context: BuildContext, source: string, edits: SchemaEdits): Value {
  const copy = build(context, source, edits, true);
  if (!isObject(copy)) return copy;
  for (const key of ['$schema', '$id', '$defs', 'definitions']) delete copy[key];
  return copy;
}

function appendSchemas(
  { index }: BuildContext,
  location: string,
  schema: Value,
  added: readonly Value[],
  { copies }: SchemaAdditions,
  isCopy: boolean,
): Value {
  if (!isObject(schema)) return copyObject({ allOf: [schema, ...added] });
  if (!isCopy && index.isTarget(location)) return wrap(location, schema, added);
  const { $ref: ref, allOf = [], ...rest } = schema;
  const existing = allOf as Value[];
  if (ref === undefined) return copyObject({ ...rest, allOf: [...existing, ...added] });
  // A copy of the reference's target replaces the reference.
  const isReplaced = copies.some(({ source }) => source === index.getRefTarget(location));
  if (isReplaced) return copyObject({ ...rest, allOf: [...existing, ...added] });
  // Draft-07 ignores keywords next to `$ref`.
  if (index.dialect === '07') return copyObject({ ...rest, allOf: [copyObject({ $ref: ref }), ...added] });
  return copyObject({ $ref: ref, ...rest, allOf: [...existing, ...added] });
}

function wrap(location: string, schema: ValueObject, added: readonly Value[]): ValueObject {
  const isTop = (key: string) => location === '' && TOP_LEVEL_KEYWORDS.has(key);
  const pick = (keep: (key: string) => boolean) =>
    copyObject(Object.fromEntries(Object.entries(schema).filter(([key]) => keep(key))) as ValueObject);
  return copyObject({ ...pick(isTop), allOf: [pick((key) => !isTop(key)), ...added] });
}

function withDefault(index: SchemaIndex, schema: Value, value: Value): Value {
  if (!isObject(schema)) return copyObject({ default: value });
  const { $ref: ref, ...rest } = schema;
  if (ref === undefined || index.dialect === '2020-12') return copyObject({ ...schema, default: value });
  return copyObject({ ...rest, allOf: [copyObject({ $ref: ref })], default: value });
}
