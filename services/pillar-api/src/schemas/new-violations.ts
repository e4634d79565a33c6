import type { ErrorObject } from 'ajv';
import { describeAjvError } from './describe-error.ts';
import { joinPointer, SECRET_ALLOWED_KEYWORD } from './keywords.ts';
import type { SchemaValidator, SchemaViolation } from './validator.ts';

/** A merged value as JSON. `unknown` lists the JSON pointers of placeholder strings, such as those for secrets. */
export type SchemaInstance = { json: string; unknown: readonly string[] };

/** A value after a change and, if a schema applied to it then, before the change. */
export type ValidationCase = {
  after: SchemaInstance;
  /** `after` with the plaintext of the secrets that the change's author has just sent. */
  revealed?: SchemaInstance | undefined;
  before: SchemaInstance | undefined;
  /** More layers may follow, so a missing key is not an error. */
  isPartial: boolean;
};

/** The cases for one schema. `former` is the schema that applied before the change. Both are JSON strings. */
export type ValidationCases = { schema: string; former: string; cases: readonly ValidationCase[] };

const MAX_VIOLATIONS = 10;
const MAX_MESSAGE_CHARS = 200;
const MISSING_DATA_KEYWORDS = new Set([
  'required',
  'dependentRequired',
  'dependencies',
  'minProperties',
  'minItems',
]);
const CHOICE_KEYWORDS = new Set(['anyOf', 'oneOf', 'contains']);

/** Returns the first few violations that a value did not have before. They never quote a value. */
export function findNewViolations(
  validator: SchemaValidator,
  getPreviousValidator: () => SchemaValidator,
  { after, revealed, before, isPartial }: ValidationCase,
): SchemaViolation[] {
  const violations = findViolations(validator, after, isPartial);
  if (revealed !== undefined)
    for (const [key, violation] of findViolations(validator, revealed, isPartial, after.unknown))
      violations.set(key, violation);
  if (violations.size > 0 && before !== undefined)
    for (const key of findViolations(getPreviousValidator(), before, isPartial).keys())
      violations.delete(key);
  return [...violations.values()].slice(0, MAX_VIOLATIONS);
}

/** @param secretPaths the keys below these are secret too, so no violation may name one */
function findViolations(
  validator: SchemaValidator,
  { json, unknown }: SchemaInstance,
  isPartial: boolean,
  secretPaths: readonly string[] = [],
): Map<string, SchemaViolation> {
  const errors = validator.listRawErrors(JSON.parse(json));
  const placeholders = new Set(unknown);
  const isInconclusive = ({ instancePath, keyword }: ErrorObject) =>
    (placeholders.has(instancePath) && keyword !== SECRET_ALLOWED_KEYWORD) ||
    (isPartial && MISSING_DATA_KEYWORDS.has(keyword));
  const inconclusive = errors.filter(isInconclusive);
  // The real value behind a placeholder may satisfy one of the choices.
  const undecided = errors.filter(
    (error) => CHOICE_KEYWORDS.has(error.keyword) && inconclusive.some((part) => isNestedError(part, error)),
  );
  const violations = errors
    // An `if` error only repeats that `then` or `else` failed.
    .filter(
      (error) =>
        error.keyword !== 'if' &&
        !isInconclusive(error) &&
        !undecided.some((choice) => isNestedError(error, choice)),
    )
    .map((error) => {
      const violation = toViolation(error);
      const secretPath = secretPaths.find((path) => violation.path.startsWith(`${path}/`));
      // A value that was already outside an `enum` is not a new problem when the list changes.
      return [
        `${violation.path}\0${error.keyword === 'enum' ? 'enum' : violation.message}`,
        secretPath === undefined ? violation : toSecretViolation(error, secretPath),
      ] as const;
    });
  return new Map(violations);
}

function isNestedError(part: ErrorObject, parent: ErrorObject): boolean {
  const isWithin = (inner: string, outer: string) => `${inner}/`.startsWith(`${outer}/`);
  return isWithin(part.schemaPath, parent.schemaPath) && isWithin(part.instancePath, parent.instancePath);
}

/** ajv's message does not name an unexpected key, so add it to the path. */
function toViolation(error: ErrorObject): SchemaViolation {
  const { instancePath, keyword, params } = error;
  const key: unknown = params.additionalProperty ?? params.unevaluatedProperty;
  if (typeof key === 'string') return { path: joinPointer(instancePath, key), message: 'is not allowed' };
  if (keyword === 'const' && typeof params.allowedValue === 'boolean')
    return { path: instancePath, message: `must be ${params.allowedValue}` };
  return { path: instancePath, message: describeAjvError(error).slice(0, MAX_MESSAGE_CHARS).toWellFormed() };
}

/** Points to the place in the schema instead of the one in the value. */
function toSecretViolation({ schemaPath }: ErrorObject, path: string): SchemaViolation {
  const location = schemaPath.slice(schemaPath.indexOf('#'));
  return { path, message: `is encrypted, and violates ${location}`.slice(0, MAX_MESSAGE_CHARS) };
}
