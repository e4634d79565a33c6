import { conditionsOf, type RuleCondition } from '@colonnade/contracts';
import { ofKind } from '../../estate/pipeline-types.ts';
import { doubtRules } from '../../minions/membership/doubts.ts';
import { readRule, ruleText } from '../../minions/membership/rule.ts';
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
    const known = new Set(changed.flatMap(({ before }) => conditionsIn(before?.rule).map(ruleText)));
    const rules = changed.map(({ id, after }) => ({
      id,
      conditions: conditionsIn(after?.rule).filter((one) => !known.has(ruleText(one))),
    }));
    const sent = mutations.flatMap((one) => (one.kind === 'inventory.put' ? [one.record.facts] : []));
    return (await doubtRules(store, rules, sent)).map((detail) => ({ detail }));
  },
};

function conditionsIn(rule: string | undefined): RuleCondition[] {
  return rule === undefined ? [] : conditionsOf(readRule(rule));
}
