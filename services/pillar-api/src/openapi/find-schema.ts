// Finds the schemas that names.ts points to.

export type OpenApiSchema = {
  type?: string;
  description?: string;
  const?: unknown;
  enum?: unknown[];
  properties?: Record<string, OpenApiSchema>;
  required?: string[];
  items?: OpenApiSchema;
  anyOf?: OpenApiSchema[];
  oneOf?: OpenApiSchema[];
};
type Body = { content?: Record<string, { schema?: OpenApiSchema }> };
type Operation = {
  parameters?: { name: string; schema: OpenApiSchema }[];
  requestBody?: Body;
  responses: Record<string, Body>;
};
export type ApiDocument = {
  paths: Record<string, Record<string, Operation>>;
  components: { schemas: Record<string, OpenApiSchema> };
};

export function getJsonSchema(body: Body | undefined): OpenApiSchema | undefined {
  return body?.content?.['application/json']?.schema;
}

/** Returns the schema at a location, such as `GET /keys > items` or `Pillar > tgt_type`, if there is one. */
export function findSchema(
  document: ApiDocument,
  namedSchemas: ReadonlyMap<string, OpenApiSchema>,
  location: string,
): OpenApiSchema | undefined {
  const [start = '', ...steps] = location.split(' > ');
  let schema = namedSchemas.get(start) ?? findInOperation(document, start);
  for (const step of steps) schema = unwrap(schema?.properties?.[step] ?? findAlternative(schema, step));
  return schema;
}

function findInOperation({ paths }: ApiDocument, start: string): OpenApiSchema | undefined {
  const [method = '', path = '', input] = start.split(' ');
  const operation = paths[path.replace(/:(\w+)/gu, '{$1}')]?.[method.toLowerCase()];
  if (input === undefined) return getJsonSchema(Object.values(operation?.responses ?? {})[0]);
  if (input === 'body') return getJsonSchema(operation?.requestBody);
  return operation?.parameters?.find(({ name }) => `?${name}` === input)?.schema;
}

/** Finds the alternative that has a field with this fixed value, or else a field of this name. */
function findAlternative(union: OpenApiSchema | undefined, discriminator: string): OpenApiSchema | undefined {
  const alternatives = union?.anyOf ?? union?.oneOf ?? [];
  const matchesDiscriminator = (field: OpenApiSchema) =>
    field.const === discriminator || field.enum?.includes(discriminator);
  return (
    alternatives.find(({ properties = {} }) => Object.values(properties).some(matchesDiscriminator)) ??
    alternatives.find(({ properties = {} }) => discriminator in properties)
  );
}

/** Looks inside lists, nullable schemas and open enumerations. */
function unwrap(schema: OpenApiSchema | undefined): OpenApiSchema | undefined {
  if (schema?.items !== undefined) return unwrap(schema.items);
  const [first, second] = schema?.anyOf ?? [];
  return second?.type === 'null' || first?.enum !== undefined ? unwrap(first) : schema;
}
