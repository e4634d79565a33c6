// Finds conditions that compare values of different types, which are valid but never match.
import {
  listComparedValues,
  matchesGlob,
  RULE_COMPARISONS,
  type RuleCondition,
  type RuleValue,
} from '@colonnade/contracts';
import { getInventoryFact } from '@colonnade/merge';
import type { Value } from '@colonnade/value';
import type { Estate } from '../../estate/estate.ts';
import { readAllFacts } from './all-facts.ts';

type ValueKind = 'text' | 'a number' | 'a boolean' | 'other';
/** A sample of each JavaScript type that a field has. An integer is a `bigint`, and a decimal is a `number`. */
type FieldSamples = Map<string, Value>;
export type TypeMismatch = {
  kind: ValueKind;
  /** The field's type, if an integer is compared with a decimal. */
  numberType?: string;
  problem: string;
  advice: string;
};

const TRUE_SPELLING = /^(?:true|yes|on|1)$/iu;
const FALSE_SPELLING = /^(?:false|no|off|0|)$/iu;
const ADVICE = {
  text: 'Put the value in quotes',
  'a number': 'Write a number without quotes',
  'a boolean': 'Write true or false without quotes',
};

/**
 * Returns the conditions that have a mismatch. It stops reading inventories as soon as they have cleared every condition.
 * @param incomingFacts the facts of inventories that are not stored yet
 */
export async function findTypeMismatches(
  store: Pick<Estate['store'], 'listInventories'>,
  conditions: readonly RuleCondition[],
  incomingFacts: readonly Value[],
  signal: AbortSignal | undefined,
): Promise<Map<RuleCondition, TypeMismatch>> {
  const byField = Map.groupBy(conditions, ({ field }) => field);
  const samples = new Map<string, FieldSamples>();
  const unresolvedFields = new Set([...byField.keys()].filter(isProperty));
  for await (const facts of unresolvedFields.size === 0 ? [] : readAllFacts(store, incomingFacts, signal)) {
    for (const field of unresolvedFields) {
      const fact = getInventoryFact(field, facts);
      if (fact === undefined || fact === null) continue;
      const fieldSamples = samples.get(field) ?? new Map();
      samples.set(field, fieldSamples);
      for (const item of Array.isArray(fact) ? fact : [fact]) fieldSamples.set(typeof item, item);
      if (!byField.get(field)?.some((condition) => findMismatch(condition, [...fieldSamples.values()])))
        unresolvedFields.delete(field);
    }
    if (unresolvedFields.size === 0) break;
  }
  const mismatches = new Map<RuleCondition, TypeMismatch>();
  for (const condition of conditions) {
    const { field } = condition;
    const mismatch = findMismatch(
      condition,
      isProperty(field) ? [...(samples.get(field)?.values() ?? [])] : [''],
    );
    if (mismatch !== undefined) mismatches.set(condition, mismatch);
  }
  return mismatches;
}

/**
 * Whether a mismatch lets minions past the exclusion that was meant for them. It doesn't if another exclusion has the
 * same value in the right type, or if no number or boolean is spelled like the text.
 * @param exclusions all of the rule's exclusions
 */
export function defeatsExclusion(
  condition: RuleCondition,
  { kind, numberType }: TypeMismatch,
  exclusions: readonly RuleCondition[],
): boolean {
  if (condition.op === 'like') return !exclusions.some((other) => spellsSameBoolean(condition, other));
  if (listComparedValues(condition).length === 0) return true;
  const values = exclusions.filter(({ field }) => field === condition.field).flatMap(listComparedValues);
  if (numberType !== undefined) return hasMistypedNumber(listComparedValues(condition), numberType, values);
  const candidates = values.filter((value) => classifyValue(value) === kind);
  return listComparedValues(condition).some((value) => {
    const isBoolean = kind === 'a boolean' || typeof value === 'boolean';
    const isConvertible = isBoolean ? toBoolean(value) !== undefined : /^-?\d[\d.e+-]*$/u.test(String(value));
    // A test for an empty value lists both 0 and "".
    const isCovered = candidates.some((other) => meansSame(value, other === '' ? 0 : other));
    return classifyValue(value) !== kind && isConvertible && !isCovered;
  });
}

