import { z } from 'zod';

type UnknownFields = 'keep' | 'drop';

const TOLERANT_SCHEMAS: Record<UnknownFields, WeakMap<z.ZodType, z.ZodType>> = {
  keep: new WeakMap(),
  drop: new WeakMap(),
};

/**
 * A copy of a response schema whose objects accept unknown fields, at any depth. Servers use the strict original, so
 * that they never leak a field.
 * @param unknownFields `keep` is for clients that show a response, and also lets enumerations accept any string. `drop`
 * is for services, which act on a reply or relay it, so the result still fits the original schema
 */
export function toTolerantSchema<S extends z.ZodType>(schema: S, unknownFields: UnknownFields = 'keep'): S {
  const cache = TOLERANT_SCHEMAS[unknownFields];
  if (!cache.has(schema)) cache.set(schema, loosen(schema, unknownFields));
  return cache.get(schema) as S;
}

function loosen(schema: z.ZodType, unknownFields: UnknownFields): z.ZodType {
  const keeps = unknownFields === 'keep';
  const copy = (changes: object) => schema.clone(z.core.util.mergeDefs(schema.def, changes));
  const loosenChild = (part: z.core.SomeType) => toTolerantSchema(part as z.ZodType, unknownFields);
  if (schema instanceof z.ZodEnum) return keeps ? z.string() : schema;
  if (schema instanceof z.ZodArray) return copy({ element: loosenChild(schema.element) });
  if (schema instanceof z.ZodRecord)
    return copy({ keyType: keeps ? z.string() : schema.keyType, valueType: loosenChild(schema.valueType) });
  if (schema instanceof z.ZodLazy) return z.lazy(() => loosenChild(schema.unwrap()));
  if (schema instanceof z.ZodUnion) return z.union(schema.options.map(loosenChild));
  if ('innerType' in schema.def) return copy({ innerType: loosenChild(schema.def.innerType as z.ZodType) });
  if (!(schema instanceof z.ZodObject)) return schema;
  // A schema may contain itself, so each field is copied on first use.
  const shape = {};
  for (const name of Object.keys(schema.shape))
    Object.defineProperty(shape, name, { enumerable: true, get: () => loosenChild(schema.shape[name]) });
  if (keeps) return copy({ shape, catchall: z.unknown() });
  const { catchall } = schema.def;
  return copy({ shape, catchall: catchall instanceof z.ZodNever ? undefined : catchall });
}
