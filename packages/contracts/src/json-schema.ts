// Converts schemas for the OpenAPI and AsyncAPI documents.
import { z } from 'zod';

export type JsonSchema = Record<string, unknown>;

const schemaOverrides = z.registry<{ as: JsonSchema }>();

/** Returns a copy that validates like `schema`, but appears in the documents as the given JSON Schema. */
export function documentedAs<S extends z.ZodType>(schema: S, as: JsonSchema): S {
  const copy = schema.clone() as S;
  schemaOverrides.add(copy, { as });
  return copy;
}

export function schemaRef(name: string): JsonSchema {
  return { $ref: `#/components/schemas/${name}` };
}

/**
 * Describes a schema as it appears on the wire: `int()` is a bounded JSON integer, and a pillar value can be anything.
 * @param adjust is called for each part of the result, and may change it
 */
export function toJsonSchema(schema: z.ZodType, adjust?: (part: JsonSchema) => void): JsonSchema {
  const { $schema: _, ...rest } = z.toJSONSchema(schema, {
    io: 'input',
    unrepresentable: 'any',
    override: ({ zodSchema, jsonSchema }) => {
      const replacement = schemaOverrides.get(zodSchema)?.as;
      if (replacement !== undefined) {
        for (const keyword of Object.keys(jsonSchema)) delete jsonSchema[keyword];
        Object.assign(jsonSchema, replacement);
      }
      if (zodSchema instanceof z.ZodBigInt) Object.assign(jsonSchema, toIntegerSchema(zodSchema));
      adjust?.(jsonSchema);
    },
  });
  return rest;
}

function toIntegerSchema({ minValue, maxValue }: z.ZodBigInt): JsonSchema {
  return {
    type: 'integer',
    // Without a format, generators for Go and Java choose 32 bits.
    ...((maxValue === null || maxValue >= 2 ** 31) && { format: 'int64' }),
    ...(minValue !== null && { minimum: Number(minValue) }),
    ...(maxValue !== null && { maximum: Number(maxValue) }),
  };
}
