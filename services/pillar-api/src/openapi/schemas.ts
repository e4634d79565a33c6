import { type JsonSchema, toJsonSchema } from '@colonnade/contracts';
import type { z } from 'zod';

export const BINARY_SCHEMA = { type: 'string', format: 'binary' };

/** Like `toJsonSchema`, but a choice of `true` or `false` is a boolean, which looks the same in a URL. */
export function toQuerySchema(schema: z.ZodType): JsonSchema {
  return toJsonSchema(schema, (node) => {
    if (String(node.enum) !== 'true,false') return;
    node.type = 'boolean';
    delete node.enum;
  });
}

/** Like `toJsonSchema`, but open-ended, so that generated clients accept the fields and values that later releases add. */
export function toResponseSchema(schema: z.ZodType): JsonSchema {
  const result = toJsonSchema(schema, (node) => {
    if (node.additionalProperties === false) delete node.additionalProperties;
    if (node.minimum === Number.MIN_SAFE_INTEGER) delete node.minimum;
    if (node.maximum === Number.MAX_SAFE_INTEGER) delete node.maximum;
    // Open alternatives can overlap, which `oneOf` forbids.
    if (node.oneOf !== undefined) node.anyOf = node.oneOf;
    delete node.oneOf;
    if (node.enum === undefined || node.type !== 'string') return;
    node.anyOf = [{ type: 'string', enum: node.enum }, { type: 'string' }];
    delete node.enum;
    delete node.type;
  });
  openConstants(result);
  return result;
}

/** Opens the sets that are written with `const`. Alternatives keep their kinds, and gain one for any other kind. */
function openConstants(node: JsonSchema, isAlternative = false): void {
  const listConstants = ({ properties = {} }: JsonSchema) =>
    Object.entries(properties as Record<string, JsonSchema>).filter(
      ([, field]) => typeof field.const === 'string',
    );
  const { anyOf = [], ...others } = node as JsonSchema & { anyOf?: JsonSchema[] };
  for (const alternative of anyOf) openConstants(alternative, true);
  for (const member of Object.values(others))
    if (typeof member === 'object' && member !== null) openConstants(member as JsonSchema);
  const [key] = anyOf.flatMap(listConstants)[0] ?? [];
  if (key !== undefined)
    anyOf.push({ type: 'object', properties: { [key]: { type: 'string' } }, required: [key] });
  for (const [name, { const: value, type, ...rest }] of isAlternative ? [] : listConstants(node))
    (node.properties as JsonSchema)[name] = { ...rest, anyOf: [{ type, enum: [value] }, { type }] };
}
