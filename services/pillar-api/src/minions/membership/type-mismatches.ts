// Finds conditions that compare text with a number, which are valid but never equal.
import { listComparedValues, type RuleCondition, type RuleValue } from '@colonnade/contracts';
import { getInventoryFact } from '@colonnade/merge';
import type { Value } from '@colonnade/value';
import type { Estate } from '../../estate/estate.ts';
import { readAllFacts } from './all-facts.ts';

type ValueKind = 'text' | 'a number' | 'other';
export type TypeMismatch = { kind: ValueKind; problem: string; advice: string };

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
    const kind = findMismatch(condition, isProperty(field) ? kinds.get(field) : new Set(['text']));
    if (kind !== undefined) mismatches.set(condition, describeMismatch(field, kind));
  }
  return mismatches;
}

/**
 * Whether a mismatch lets minions past the exclusion that was meant for them. It doesn't if another exclusion has the
 * same value in the right type, or if no number is spelled like the text.
 * @param exclusions all of the rule's exclusions
 */
export function defeatsExclusion(
  condition: RuleCondition,
  { kind }: TypeMismatch,
  exclusions: readonly RuleCondition[],
): boolean {
  const values = exclusions.filter(({ field }) => field === condition.field).flatMap(listComparedValues);
  // A test for an empty value lists both 0 and "".
  const covered = values.filter((value) => classifyValue(value) === kind).map((value) => String(value || 0));
  return listComparedValues(condition).some(
    (value) => /^-?\d[\d.e+-]*$/u.test(String(value)) && !covered.includes(String(value)),
  );
}

/** All other fields are text. */
export function isProperty(field: string): boolean {
  return field.startsWith('properties.');
}

function classifyValue(value: Value | RuleValue): ValueKind {
  if (typeof value === 'string') return 'text';
  return typeof value === 'number' || typeof value === 'bigint' ? 'a number' : 'other';
}

/** Returns the field's only kind, if the condition tests it for equality with the opposite one. */
function findMismatch(
  condition: RuleCondition,
  kinds: ReadonlySet<ValueKind> | undefined,
): ValueKind | undefined {
  const [kind, other] = kinds ?? [];
  if (kind === undefined || kind === 'other' || other !== undefined) return undefined;
  const values = listComparedValues(condition);
  // A list such as [12, "12"] covers both.
  const matchingValues = new Set(values.filter((value) => classifyValue(value) === kind).map(String));
  return values.some((value) => classifyValue(value) !== 'other' && !matchingValues.has(String(value)))
    ? kind
    : undefined;
}

function describeMismatch(field: string, kind: ValueKind): TypeMismatch {
  const other = kind === 'text' ? 'a number' : 'text';
  const advice = kind === 'text' ? 'Put the number in quotes' : 'Write a number without quotes';
  return { kind, problem: `compares ${field}, which is ${kind}, with ${other}`, advice };
}
