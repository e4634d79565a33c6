import type { Value } from '@colonnade/value';
import { isObject, own, pointer } from './keywords.ts';
import type { Validator } from './validator.ts';

/** Default values by property name. This module checks whether they can be properties of a valid instance. */

export type Defaults = ReadonlyMap<string, Value>;

/** Returns the location of the named property directly in this schema, or undefined if it has none. */
export function propertyOf(
  { index }: Pick<Validator, 'index'>,
  location: string,
  name: string,
): string | undefined {
  const schema = index.at(location);
  const properties = isObject(schema) ? own(schema, 'properties') : undefined;
  // The validator ignores a property named `__proto__`.
  if (name === '__proto__' || !isObject(properties)) return undefined;
  return Object.hasOwn(properties, name) ? pointer(location, 'properties', name) : undefined;
}

/** Returns the schemas that always apply along with the one at this location. */
export function alwaysWith({ index }: Pick<Validator, 'index'>, location: string): string[] {
  const ref = index.refOf(location);
  return [...listSubschemas(index, location, 'allOf'), ...(ref === undefined ? [] : [ref])];
}

/** Returns the groups of branches that apply only conditionally. Template defaults may be placed in them. */
export function branchesOf({ index }: Pick<Validator, 'index'>, location: string): string[][] {
  const schema = index.at(location);
  if (!isObject(schema)) return [];
  const choices = ['then', 'else'].flatMap((key) => findSubschema(index, location, key));
  const groups = [
    listSubschemas(index, location, 'anyOf'),
    listSubschemas(index, location, 'oneOf'),
    choices,
  ];
  const dependent = ['dependentSchemas', 'dependencies'].flatMap((keyword) => {
    const map = own(schema, keyword);
    return isObject(map) ? Object.keys(map).map((key) => pointer(location, keyword, key)) : [];
  });
  return [...groups, ...dependent.map((branch) => [branch])]
    .map((group) => group.filter((branch) => index.at(branch) !== undefined))
    .filter((group) => group.length > 0);
}

type Index = Validator['index'];

function listSubschemas(index: Index, location: string, keyword: string): string[] {
  const schema = index.at(location);
  const list = isObject(schema) ? own(schema, keyword) : undefined;
  return Array.isArray(list) ? list.map((_, i) => pointer(location, keyword, String(i))) : [];
}

function findSubschema(index: Index, location: string, keyword: string): string[] {
  const childLocation = pointer(location, keyword);
  return index.at(childLocation) === undefined ? [] : [childLocation];
}

/** Whether this schema, or one that always applies with it, has a property with this name. */
export function hasSite(validator: Validator, location: string, name: string): boolean {
  if (propertyOf(validator, location, name) !== undefined) return true;
  return alwaysWith(validator, location).some((next) => hasSite(validator, next, name));
}

/** Like `hasSite`, but also searches branches. */
export function hasAnySite(validator: Validator, location: string, name: string): boolean {
  if (propertyOf(validator, location, name) !== undefined) return true;
  const next = [...alwaysWith(validator, location), ...branchesOf(validator, location).flat()];
  return next.some((child) => hasAnySite(validator, child, name));
}

/**
 * Whether the schema at this location allows a property, ignoring the rest of the instance. Every schema that always
 * applies must accept the property, and so must at least one branch of each choice.
 */
export function canHave(validator: Validator, location: string, name: string, value: Value): boolean {
  const { index } = validator;
  const schema = index.at(location);
  if (typeof schema === 'boolean') return schema;
  if (!listPropertySchemas(validator, location, name).every((rule) => validator.fits(rule, value)))
    return false;
  const names = pointer(location, 'propertyNames');
  if (index.at(names) !== undefined && !validator.fits(names, name)) return false;
  if (!alwaysWith(validator, location).every((next) => canHave(validator, next, name, value))) return false;
  const lists = ['anyOf', 'oneOf'].map((keyword) => listSubschemas(index, location, keyword));
  const isAllowedByChoices = lists.every(
    (list) => list.length === 0 || list.some((branch) => canHave(validator, branch, name, value)),
  );
  return isAllowedByChoices && allowsPropertyConditionally(validator, location, name, value);
}

function allowsPropertyConditionally(
  validator: Validator,
  location: string,
  name: string,
  value: Value,
): boolean {
  if (validator.index.at(pointer(location, 'if')) === undefined) return true;
  return ['then', 'else'].some((key) => {
    const branch = pointer(location, key);
    return validator.index.at(branch) === undefined || canHave(validator, branch, name, value);
  });
}

/** Returns the subschemas that a property with this name must satisfy. */
function listPropertySchemas(validator: Validator, location: string, name: string): string[] {
  const schema = validator.index.at(location);
  if (!isObject(schema)) return [];
  const rules: string[] = [];
  const property = propertyOf(validator, location, name);
  if (property !== undefined) rules.push(property);
  const patterns = own(schema, 'patternProperties');
  for (const pattern of isObject(patterns) ? Object.keys(patterns) : []) {
    if (new RegExp(pattern, 'u').test(name)) rules.push(pointer(location, 'patternProperties', pattern));
  }
  const additionalLocation = pointer(location, 'additionalProperties');
  if (rules.length === 0 && validator.index.at(additionalLocation) !== undefined)
    rules.push(additionalLocation);
  return rules;
}

/** Whether a branch is consistent with all the defaults, and so may be the one they were meant for. */
export function isBranchOf(validator: Validator, branch: string, defaults: Defaults): boolean {
  for (const [name, value] of defaults) if (!canHave(validator, branch, name, value)) return false;
  const [, base = '', keyword] = /^(.*)\/(then|else)$/u.exec(branch) ?? [];
  const condition = pointer(base, 'if');
  // A user's property that happens to be named "then" or "else" is not a conditional branch.
  if (keyword === undefined || validator.index.at(base) === undefined) return true;
  // Without `if`, neither `then` nor `else` applies.
  if (validator.index.at(condition) === undefined) return false;
  if (keyword === 'else') return !isSatisfiedByDefaults(validator, condition, defaults);
  return [...defaults].every(([name, value]) => canHave(validator, condition, name, value));
}

/** Whether the defaults alone satisfy the condition, regardless of the instance's other properties. */
function isSatisfiedByDefaults(validator: Validator, condition: string, defaults: Defaults): boolean {
  const schema = validator.index.at(condition);
  const properties = isObject(schema) ? own(schema, 'properties') : undefined;
  const testedNames = isObject(properties) ? Object.keys(properties) : [];
  if (testedNames.length === 0 || !testedNames.every((name) => defaults.has(name))) return false;
  return validator.fits(condition, Object.fromEntries(defaults));
}
