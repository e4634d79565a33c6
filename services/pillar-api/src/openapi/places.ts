// Finds the schemas that names.ts points to.

export type Schema = {
  type?: string;
  description?: string;
  const?: unknown;
  enum?: unknown[];
  properties?: Record<string, Schema>;
  required?: string[];
  items?: Schema;
  anyOf?: Schema[];
  oneOf?: Schema[];
};
type Body = { content?: Record<string, { schema?: Schema }> };
type Operation = {
  parameters?: { name: string; schema: Schema }[];
  requestBody?: Body;
  responses: Record<string, Body>;
};
export type ApiDocument = {
  paths: Record<string, Record<string, Operation>>;
  components: { schemas: Record<string, Schema> };
};

export function jsonOf(body: Body | undefined): Schema | undefined {
  return body?.content?.['application/json']?.schema;
}

/** Returns the schema at a place, such as `GET /keys > items` or `Pillar > tgt_type`, if there is one. */
export function findSchema(
  document: ApiDocument,
  namedSchemas: ReadonlyMap<string, Schema>,
  location: string,
): Schema | undefined {
  const [start = '', ...steps] = location.split(' > ');
  let schema = namedSchemas.get(start) ?? findInOperation(document, start);
  for (const step of steps) schema = unwrap(schema?.properties?.[step] ?? findAlternative(schema, step));
  return schema;
}

function findInOperation({ paths }: ApiDocument, start: string): Schema | undefined {
  const [method = '', path = '', input] = start.split(' ');
  const operation = paths[path.replace(/:(\w+)/gu, '{$1}')]?.[method.toLowerCase()];
  if (input === undefined) return jsonOf(Object.values(operation?.responses ?? {})[0]);
  if (input === 'body') return jsonOf(operation?.requestBody);
  return operation?.parameters?.find(({ name }) => `?${name}` === input)?.schema;
}

/** Finds the alternative that has a field with this fixed value, or else a field of this name. */
function findAlternative(union: Schema | undefined, discriminator: string): Schema | undefined {
  const alternatives = union?.anyOf ?? union?.oneOf ?? [];
  const isMarked = (field: Schema) => field.const === discriminator || field.enum?.includes(discriminator);
  return (
    alternatives.find(({ properties = {} }) => Object.values(properties).some(isMarked)) ??
    alternatives.find(({ properties = {} }) => discriminator in properties)
  );
}

/** Looks inside lists, nullable schemas and open enumerations. */
function unwrap(schema: Schema | undefined): Schema | undefined {
  if (schema?.items !== undefined) return unwrap(schema.items);
  const [first, second] = schema?.anyOf ?? [];
  return second?.type === 'null' || first?.enum !== undefined ? unwrap(first) : schema;
}