/** All other fields are text. */
export function isProperty(field: string): boolean {
  return field.startsWith('properties.');
}

function classifyValue(value: Value | RuleValue): ValueKind {
  if (typeof value === 'string') return 'text';
  if (typeof value === 'boolean') return 'a boolean';
  return typeof value === 'number' || typeof value === 'bigint' ? 'a number' : 'other';
}

function toBoolean(value: RuleValue): boolean | undefined {
  if (TRUE_SPELLING.test(String(value))) return true;
  return FALSE_SPELLING.test(String(value)) ? false : undefined;
}

/** Whether two values differ only in type, like `12` and `"12"`, or `true` and `"yes"`. */
function meansSame(a: RuleValue, b: RuleValue): boolean {
  const hasBoolean = typeof a === 'boolean' || typeof b === 'boolean';
  return hasBoolean ? toBoolean(a) === toBoolean(b) : String(a) === String(b);
}

/** Finds a mismatch if the field has only one kind, and the condition needs another. */
function findMismatch(condition: RuleCondition, samples: readonly Value[]): TypeMismatch | undefined {
  const [kind, other] = new Set(samples.map(classifyValue));
  if (kind === undefined || kind === 'other' || other !== undefined) return undefined;
  const describe = (operand: string, advice: string = ADVICE[kind]): TypeMismatch => ({
    kind,
    problem: `compares ${condition.field}, which is ${kind}, with ${operand}`,
    advice,
  });
  if (condition.op === 'glob' && kind !== 'text')
    return describe('a glob', 'Use the operator like, which also matches numbers and booleans');
  if (kind === 'a boolean' && missesBooleans(condition))
    return describe('something else', 'Use the operator eq with true or false');
  const values = listComparedValues(condition);
  const numberType = typeof samples[0];
  if (kind === 'a number' && samples.length === 1 && hasMistypedNumber(values, numberType, values)) {
    const mismatch =
      numberType === 'bigint'
        ? describe('a decimal', 'Write it without a decimal point, as the inventories do')
        : describe('an integer', 'Write it with a decimal point, as the inventories do');
    return { ...mismatch, numberType };
  }
  // A list such as [12, "12"] covers both.
  const candidates = values.filter((value) => classifyValue(value) === kind);
  const mismatched = values
    .filter((value) => classifyValue(value) !== kind && classifyValue(value) !== 'other')
    .find((value) => !candidates.some((candidate) => meansSame(value, candidate)));
  return mismatched === undefined ? undefined : describe(classifyValue(mismatched));
}

/** Whether the condition orders booleans, or spells one in a way that `like` doesn't match. */
function missesBooleans(condition: RuleCondition): boolean {
  if (condition.op === 'like') return /^(?:yes|no|on|off|1|0)$/iu.test(condition.pattern);
  return RULE_COMPARISONS.some((op) => op === condition.op);
}

/** Whether `other` matches the boolean that the pattern stands for, as `like "true"` and `eq true` do for `like "yes"`. */
function spellsSameBoolean(
  { field, pattern }: { field: string; pattern: string },
  other: RuleCondition,
): boolean {
  const meant = toBoolean(pattern);
  if (other.field !== field || meant === undefined) return false;
  return other.op === 'like'
    ? matchesGlob(other.pattern.toLowerCase(), String(meant))
    : listComparedValues(other).includes(meant);
}

/** Looks for `4.0` where the field has integers, or `4` where it has decimals, unless `others` has the right form too. */
function hasMistypedNumber(
  values: readonly RuleValue[],
  numberType: string,
  others: readonly RuleValue[],
): boolean {
  const covered = new Set(others.filter((other) => typeof other === numberType).map(Number));
  return values.some(
    (value) =>
      classifyValue(value) === 'a number' && Number.isInteger(Number(value)) && !covered.has(Number(value)),
  );
}
