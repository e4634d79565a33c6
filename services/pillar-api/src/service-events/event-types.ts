import { ColonnadeError, LIMITS, type PublishableEventType } from '@colonnade/contracts';
import type { OutsideServiceRecord } from '@colonnade/estate-store';
import { stringifyCanonical, type Value, type ValueObject } from '@colonnade/value';
import type { SchemaEngine } from '../schemas/schema-engine.ts';

/** Returns the types that a service may publish. The cast is safe because `toStoredEventTypes` produced the stored value. */
export function getEventTypes({
  types,
}: Pick<OutsideServiceRecord, 'types'>): readonly PublishableEventType[] {
  return types as unknown as readonly PublishableEventType[];
}

/** Converts types to their stored form. */
export function toStoredEventTypes(types: readonly PublishableEventType[]): Value {
  return types.map(({ type, schema }): ValueObject => (schema === undefined ? { type } : { type, schema }));
}

/**
 * @throws ColonnadeError `unprocessable` naming the type with an invalid schema | `too_large` | any error from
 * `SchemaEngine.check`
 */
export async function checkEventTypeSchemas(
  schemas: Pick<SchemaEngine, 'check'>,
  caller: string,
  types: readonly PublishableEventType[],
): Promise<void> {
  for (const [index, { schema }] of types.entries()) {
    if (schema === undefined) continue;
    const field = `types.${index}.schema`;
    if (Buffer.byteLength(stringifyCanonical(schema)) > LIMITS.schemaBytes)
      throw new ColonnadeError('too_large', `${field}: is over ${LIMITS.schemaBytes} bytes`, { field });
    await schemas.check(caller, schema).catch((error) => {
      if (!(error instanceof ColonnadeError) || error.code !== 'unprocessable') throw error;
      throw new ColonnadeError('unprocessable', `types.${index}.${error.message}`, { field, cause: error });
    });
  }
}

/**
 * Whether any of the service's schemas marks a secret (`writeOnly`). If so, a rejected event of any type could hold the
 * secret anywhere, so none of its data is kept.
 */
export function hasSecretEventFields(service: Pick<OutsideServiceRecord, 'types'>): boolean {
  return getEventTypes(service).some(({ schema }) => schema !== undefined && hasWriteOnly(schema));
}

function hasWriteOnly(schema: Value): boolean {
  if (typeof schema !== 'object' || schema === null) return false;
  if (!Array.isArray(schema) && (schema as { writeOnly?: Value }).writeOnly === true) return true;
  return Object.values(schema).some(hasWriteOnly);
}
