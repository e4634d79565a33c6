import {
  ColonnadeError,
  decodeTree,
  type EstateFileRecord,
  type FileScope,
  type SchemaRequirements,
  zPillarName,
  zSchemaRequirements,
} from '@colonnade/contracts';
import { orderedEntries, toOrderedObject, type Value, type ValueObject, valuesEqual } from '@colonnade/value';
import {
  decodeOutlineKey,
  describeFieldPath,
  outlineToValue,
  valueToOutline,
} from '@colonnade/value/outline';
import { isPlainMapping } from '../read-sls.ts';

// Reads and writes the `schemas` field in the main file of `base` or a collection.

const DEFAULTS: Readonly<Record<string, Value>> = { required: false, schema: true };

/**
 * Returns the entries of `schemas`, with their keys as written.
 * @throws ColonnadeError
 */
export function getSchemaEntries(scope: FileScope, { schemas = null }: ValueObject): [string, Value][] {
  if (schemas === null) return [];
  if (scope.kind === 'env' && scope.id !== 'base')
    throw createRefusal(
      'schemas: only base and collections have schemas; those in base apply to every environment',
    );
  if (isPlainMapping(schemas)) return orderedEntries(schemas);
  throw createRefusal('schemas: must be a mapping from pillar names to {required, schema}');
}

/** @throws ColonnadeError */
export function parseSchemaEntry(scope: FileScope, key: string, definition: Value): EstateFileRecord {
  const name = decodeOutlineKey(key);
  if (typeof name !== 'string') throw createRefusal(`the name ${name} is a number; put it in quotes`);
  const createSchemaError = (reason: string) =>
    createRefusal(`the schema of ${describeFieldPath([], name)}: ${reason}`);
  const plain = outlineToValue(definition);
  if (plain === undefined) throw createSchemaError('it has a tag or a numeric key; put it in quotes');
  if (!isPlainMapping(plain) || Object.keys(plain).some((field) => !Object.hasOwn(DEFAULTS, field)))
    throw createSchemaError('it may have only "required" and "schema"; put the JSON Schema under "schema"');
  return {
    kind: 'schema',
    scope,
    name: decodeTree(zPillarName, name),
    ...decodeTree(zSchemaRequirements, plain),
  };
}

/** Builds one entry of `schemas`, omitting default values. */
export function buildSchemaEntry({ required = false, schema = true }: SchemaRequirements): Value {
  return withoutDefaults(toOrderedObject(Object.entries({ required, schema: valueToOutline(schema) })));
}

/** Returns `desired` in the key order of `current`, keeping the spelling of entries whose meaning hasn't changed. */
export function preserveSchemaSpelling(current: Value, desired: ValueObject): ValueObject {
  const existingEntries = (isPlainMapping(current) ? orderedEntries(current) : []).flatMap(
    ([key, member]): [string, Value][] => {
      const desiredMember = desired[key];
      if (desiredMember === undefined) return [];
      return [
        [
          key,
          isPlainMapping(member) && valuesEqual(withoutDefaults(member), desiredMember)
            ? member
            : desiredMember,
        ],
      ];
    },
  );
  const existingKeys = new Set(existingEntries.map(([key]) => key));
  return toOrderedObject([
    ...existingEntries,
    ...orderedEntries(desired).filter(([key]) => !existingKeys.has(key)),
  ]);
}

function withoutDefaults(member: ValueObject): ValueObject {
  return toOrderedObject(orderedEntries(member).filter(([field, value]) => value !== DEFAULTS[field]));
}

function createRefusal(reason: string): ColonnadeError {
  return new ColonnadeError('unprocessable', reason);
}
