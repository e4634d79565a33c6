import type { ErrorObject } from 'ajv';
import { pointer } from './keywords.ts';
import type { Fault, Validator } from './validator.ts';

/** A merged value as JSON. `unknown` has the JSON pointers of the texts that only stand for something, such as a secret. */
export type Instance = { json: string; unknown: readonly string[] };

/** A value after a change and, if a schema held for it then, before. */
export type Case = {
  after: Instance;
  before: Instance | undefined;
  /** Further layers may come, so a missing key is no fault. */
  isPartial: boolean;
};

/** Cases for one schema. `former` is the schema that held for the values before. Both are JSON. */
export type Cases = { schema: string; former: string; cases: readonly Case[] };

const MAX_FAULTS = 10;
const MESSAGE_CHARS = 200;
const MISSING = new Set(['required', 'dependentRequired', 'dependencies', 'minProperties', 'minItems']);
const CHOICES = new Set(['anyOf', 'oneOf', 'contains']);

/** The first faults of a value that it did not have before. They never repeat a value. */
export function findNewFaults(now: Validator, former: () => Validator, one: Case): Fault[] {
  const faults = faultsOf(now, one.after, one.isPartial);
  if (faults.size > 0 && one.before !== undefined)
    for (const key of faultsOf(former(), one.before, one.isPartial).keys()) faults.delete(key);
  return [...faults.values()].slice(0, MAX_FAULTS);
}

function faultsOf(validator: Validator, { json, unknown }: Instance, isPartial: boolean): Map<string, Fault> {
  const errors = validator.errorsOf(JSON.parse(json));
  const standIns = new Set(unknown);
  const isOpen = ({ instancePath, keyword }: ErrorObject) =>
    standIns.has(instancePath) || (isPartial && MISSING.has(keyword));
  const open = errors.filter(isOpen);
  // The real value may fit one of the choices.
  const undecided = errors.filter(
    (one) => CHOICES.has(one.keyword) && open.some((part) => isPartOf(part, one)),
  );
  const faults = errors
    // `if` only repeats that `then` or `else` has a fault.
    .filter(
      (one) => one.keyword !== 'if' && !isOpen(one) && !undecided.some((choice) => isPartOf(one, choice)),
    )
    .map(toFault);
  return new Map(faults.map((fault) => [`${fault.path}\0${fault.message}`, fault]));
}

function isPartOf(part: ErrorObject, whole: ErrorObject): boolean {
  const isWithin = (inner: string, outer: string) => `${inner}/`.startsWith(`${outer}/`);
  return isWithin(part.schemaPath, whole.schemaPath) && isWithin(part.instancePath, whole.instancePath);
}

/** The library's message does not name a key that is too many, so the path does. */
function toFault({ instancePath, keyword, params, message = `breaks ${keyword}` }: ErrorObject): Fault {
  const key: unknown = params.additionalProperty ?? params.unevaluatedProperty;
  if (typeof key === 'string') return { path: pointer(instancePath, key), message: 'is not allowed' };
  return { path: instancePath, message: message.slice(0, MESSAGE_CHARS).toWellFormed() };
}
