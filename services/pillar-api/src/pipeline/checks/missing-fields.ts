import {
  type CollectionRule,
  ColonnadeError,
  listExcludingFields,
  listRuleConditions,
} from '@colonnade/contracts';
import { parseValue } from '@colonnade/value';
import { filterChangesByKind } from '../../estate/pipeline-types.ts';
import { readAllFacts } from '../../minions/membership/all-facts.ts';
import { findMissingFields, GRAIN_FIELD_PREFIX } from '../../minions/membership/missing-fields.ts';
import { acceptsDoubtfulRules, type ChangeCheck, type ChangeFinding } from './check.ts';

export const missingFieldCheck: ChangeCheck = {
  name: 'missingFields',
  finds: 'a rule that tests a property that no inventory has',
  reads: 'minions',
  async run({ store }, subject) {
    const { records, mutations, viewer, signal } = subject;
    const changed = filterChangesByKind(records, 'collection').filter(
      ({ before, after }) => before?.rule !== after?.rule,
    );
    // Tests that stay are not news, even if their collection is renamed.
    const existing = changed.flatMap(({ before }) => listTests(before?.rule));
    const tests = changed.flatMap(({ id, after }) =>
      listTests(after?.rule)
        .filter(
          ({ field, excludes }) => !existing.some((old) => old.field === field && old.excludes === excludes),
        )
        // The check for unknown grains is more precise.
        .filter(({ field, excludes }) => !(excludes && /^properties\.grains\.[^.]+(?:\._\w+)?$/u.test(field)))
        .map((test) => ({ id, ...test })),
    );
    const incomingFacts = mutations.flatMap((mutation) =>
      mutation.kind === 'inventory.put' ? [mutation.record.facts] : [],
    );
    const fields = tests.map(({ field }) => field);
    const missing = await findMissingFields(fields, readAllFacts(store, incomingFacts, signal));
    return tests
      .filter(({ field }) => missing.has(field))
      .map(({ id, field, excludes }): ChangeFinding => {
        // A grain that no minion has is either absent, or left to the check for unknown grains.
        const isGrainMissing = field.startsWith(GRAIN_FIELD_PREFIX) && !missing.get(field)?.isInSentGrain;
        // A team may not see other teams' inventories.
        const similar = viewer ? undefined : missing.get(field)?.similar;
        const problem = `the rule of ${id} tests ${field}, but no inventory has this field`;
        const advice = adviseOnName(similar, isGrainMissing);
        if (!excludes || isGrainMissing || acceptsDoubtfulRules(subject))
          return { detail: `${problem}, so the test gives the same result for every minion. ${advice}` };
        const detail = `${problem}, so the test would exclude nobody. ${advice}${similar ? '' : '.'} If the name is right, first send an inventory that has it, even as null`;
        return { detail, error: new ColonnadeError('unprocessable', detail) };
      });
  },
};

function listTests(text: string | undefined): { field: string; excludes: boolean }[] {
  if (text === undefined) return [];
  const rule = parseValue(text) as CollectionRule;
  const excluding = new Set(listExcludingFields(rule));
  const fields = new Set(listRuleConditions(rule).map(({ field }) => field));
  return Array.from(fields, (field) => ({ field, excludes: excluding.has(field) }));
}

function adviseOnName(similar: string | undefined, isGrain: boolean): string {
  if (similar !== undefined) return `Did you mean ${similar}?`;
  return isGrain ? "Check the name, and that the masters' inventory_grains list it" : 'Check the name';
}
