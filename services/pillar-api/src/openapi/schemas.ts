import { type JsonSchema, jsonSchemaOf } from '@colonnade/contracts';
import type { z } from 'zod';

export const BYTES = { type: 'string', format: 'binary' };

/** Like `jsonSchemaOf`, but a choice of `true` or `false` is a boolean, which looks the same in a URL. */
export function querySchemaOf(schema: z.ZodType): JsonSchema {
  return jsonSchemaOf(schema, (part) => {
    if (String(part.enum) !== 'true,false') return;
    part.type = 'boolean';
    delete part.enum;
  });
}

/** Like `jsonSchemaOf`, but open-ended, so that generated clients accept the fields and values that later releases add. */
export function responseSchemaOf(schema: z.ZodType): JsonSchema {
  const result = jsonSchemaOf(schema, (part) => {
    if (part.additionalProperties === false) delete part.additionalProperties;
    if (part.minimum === Number.MIN_SAFE_INTEGER) delete part.minimum;
    if (part.maximum === Number.MAX_SAFE_INTEGER) delete part.maximum;
    // Open alternatives can overlap, which `oneOf` forbids.
    if (part.oneOf !== undefined) part.anyOf = part.oneOf;
    delete part.oneOf;
    if (part.enum === undefined || part.type !== 'string') return;
    part.anyOf = [{ type: 'string', enum: part.enum }, { type: 'string' }];
    delete part.enum;
    delete part.type;
  });
  openConstants(result);
  return result;
}

/** Opens the sets that are written with `const`. Alternatives keep their kinds, and gain one for any other kind. */
function openConstants(part: JsonSchema, isAlternative = false): void {
  const constantsOf = ({ properties = {} }: JsonSchema) =>
    Object.entries(properties as Record<string, JsonSchema>).filter(
      ([, field]) => typeof field.const === 'string',
    );
  const { anyOf = [], ...others } = part as JsonSchema & { anyOf?: JsonSchema[] };
  for (const one of anyOf) openConstants(one, true);
  for (const member of Object.values(others))
    if (typeof member === 'object' && member !== null) openConstants(member as JsonSchema);
  const [key] = anyOf.flatMap(constantsOf)[0] ?? [];
  if (key !== undefined)
    anyOf.push({ type: 'object', properties: { [key]: { type: 'string' } }, required: [key] });
  for (const [name, { const: value, type, ...rest }] of isAlternative ? [] : constantsOf(part))
    (part.properties as JsonSchema)[name] = { ...rest, anyOf: [{ type, enum: [value] }, { type }] };
}
