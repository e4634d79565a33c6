import type { Value } from '@colonnade/value';
import { getOwn, isObject, joinPointer } from './keywords.ts';
import type { SchemaValidator } from './validator.ts';

/** Default values by property name. This module checks whether they can be properties of a valid instance. */

export type TemplateDefaults = ReadonlyMap<string, Value>;

/** Returns the location of the named property directly in this schema, or undefined if it has none. */
export function findPropertyLocation(
  { index }: Pick<SchemaValidator, 'index'>,
  location: string,
  name: string,
): string | undefined {
  const schema = index.at(location);
  const properties = isObject(schema) ? getOwn(schema, 'properties') : undefined;
  // The validator ignores a property named `__proto__`.
  if (name === '__proto__' || !isObject(properties)) return undefined;
  return Object.hasOwn(properties, name) ? joinPointer(location, 'properties', name) : undefined;
}

/** Returns the schemas that always apply along with the one at this location. */
export function listUnconditionalSchemas(
  { index }: Pick<SchemaValidator, 'index'>,
  location: string,
): string[] {
  const ref = index.getRefTarget(location);
  return [...listSubschemas(index, location, 'allOf'), ...(ref === undefined ? [] : [ref])];
}

/** Returns the groups of branches that apply only conditionally. Template defaults may be placed in them. */
export function listBranchGroups({ index }: Pick<SchemaValidator, 'index'>, location: string): string[][] {
  const schema = index.at(location);
  if (!isObject(schema)) return [];
  const choices = ['then', 'else'].flatMap((key) => findSubschema(index, location, key));
  const groups = [
    listSubschemas(index, location, 'anyOf'),
    listSubschemas(index, location, 'oneOf'),
    choices,
  ];
  const dependent = ['dependentSchemas', 'dependencies'].flatMap((keyword) => {
    const map = getOwn(schema, keyword);
    return isObject(map) ? Object.keys(map).map((key) => joinPointer(location, keyword, key)) : [];
  });
  return [...groups, ...dependent.map((branch) => [branch])]
    .map((group) => group.filter((branch) => index.at(branch) !== undefined))
    .filter((group) => group.length > 0);
}

type Index = SchemaValidator['index'];

function listSubschemas(index: Index, location: string, keyword: string): string[] {
  const schema = index.at(location);
  const list = isObject(schema) ? getOwn(schema, keyword) : undefined;
  return Array.isArray(list) ? list.map((_, i) => joinPointer(location, keyword, String(i))) : [];
}

function findSubschema(index: Index, location: string, keyword: string): string[] {
  const childLocation = joinPointer(location, keyword);
  return index.at(childLocation) === undefined ? [] : [childLocation];
}

/** Whether this schema, or one that always applies with it, has a property with this name. */
export function declaresProperty(validator: SchemaValidator, location: string, name: string): boolean {
  if (findPropertyLocation(validator, location, name) !== undefined) return true;
  return listUnconditionalSchemas(validator, location).some((next) =>
    declaresProperty(validator, next, name),
  );
}

/** Like `declaresProperty`, but also searches branches. */
export function declaresPropertyInAnyBranch(
  validator: SchemaValidator,
  location: string,
  name: string,
): boolean {
  if (findPropertyLocation(validator, location, name) !== undefined) return true;
  const next = [
    ...listUnconditionalSchemas(validator, location),
    ...listBranchGroups(validator, location).flat(),
  ];
  return next.some((child) => declaresPropertyInAnyBranch(validator, child, name));
}

/**
 * Whether the schema at this location allows a property, ignoring the rest of the instance. Every schema that always
 * applies must accept the property, and so must at least one branch of each choice.
 */
export function allowsProperty(
  validator: SchemaValidator,
  location: string,
  name: string,
  value: Value,
): boolean {
  const { index } = validator;
  const schema = index.at(location);
  if (typeof schema === 'boolean') return schema;
  if (!listPropertySchemas(validator, location, name).every((rule) => validator.isValidAt(rule, value)))
    return false;
  const names = joinPointer(location, 'propertyNames');
  if (index.at(names) !== undefined && !validator.isValidAt(names, name)) return false;
  if (
    !listUnconditionalSchemas(validator, location).every((next) =>
      allowsProperty(validator, next, name, value),
    )
  )
    return false;
  const lists = ['anyOf', 'oneOf'].map((keyword) => listSubschemas(index, location, keyword));
  const isAllowedByChoices = lists.every(
    (list) => list.length === 0 || list.some((branch) => allowsProperty(validator, branch, name, value)),
  );
  return isAllowedByChoices && allowsPropertyConditionally(validator, location, name, value);
}

function allowsPropertyConditionally(
  validator: SchemaValidator,
  location: string,
  name: string,
  value: Value,
): boolean {
  if (validator.index.at(joinPointer(location, 'if')) === undefined) return true;
  return ['then', 'else'].some((key) => {
    const branch = joinPointer(location, key);
    return validator.index.at(branch) === undefined || allowsProperty(validator, branch, name, value);
  });
}

/** Returns the subschemas that a property with this name must satisfy. */
function listPropertySchemas(validator: SchemaValidator, location: string, name: string): string[] {
  const schema = validator.index.at(location);
  if (!isObject(schema)) return [];
  const rules: string[] = [];
  const property = findPropertyLocation(validator, location, name);
  if (property !== undefined) rules.push(property);
  const patterns = getOwn(schema, 'patternProperties');
  for (const pattern of isObject(patterns) ? Object.keys(patterns) : []) {
    if (new RegExp(pattern, 'u').test(name)) rules.push(joinPointer(location, 'patternProperties', pattern));
  }
  const additionalLocation = joinPointer(location, 'additionalProperties');
  if (rules.length === 0 && validator.index.at(additionalLocation) !== undefined)
    rules.push(additionalLocation);
  return rules;
}

/** Whether a branch is consistent with all the defaults, and so may be the one they were meant for. */
export function isBranchCompatible(
  validator: SchemaValidator,
  branch: string,
  defaults: TemplateDefaults,
): boolean {
  for (const [name, value] of defaults) if (!allowsProperty(validator, branch, name, value)) return false;
  const [, base = '', keyword] = /^(.*)\/(then|else)$/u.exec(branch) ?? [];
  const condition = joinPointer(base, 'if');
  // A user's property that happens to be named "then" or "else" is not a conditional branch.
  if (keyword === undefined || validator.index.at(base) === undefined) return true;
  // Without `if`, neither `then` nor `else` applies.
  if (validator.index.at(condition) === undefined) return false;
  if (keyword === 'else') return !isSatisfiedByDefaults(validator, condition, defaults);
  return [...defaults].every(([name, value]) => allowsProperty(validator, condition, name, value));
}

/** Whether the defaults alone satisfy the condition, regardless of the instance's other properties. */
function isSatisfiedByDefaults(
  validator: SchemaValidator,
  condition: string,
  defaults: TemplateDefaults,
): boolean {
  const schema = validator.index.at(condition);
  const properties = isObject(schema) ? getOwn(schema, 'properties') : undefined;
  const testedNames = isObject(properties) ? Object.keys(properties) : [];
  if (testedNames.length === 0 || !testedNames.every((name) => defaults.has(name))) return false;
  return validator.isValidAt(condition, Object.fromEntries(defaults));
}
