import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CollectionRule } from '@colonnade/contracts';
import {
  type ConditionDraft,
  describeRule,
  NEW_CONDITION,
  parseRuleDraft,
  type RuleDraft,
  toRuleDraft,
} from '../app/screens/collections/rules.ts';

const RULE: CollectionRule = {
  all: [
    { field: 'os.version', op: 'in', values: ['12', '13'] },
    {
      any: [
        { field: 'hostname', op: 'glob', pattern: 'db-*' },
        { field: 'properties.rack.row', op: 'in', values: [4n, 4, '4', true, 'true', 'null', '', 'a, b'] },
      ],
    },
    { field: 'roles', op: 'absent' },
  ],
};

/** Treats every condition as if the user had typed it. */
function markAsTyped(draft: RuleDraft): RuleDraft {
  return 'join' in draft
    ? { ...draft, parts: draft.parts.map(markAsTyped) }
    : { ...draft, stored: undefined };
}

function parseConditions(...conditions: Partial<ConditionDraft>[]) {
  return parseRuleDraft({
    join: 'all',
    parts: conditions.map((condition) => ({ ...NEW_CONDITION, ...condition })),
  });
}

test('the rule form keeps the type of each value', () => {
  const draft = toRuleDraft(RULE);
  assert.deepEqual(parseRuleDraft({ ...draft, parts: draft.parts.map(markAsTyped) }), { rule: RULE });
});

test('an unedited condition is left unchanged', () => {
  const rule: CollectionRule = { field: 'hostname', op: 'in', values: [13n, ' padded '] };
  assert.deepEqual(parseRuleDraft(toRuleDraft(rule)), { rule });
});

test('a rule is described in words, with invisible characters escaped', () => {
  const rule: CollectionRule = {
    any: [
      { field: 'master', op: 'ne', value: 'a\u202eb' },
      { all: [RULE.all[0], RULE.all[2]] as CollectionRule[] },
    ],
  };
  assert.equal(
    describeRule(rule),
    'master is not a\\u202eb or (os.version is one of "12", "13" and roles has no value)',
  );
});

test('a draft reports what is missing', () => {
  assert.deepEqual(parseConditions(), {});
  assert.equal(parseConditions({}).problem, 'Enter a pattern for minion_id.');
  assert.equal(
    parseConditions({ field: 'roles', op: 'in', text: ' \n' }).problem,
    'Enter a value for roles.',
  );
  assert.match(
    parseConditions({ field: 'properties', path: 'rack.', op: 'exists' }).problem ?? '',
    /^Name the property/u,
  );
  assert.match(parseConditions({ op: 'in', text: 'a\n'.repeat(65) }).problem ?? '', /at most 64 values/u);
  assert.match(parseConditions(...Array(65).fill({ text: '*' })).problem ?? '', /at most 64 conditions/u);
});

test('negations and comparisons survive the form', () => {
  const old = { field: 'os.version', op: 'lt', value: '22.10' } as const;
  const small = { field: 'properties.cpus', op: 'le', value: 2n } as const;
  const rule: CollectionRule = { all: [{ not: { any: [old, small] } }, { not: old }] };
  const draft = toRuleDraft(rule);
  assert.deepEqual(parseRuleDraft({ ...draft, parts: draft.parts.map(markAsTyped) }), { rule });
  assert.equal(describeRule({ not: old }), 'not (os.version is below 22.10)');
  assert.match(parseConditions({ op: 'ge', text: 'new' }).problem ?? '', /an integer or a version/u);
});
