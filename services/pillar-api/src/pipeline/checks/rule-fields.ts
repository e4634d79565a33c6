import {
  type CollectionRule,
  ColonnadeError,
  getSubnetPatternWarnings,
  listExclusions,
  listRuleConditions,
  namesSubnet,
  type RuleCondition,
  SUBNET_ADVICE,
} from '@colonnade/contracts';
import { parseValue, stringifyCanonical, type Value } from '@colonnade/value';
import { filterChangesByKind } from '../../estate/pipeline-types.ts';
import { readAllFacts } from '../../minions/membership/all-facts.ts';
import { findFieldsWithoutSubnets } from '../../minions/membership/subnet-fields.ts';
import { defeatsExclusion, findTypeMismatches } from '../../minions/membership/type-mismatches.ts';
import { acceptsDoubtfulRules, type ChangeCheck } from './check.ts';

/**
 * A condition that never matches is refused if it excludes, because the collection's secrets would reach the minions
 * that it was meant to keep out. Changing a rule reads every inventory anyway, so this check may too.
 */
export const ruleFieldCheck: ChangeCheck = {
  name: 'ruleFields',
  finds: 'a rule that compares values of different types, or an address with a subnet',
  reads: 'minions',
  async run({ store }, subject) {
    const { records, mutations, bulk, proposal, signal } = subject;
    const changed = filterChangesByKind(records, 'collection').filter(
      ({ before, after }) => before?.rule !== after?.rule,
    );
    if (changed.length === 0) return [];
    // Conditions that stay are not news, even if their collection is renamed.
    const existingKeys = new Set(
      changed.flatMap(({ before }) => parseTests(before?.rule).map(({ key }) => key)),
    );
    const tests = changed.flatMap(({ id, after }) =>
      parseTests(after?.rule)
        .filter(({ key }) => !existingKeys.has(key))
        .map((test) => ({ ...test, id, canRefuse: test.excludes && !acceptsDoubtfulRules(subject) })),
    );
    const incomingFacts = mutations.flatMap((mutation) =>
      mutation.kind === 'inventory.put' ? [mutation.record.facts] : [],
    );
    const conditions = tests.map(({ condition }) => condition);
    const mismatches = await findTypeMismatches(store, conditions, incomingFacts, signal);
    const subnetExclusions = tests.filter(({ condition, canRefuse }) => canRefuse && namesSubnet(condition));
    const withoutSubnets = await findFieldsWithoutSubnets(
      subnetExclusions.map(({ condition }) => condition.field),
      readAllFacts(store, incomingFacts, signal),
    );

    const refusals = new Set<string>();
    const warnings = new Set<string>();
    for (const { id, condition, canRefuse, exclusions } of tests) {
      const refuse = (problem: string, advice: string) =>
        refusals.add(`the rule of ${id} ${problem}, so that test would exclude nobody. ${advice}`);
      if (canRefuse && namesSubnet(condition) && withoutSubnets.has(condition.field)) {
        refuse(`compares ${condition.field} with a subnet, but rules match only text`, SUBNET_ADVICE);
        continue;
      }
      // Files and imports get this warning as they are read, along with its line.
      for (const warning of bulk && !proposal ? [] : getSubnetPatternWarnings(condition))
        warnings.add(`in the rule of ${id}, ${warning}`);
      const mismatch = mismatches.get(condition);
      if (mismatch === undefined) continue;
      const { problem, advice } = mismatch;
      if (canRefuse && defeatsExclusion(condition, mismatch, exclusions)) refuse(problem, advice);
      else warnings.add(`the rule of ${id} ${problem}, so the two are never equal. ${advice}`);
    }
    return [
      ...Array.from(refusals, (detail) => ({ detail, error: new ColonnadeError('unprocessable', detail) })),
      ...Array.from(warnings, (detail) => ({ detail })),
    ];
  },
};

type RuleTest = {
  condition: RuleCondition;
  excludes: boolean;
  /** All of the rule's conditions that exclude. */
  exclusions: readonly RuleCondition[];
  key: string;
};

/** It doesn't validate, so that an invalid rule can still be replaced. */
function parseTests(text: string | undefined): RuleTest[] {
  if (text === undefined) return [];
  const rule = parseValue(text) as CollectionRule;
  const exclusions = listExclusions(rule);
  return listRuleConditions(rule).map((condition) => {
    const excludes = exclusions.includes(condition);
    return { condition, excludes, exclusions, key: stringifyCanonical([excludes, condition as Value]) };
  });
}
