// Finds conditions that compare text with a number, which are valid but never equal.
import type { RuleCondition, RuleValue } from '@colonnade/contracts';
import { getInventoryFact } from '@colonnade/merge';
import type { Value } from '@colonnade/value';
import type { Estate } from '../../estate/estate.ts';
import { readAllFacts } from './all-facts.ts';

type ValueKind = 'text' | 'a number' | 'other';
type RuleConditions = { id: string; conditions: readonly RuleCondition[] };

/**
 * Returns a warning for each mismatch. It stops reading inventories as soon as they have cleared every condition.
 * @param incomingFacts the facts of inventories that are not stored yet
 */
export async function findTypeMismatches(
  store: Pick<Estate['store'], 'listInventories'>,
  rules: readonly RuleConditions[],
  incomingFacts: readonly Value[],
  signal: AbortSignal | undefined,
): Promise<string[]> {
  const byField = Map.groupBy(
    rules.flatMap(({ conditions }) => conditions),
    ({ field }) => field,
  );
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
  const describe = (condition: RuleCondition): string[] => {
    const { field } = condition;
    const kind = findMismatch(condition, isProperty(field) ? kinds.get(field) : new Set(['text']));
    return kind === undefined ? [] : [describeMismatch(field, kind)];
  };
  return rules.flatMap(({ id, conditions }) =>
    [...new Set(conditions.flatMap(describe))].map((warning) => `the rule of ${id} ${warning}`),
  );
}

/** All other fields are text. */
function isProperty(field: string): boolean {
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
  const { op } = condition;
  const values = op === 'in' ? condition.values : op === 'eq' || op === 'ne' ? [condition.value] : [];
  // A list such as [12, "12"] covers both.
  const matchingValues = new Set(values.filter((value) => classifyValue(value) === kind).map(String));
  return values.some((value) => classifyValue(value) !== 'other' && !matchingValues.has(String(value)))
    ? kind
    : undefined;
}

function describeMismatch(field: string, kind: ValueKind): string {
  const other = kind === 'text' ? 'a number' : 'text';
  const advice = kind === 'text' ? 'Put the number in quotes' : 'Write a number without quotes';
  return `compares ${field}, which is ${kind}, with ${other}, so the two are never equal. ${advice}`;
}
