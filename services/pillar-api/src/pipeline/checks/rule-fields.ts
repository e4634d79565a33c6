import {
  type CollectionRule,
  getSubnetPatternWarnings,
  listRuleConditions,
  type RuleCondition,
} from '@colonnade/contracts';
import { parseValue, stringifyCanonical, type Value } from '@colonnade/value';
import { filterChangesByKind } from '../../estate/pipeline-types.ts';
import { findTypeMismatches } from '../../minions/membership/type-mismatches.ts';
import type { ChangeCheck } from './check.ts';

/** Changing a rule reads every inventory anyway, so this check may too. */
export const ruleFieldCheck: ChangeCheck = {
  name: 'ruleFields',
  finds: 'a rule that compares text with a number, or has a subnet for a pattern',
  reads: 'minions',
  async run({ store }, { records, mutations, bulk, proposal, signal }) {
    const changed = filterChangesByKind(records, 'collection').filter(
      ({ before, after }) => before?.rule !== after?.rule,
    );
    if (changed.length === 0) return [];
    // Conditions that stay are not news, even if their collection is renamed.
    const existingConditions = new Set(
      changed.flatMap(({ before }) => parseConditions(before?.rule).map(toConditionKey)),
    );
    const rules = changed.map(({ id, after }) => ({
      id,
      conditions: parseConditions(after?.rule).filter(
        (condition) => !existingConditions.has(toConditionKey(condition)),
      ),
    }));
    const incomingFacts = mutations.flatMap((mutation) =>
      mutation.kind === 'inventory.put' ? [mutation.record.facts] : [],
    );
    // Files and imports get this warning as they are read, along with its line.
    const subnetWarnings = (bulk && !proposal ? [] : rules).flatMap(({ id, conditions }) =>
      getSubnetPatternWarnings({ all: conditions }).map((warning) => `in the rule of ${id}, ${warning}`),
    );
    return [...subnetWarnings, ...(await findTypeMismatches(store, rules, incomingFacts, signal))].map(
      (detail) => ({ detail }),
    );
  },
};

/** It doesn't validate, so that an invalid rule can still be replaced. */
function parseConditions(rule: string | undefined): RuleCondition[] {
  return rule === undefined ? [] : listRuleConditions(parseValue(rule) as CollectionRule);
}

function toConditionKey(condition: RuleCondition): string {
  return stringifyCanonical(condition as Value);
}
