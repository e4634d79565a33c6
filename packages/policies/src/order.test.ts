import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromPlain, stringifyOrdered, type ValueObject } from '@colonnade/value';
import { parsePolicyDefinition } from './definitions.ts';
import { explainPolicies } from './explain.ts';
import { replaceDefinitionsWithPolicies } from './fold.ts';

type Pillars = Record<string, unknown>;
const technique = (instances: string, overrides = {}) => ({
  instances,
  path: 'techniques/t',
  files: { 'init.sls': '0'.repeat(64) },
  ...overrides,
});
const explain = (pillars: Pillars) =>
  explainPolicies(
    Object.entries(pillars).map(([name, value]) => ({ name, value: fromPlain(value), is_secret: false })),
  )?.order ?? [];
const order = (pillars: Pillars) =>
  explain(pillars).map(({ directives }) => directives.map(({ directive }) => directive).join('+'));
const fold = (pillars: Pillars, overrides = {}) =>
  replaceDefinitionsWithPolicies(fromPlain(pillars) as ValueObject, {
    isSecret: () => false,
    hasBase: true,
    ...overrides,
  });

const THREE_RULES: Pillars = {
  ...Object.fromEntries(
    ['A', 'B', 'C'].flatMap((id): [string, unknown][] => [
      [`technique/${id}/1`, technique('merged')],
      [`directive/${id}1`, { technique: `${id}/1` }],
      [`directive/${id}2`, { technique: `${id}/1` }],
    ]),
  ),
  'rule/R2': { directives: ['C2', 'B1', 'A2'] },
  'rule/R1': { directives: ['B2', 'A1'] },
  'rule/R0': { directives: ['C1'] },
};

test('a merged policy takes the position of its highest-priority directive', () => {
  assert.deepEqual(order(THREE_RULES), ['C1+C2', 'A1+A2', 'B2+B1']);
  const urgent = { ...THREE_RULES, 'directive/C2': { technique: 'C/1', priority: 0 } };
  assert.deepEqual(order(urgent), ['A1+A2', 'B2+B1', 'C2+C1']);
  assert.deepEqual(order({ ...urgent, 'technique/C/1': technique('many') }), ['C1', 'A1+A2', 'B2+B1', 'C2']);
});

test('a single-instance technique runs once across all its versions, and explains why', () => {
  const once = { ...THREE_RULES, 'technique/C/1': technique('one'), 'technique/C/2': technique('many') };
  assert.match(explain(once)[0]?.discarded[0]?.reason ?? '', /R0\/C1 has the same priority/);
  const newer = { ...once, 'directive/C2': { technique: 'C/2', priority: 1 } };
  assert.deepEqual(order(newer), ['A1+A2', 'B2+B1', 'C2']);
  assert.match(explain(newer)[2]?.discarded[0]?.reason ?? '', /R2\/C2 has the higher priority \(1 against 5/);
});

test('a directive in two rules runs once, in the first rule', () => {
  for (const instances of ['one', 'merged', 'many']) {
    const policies = explain({
      'technique/t/1': technique(instances),
      'directive/d': { technique: 't/1' },
      'rule/b': { directives: ['d'] },
      'rule/a': { directives: ['d', 'd'] },
    });
    const rules = policies.map((policy) =>
      [policy.directives, policy.discarded].map((uses) => uses.map(({ rule }) => rule)),
    );
    assert.deepEqual(rules, [[['a'], ['b']]]);
  }
});

test('disabled policies are omitted, and those that cannot run keep their position', () => {
  const disabled = {
    'rule/R0': { directives: ['C1'], enabled: false },
    'directive/A1': { technique: 'A/1', enabled: false },
    'technique/B/1': technique('merged', { enabled: false }),
  };
  assert.deepEqual(order({ ...THREE_RULES, ...disabled }), ['A2', 'C2']);
  const errors = explain({
    ...THREE_RULES,
    'rule/R0': { directives: ['gone'] },
    'directive/C2': { technique: 'C/9' },
    'technique/A/2': technique('merged'),
    'directive/A2': { technique: 'A/2' },
  }).map(({ error }) => error ?? 'runs');
  assert.match(errors.join('\n'), /^.*directive gone.*\nA\/1 and A\/2 cannot be merged.*\nruns\n.*C\/9.*$/);
});

test('compares names by character, ignoring case, numeric value and locale', () => {
  const names = ['100', '50', '_x', 'a', 'A b', 'ab', 'Zebra', 'ß', 'Éclair', 'ασ', 'ΑΣ 1', 'ας 2'];
  const ids = names.map((_, index) => `d${99 - index}`);
  const directives = ids.map((id, index) => [`directive/${id}`, { name: names[index], technique: 't/1' }]);
  const rest = { 'technique/t/1': technique('many'), 'rule/r': { directives: ids.toReversed() } };
  assert.deepEqual(order({ ...Object.fromEntries(directives), ...rest }), ids);
});

function permutations<T>(items: readonly T[]): T[][] {
  if (items.length < 2) return [[...items]];
  return items.flatMap((item, index) =>
    permutations(items.toSpliced(index, 1)).map((rest) => [item, ...rest]),
  );
}

test('every permutation gives the same bytes, even if all names are equal', () => {
  for (const instances of ['one', 'merged', 'many']) {
    const texts = permutations(['x', 'y', 'gone']).flatMap((directives) => {
      const pillars = Object.entries({
        'technique/t/1': technique(instances),

        'directive/x': { name: 'same', technique: 't/1' },
        'directive/y': { name: 'SAME', technique: 't/1' },
        'rule/a': { name: 'Same', directives },
        'rule/b': { name: 'same', directives },
      });
      return permutations(pillars).map((entries) => stringifyOrdered(fold(Object.fromEntries(entries))));
    });
    assert.deepEqual([texts.length, new Set(texts).size], [720, 1]);
  }
});

test('leaves other pillars unchanged, whatever their names', () => {
  const others = {
    z: 1,
    'rule/ssh': { port: 22 },
    'directive/x': 'text',
    'rule/secret': { directives: ['d'] },
  };
  const isSecret = (name: string) => name === 'rule/secret';
  const folded = fold({ ...others, 'technique/t/1': technique('one') }, { isSecret });
  assert.equal(stringifyOrdered(folded), JSON.stringify(others));
  assert.deepEqual(Object.keys(fold(THREE_RULES)), ['colonnade_policies']);
  assert.deepEqual(Object.keys(fold(THREE_RULES, { hasBase: false })), []);
});

test('an error names its field', () => {
  const files = { 'init.sls': '0'.repeat(64), '../x': '0'.repeat(64) };
  for (const [name, value, problem] of [
    ['rule/a b', { directives: [] }, /name after "rule\/"/],
    ['rule/a', { name: 10, directives: [] }, /^name: .*quotes/],
    ['directive/a', { technique: 'users' }, /^technique: must be ID\/VERSION/],
    ['directive/a', { technique: 't/1', priority: 11 }, /^priority: must be from 0 to 10/],
    ['technique/t/1', technique('one', { path: 'a/../b' }), /^path: /],
    ['technique/t/1', technique('one', { files }), /relative path/],
  ] as const) {
    assert.match(String(parsePolicyDefinition(name, fromPlain(value))), problem);
  }
});
