import { type CollectionRule, conditionsOf, type RuleCondition, warnAboutRule } from '@colonnade/contracts';
import { canonicalText, parseValue, type Value } from '@colonnade/value';
import { ofKind } from '../../estate/pipeline-types.ts';
import { doubtRules } from '../../minions/membership/doubts.ts';
import type { Check } from './check.ts';

/** Changing a rule reads every inventory anyway, so this check may too. */
export const ruleFields: Check = {
  name: 'ruleFields',
  finds:
    'a rule that tests a field that no inventory has, compares text with a number, or has a subnet for a pattern',
  reads: 'minions',
  async run({ store }, { records, mutations, bulk, proposal, signal }) {
    const changed = ofKind(records, 'collection').filter(({ before, after }) => before?.rule !== after?.rule);
    if (changed.length === 0) return [];
    // Conditions that stay are not news, even if their collection is renamed.
    const known = new Set(changed.flatMap(({ before }) => conditionsIn(before?.rule).map(textOf)));
    const rules = changed.map(({ id, after }) => ({
      id,
      conditions: conditionsIn(after?.rule).filter((one) => !known.has(textOf(one))),
    }));
    const sent = mutations.flatMap((one) => (one.kind === 'inventory.put' ? [one.record.facts] : []));
    // Files and imports get this warning as they are read, along with its line.
    const ofSubnets = (bulk && !proposal ? [] : rules).flatMap(({ id, conditions }) =>
      warnAboutRule({ all: conditions }).map((warning) => `in the rule of ${id}, ${warning}`),
    );
    return [...ofSubnets, ...(await doubtRules(store, rules, sent, signal))].map((detail) => ({ detail }));
  },
};

/** It doesn't validate, so that a rule from a later release can still be replaced. */
function conditionsIn(rule: string | undefined): RuleCondition[] {
  return rule === undefined ? [] : conditionsOf(parseValue(rule) as CollectionRule);
}

function textOf(condition: RuleCondition): string {
  return canonicalText(condition as Value);
}
