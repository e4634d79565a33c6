// Finds conditions that compare values of different types, which are valid but never match.
import { listComparedValues, type RuleCondition, type RuleValue } from '@colonnade/contracts';
import { getInventoryFact } from '@colonnade/merge';
import type { Value } from '@colonnade/value';
import type { Estate } from '../../estate/estate.ts';
import { readAllFacts } from './all-facts.ts';

type ValueKind = 'text' | 'a number' | 'a boolean' | 'other';
export type TypeMismatch = { kind: ValueKind; problem: string; advice: string };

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
  const kinds = new Map<string, Set<ValueKind>>();
  const unresolvedFields = new Set([...byField.keys()].filter(isProperty));
  for await (const facts of unresolvedFields.size === 0 ? [] : readAllFacts(store, incomingFacts, signal)) {
    for (const field of unresolvedFields) {
      const fact = getInventoryFact(field, facts);
      if (fact === undefined || fact === null) continue;
      const fieldKinds = new Set([
        ...(kinds.get(field) ?? []),
        ...(Array.isArray(fact) ? fact : [fact]).map(classifyValue),
      ]);
      kinds.set(field, fieldKinds);
      if (!byField.get(field)?.some((condition) => findMismatch(condition, fieldKinds)))
        unresolvedFields.delete(field);
    }
    if (unresolvedFields.size === 0) break;
  }
  const mismatches = new Map<RuleCondition, TypeMismatch>();
  for (const condition of conditions) {
    const { field } = condition;
    const mismatch = findMismatch(condition, isProperty(field) ? kinds.get(field) : new Set(['text']));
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
  { kind }: TypeMismatch,
  exclusions: readonly RuleCondition[],
): boolean {
  if (condition.op === 'glob') return true;
  const values = exclusions.filter(({ field }) => field === condition.field).flatMap(listComparedValues);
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
function findMismatch(
  condition: RuleCondition,
  kinds: ReadonlySet<ValueKind> | undefined,
): TypeMismatch | undefined {
  const [kind, other] = kinds ?? [];
  if (kind === undefined || kind === 'other' || other !== undefined) return undefined;
  if (condition.op === 'glob' && kind !== 'text') {
    const problem = `compares ${condition.field}, which is ${kind}, with a glob`;
    return { kind, problem, advice: 'Use the operator like, which also matches numbers and booleans' };
  }
  const values = listComparedValues(condition);
  // A list such as [12, "12"] covers both.
  const candidates = values.filter((value) => classifyValue(value) === kind);
  const mismatched = values
    .filter((value) => classifyValue(value) !== kind && classifyValue(value) !== 'other')
    .find((value) => !candidates.some((candidate) => meansSame(value, candidate)));
  if (mismatched === undefined) return undefined;
  const problem = `compares ${condition.field}, which is ${kind}, with ${classifyValue(mismatched)}`;
  return { kind, problem, advice: ADVICE[kind] };
}
