import { schemaRef } from '@colonnade/contracts';
import { type ApiDocument, findSchema, getJsonSchema, type OpenApiSchema } from './find-schema.ts';

/**
 * Moves the named schemas into `components`, and refers to them wherever the same schema appears.
 * @param locations the location of each name; see names.ts
 * @throws Error if a location doesn't exist
 */
export function shareSchemas(
  inline: object,
  locations: Readonly<Record<string, string>>,
): Record<string, unknown> {
  const document: ApiDocument = JSON.parse(JSON.stringify(inline));
  const registry = new SchemaRegistry();
  for (const [name, schema] of Object.entries(document.components.schemas)) registry.add(name, schema);
  for (const [name, location] of Object.entries(locations)) {
    const schema = findSchema(document, registry.schemas, location);
    if (schema === undefined)
      throw new Error(`openapi/names.ts: there is no schema at "${location}", so give ${name} its new place`);
    registry.add(name, schema);
  }
  for (const { responses } of Object.values(document.paths).flatMap((methods) => Object.values(methods)))
    for (const schema of Object.values(responses).map(getJsonSchema))
      if (schema !== undefined && registry.findName(schema) === undefined) nameResponse(registry, schema);

  const schemas: Record<string, object> = {};
  for (const [name, schema] of [...registry.schemas].sort(([a], [b]) => (a < b ? -1 : 1))) {
    // A field's description stays with the field, because it may not fit the schema's other uses.
    const { description: _, ...bare } = schema;
    schemas[name] = replaceWithRefs(registry, name in locations ? bare : schema);
  }
  return {
    ...document,
    paths: replaceWithRefs(registry, document.paths),
    components: { ...document.components, schemas },
  };
}

class SchemaRegistry {
  readonly schemas = new Map<string, OpenApiSchema>();
  readonly #names = new Map<OpenApiSchema | string, string>();

  /** A name's first schema is its definition. If two names have the same shape, other copies get the first one. */
  add(name: string, schema: OpenApiSchema): void {
    if (!this.schemas.has(name)) this.schemas.set(name, schema);
    for (const key of [schema, toShapeKey(schema), toShapeKey(schema, omitDescriptions)])
      if (!this.#names.has(key)) this.#names.set(key, name);
  }

  findName(schema: OpenApiSchema): string | undefined {
    const canHaveName = schema.properties ?? schema.enum ?? schema.anyOf ?? schema.oneOf;
    return this.#names.get(schema) ?? (canHaveName && this.#names.get(toShapeKey(schema)));
  }
}

function toShapeKey(
  { description: _, ...schema }: OpenApiSchema,
  replacer?: typeof omitDescriptions,
): string {
  return JSON.stringify(schema, replacer);
}

function omitDescriptions(key: string, value: unknown): unknown {
  return key === 'description' && typeof value === 'string' ? undefined : value;
}

/** Names a page after its items, and a record that differs only in optional fields, such as `warnings`, after the record. */
function nameResponse(registry: SchemaRegistry, response: OpenApiSchema): void {
  const variant = [...registry.schemas].find(([, record]) => isVariant(record, response));
  if (variant !== undefined) {
    const [name, record] = variant;
    // The original stays as it is, or the schemas that contain it would no longer match their copies.
    registry.schemas.set(name, { ...record, properties: { ...response.properties, ...record.properties } });
    registry.add(name, response);
    return;
  }
  const { items, next_cursor } = response.properties ?? {};
  const item = next_cursor && items?.items && registry.findName(items.items);
  if (item !== undefined && !registry.schemas.has(`${item}Page`)) registry.add(`${item}Page`, response);
}

/** A single field, such as `id`, says too little about a record. A request is strict, so it must never gain a field. */
function isVariant(record: OpenApiSchema, { required = [], properties = {} }: OpenApiSchema): boolean {
  if (required.length < 2 || 'additionalProperties' in record || record.required?.join() !== required.join())
    return false;
  return Object.entries(properties).every(
    ([name, field]) => toShapeKey(record.properties?.[name] ?? field) === toShapeKey(field),
  );
}

function replaceWithRefs(registry: SchemaRegistry, parent: object): object {
  const toRef = (member: unknown): unknown => {
    if (typeof member !== 'object' || member === null) return member;
    const name = registry.findName(member);
    if (name === undefined) return replaceWithRefs(registry, member);
    const { description }: OpenApiSchema = member;
    return { ...schemaRef(name), ...(description !== undefined && { description }) };
  };
  if (Array.isArray(parent)) return parent.map(toRef);
  return Object.fromEntries(Object.entries(parent).map(([key, member]) => [key, toRef(member)]));
}
