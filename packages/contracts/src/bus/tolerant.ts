import { z } from 'zod';

const TOLERANT_SCHEMAS = new WeakMap<z.ZodType, z.ZodType>();

/**
 * A copy of a response schema that also accepts what a later release may send: at any depth, objects keep their unknown
 * fields and enumerations accept any string. Servers use the strict original, so that they never leak a field.
 */
export function toTolerantSchema<S extends z.ZodType>(schema: S): S {
  const loosened = TOLERANT_SCHEMAS.get(schema) ?? loosen(schema);
  TOLERANT_SCHEMAS.set(schema, loosened);
  return loosened as S;
}

function loosen(schema: z.ZodType): z.ZodType {
  const copy = (changes: object) => schema.clone(z.core.util.mergeDefs(schema.def, changes));
  const loosenChild = (part: z.core.SomeType) => toTolerantSchema(part as z.ZodType);
  if (schema instanceof z.ZodEnum) return z.string();
  if (schema instanceof z.ZodArray) return copy({ element: loosenChild(schema.element) });
  if (schema instanceof z.ZodRecord)
    return copy({ keyType: z.string(), valueType: loosenChild(schema.valueType) });
  if (schema instanceof z.ZodLazy) return z.lazy(() => loosenChild(schema.unwrap()));
  if (schema instanceof z.ZodUnion) return z.union(schema.options.map(loosenChild));
  if ('innerType' in schema.def) return copy({ innerType: loosenChild(schema.def.innerType as z.ZodType) });
  if (!(schema instanceof z.ZodObject)) return schema;
  // A schema may contain itself, so each field is copied on first use.
  const shape = {};
  for (const name of Object.keys(schema.shape))
    Object.defineProperty(shape, name, { enumerable: true, get: () => loosenChild(schema.shape[name]) });
  return copy({ shape, catchall: z.unknown() });
}
