import { type CollectionRule, conditionsOf, type RuleCondition } from '@colonnade/contracts';
import { canonicalText, parseValue, type Value } from '@colonnade/value';
import { ofKind } from '../../estate/pipeline-types.ts';
import { doubtRules } from '../../minions/membership/doubts.ts';
import type { Check } from './check.ts';

/** Changing a rule reads every inventory anyway, so this check may too. */
export const ruleFields: Check = {
  name: 'ruleFields',
  finds: 'a rule that tests a field that no inventory has, or compares text with a number',
  reads: 'minions',
  async run({ store }, { records, mutations }) {
    const changed = ofKind(records, 'collection').filter(({ before, after }) => before?.rule !== after?.rule);
    if (changed.length === 0) return [];
    // Conditions that stay are not news, even if their collection is renamed.
    const known = new Set(changed.flatMap(({ before }) => conditionsIn(before?.rule).map(textOf)));
    const rules = changed.map(({ id, after }) => ({
      id,
      conditions: conditionsIn(after?.rule).filter((one) => !known.has(textOf(one))),
    }));
    const sent = mutations.flatMap((one) => (one.kind === 'inventory.put' ? [one.record.facts] : []));
    return (await doubtRules(store, rules, sent)).map((detail) => ({ detail }));
  },
};

/** It doesn't validate, so that a rule from a later release can still be replaced. */
function conditionsIn(rule: string | undefined): RuleCondition[] {
  return rule === undefined ? [] : conditionsOf(parseValue(rule) as CollectionRule);
}

function textOf(condition: RuleCondition): string {
  return canonicalText(condition as Value);
}
