import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CollectionRule } from '@colonnade/contracts';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { fc } from '@colonnade/test-support/property';
import { type CandidateMinion, matchesRule } from './evaluate.ts';
import { createRuleMatcher } from './matcher.ts';

const createStringArbitrary = (...units: string[]) =>
  fc.string({ unit: fc.constantFrom(...units), maxLength: 2 });
const text = createStringArbitrary('a', 'A', '1', '[', '😀');
const scalar = fc.oneof(text, text, fc.constant(1n));
const field = fc.constantFrom('minion_id', 'roles', 'properties.x');
const pattern = createStringArbitrary('a', 'A', '1', '*', '?', '[', '[aA]', '😀');
const { rule } = fc.letrec<{ rule: unknown }>((tie) => ({
  rule: fc.oneof(
    { maxDepth: 2 },
    fc.record({ field, op: fc.constantFrom('eq', 'ne'), value: scalar }),
    fc.record({ field, op: fc.constant('in'), values: fc.array(scalar, { maxLength: 2 }) }),
    fc.record({ field, op: fc.constantFrom('glob', 'like'), pattern }),
    fc.record({ not: tie('rule') }),
    fc.record({ all: fc.array(tie('rule'), { maxLength: 2 }) }),
    fc.record({ any: fc.array(tie('rule'), { maxLength: 2 }) }),
  ),
}));
const property = fc.oneof(
  scalar,
  fc.array(scalar, { maxLength: 2 }),
  fc.dictionary(text, scalar, { maxKeys: 2 }),
);
const facts = fc.record({ roles: fc.array(text, { maxLength: 2 }), properties: fc.record({ x: property }) });
const candidate = fc.record({
  master: fc.constant('m'),
  id: text,
  facts: fc.option(facts, { nil: undefined }),
});

test('the matcher finds exactly the rules that hold', async () => {
  const rules = (await fc.sample(rule, { numRuns: 500 })).map((sample, i) => ({
    id: `c${i}`,
    rule: sample as CollectionRule,
  }));
  const match = createRuleMatcher(rules);
  for (const minion of (await fc.sample(candidate, { numRuns: getCaseCount(4000) })) as CandidateMinion[])
    assert.deepEqual(
      match(minion),
      rules.filter(({ rule }) => matchesRule(rule, minion)).map(({ id }) => id),
    );
});

test("the matcher doesn't evaluate rules that ask for other values", () => {
  const accessedIndexes = new Set<number>();
  const rules = Array.from({ length: 100 }, (_, i) => ({
    id: `c${i}`,
    get rule(): CollectionRule {
      accessedIndexes.add(i);
      return { field: 'minion_id', op: 'glob', pattern: `web${i}-*` };
    },
  }));
  const match = createRuleMatcher(rules);
  accessedIndexes.clear();
  assert.deepEqual(
    [match({ master: 'm', id: 'web7-a', facts: undefined }), [...accessedIndexes]],
    [['c7'], [7]],
  );
});
