import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import {
  type CollectionRule,
  decodeTree,
  type InventoryFacts,
  zCollectionRule,
  zInventoryFacts,
} from '@colonnade/contracts';
import { parseValue } from '@colonnade/value';
import { matchesRule } from './evaluate.ts';

const facts: InventoryFacts = decodeTree(
  zInventoryFacts,
  parseValue(`{"hostname":"web-1.example","os":{"name":"Debian","version":"13"},"ips":["192.0.2.1","2001:db8::1"],
    "roles":["web","edge"],"properties":{"rack":{"row":4,"dc":"fra"},"load":1.0,"spare":false,"tags":[],"nothing":null,
    "disks":["sda","sdb"]}}`),
);
const parseRule = (text: string): CollectionRule => decodeTree(zCollectionRule, parseValue(text));
const isMatch = (text: string) => matchesRule(parseRule(text), { master: 'east', id: 'web-1', facts });

describe('a rule applied to an inventory', () => {
  const cases: readonly (readonly [rule: string, holds: boolean])[] = [
    ['{"field":"os.name","op":"eq","value":"Debian"}', true],
    ['{"field":"os.name","op":"eq","value":"debian"}', false],
    ['{"field":"os.name","op":"ne","value":"Ubuntu"}', true],
    ['{"field":"os.name","op":"ne","value":"Debian"}', false],
    // An unknown fact never grants membership.
    ['{"field":"os.service_pack","op":"ne","value":"1"}', false],
    ['{"field":"os.service_pack","op":"eq","value":""}', false],
    ['{"field":"os.service_pack","op":"absent"}', true],
    ['{"field":"os.service_pack","op":"exists"}', false],
    ['{"field":"hostname","op":"exists"}', true],
    ['{"field":"hostname","op":"absent"}', false],
    ['{"field":"hostname","op":"glob","pattern":"web-*.example"}', true],
    ['{"field":"hostname","op":"glob","pattern":"web-1"}', false],
    ['{"field":"minion_id","op":"glob","pattern":"web-?"}', true],
    ['{"field":"master","op":"in","values":["west","east"]}', true],
    ['{"field":"agent_type","op":"in","values":["salt"]}', false],
    ['{"field":"properties.disks._1","op":"eq","value":"sdb"}', true],
    ['{"field":"properties.tags._length","op":"eq","value":0}', true],
    // Existing rules may have these fields, and must not gain members.
    ['{"field":"properties.disks.1","op":"exists"}', false],
    ['{"field":"properties.disks.length","op":"exists"}', false],
    ['{"field":"roles","op":"eq","value":"edge"}', true],
    ['{"field":"roles","op":"ne","value":"edge"}', false],
    ['{"field":"ips","op":"glob","pattern":"2001:db8:*"}', true],
    ['{"field":"properties.rack.row","op":"eq","value":4}', true],
    ['{"field":"properties.rack.row","op":"eq","value":4.0}', false],
    ['{"field":"properties.rack.row","op":"eq","value":"4"}', false],
    ['{"field":"properties.rack","op":"exists"}', true],
    ['{"field":"properties.load","op":"eq","value":1.0}', true],
    ['{"field":"properties.spare","op":"eq","value":false}', true],
    ['{"field":"properties.tags","op":"exists"}', false],
    ['{"field":"properties.nothing","op":"exists"}', false],
    ['{"field":"properties.constructor","op":"exists"}', false],
    ['{"field":"properties.rack.row.x","op":"absent"}', true],
    [
      '{"all":[{"field":"roles","op":"eq","value":"web"},{"field":"os.version","op":"eq","value":"13"}]}',
      true,
    ],
    [
      '{"all":[{"field":"roles","op":"eq","value":"web"},{"field":"os.version","op":"eq","value":"12"}]}',
      false,
    ],
    [
      '{"any":[{"field":"roles","op":"eq","value":"db"},{"field":"os.version","op":"eq","value":"13"}]}',
      true,
    ],
    [
      '{"any":[{"all":[{"field":"roles","op":"eq","value":"db"}]},{"field":"master","op":"eq","value":"west"}]}',
      false,
    ],
  ];
  for (const [rule, expected] of cases) test(rule, () => assert.equal(isMatch(rule), expected));
});

describe('a rule applied to a minion without an inventory', () => {
  const candidate = { master: 'east', id: 'web-1', facts: undefined };
  const cases: readonly (readonly [rule: string, holds: boolean])[] = [
    ['{"field":"minion_id","op":"glob","pattern":"web-*"}', true],
    ['{"field":"minion_id","op":"ne","value":"web-1"}', false],
    ['{"field":"master","op":"eq","value":"east"}', true],
    // Without an inventory, it is unknown whether the fact is absent.
    ['{"field":"os.name","op":"absent"}', false],
    ['{"any":[{"field":"os.name","op":"exists"},{"field":"master","op":"eq","value":"east"}]}', true],
    ['{"all":[{"field":"roles","op":"absent"},{"field":"master","op":"eq","value":"east"}]}', false],
  ];
  for (const [rule, expected] of cases)
    test(rule, () => assert.equal(matchesRule(parseRule(rule), candidate), expected));
});

test('a negation is unknown as long as its condition is', () => {
  const unknown = '{"field":"os.name","op":"eq","value":"Arch"}';
  const yes = '{"field":"master","op":"eq","value":"east"}';
  const no = '{"field":"minion_id","op":"glob","pattern":"test-*"}';
  const cases: readonly (readonly [rule: string, withoutInventory: boolean, withInventory: boolean])[] = [
    [`{"not":${no}}`, true, true],
    [`{"not":${yes}}`, false, false],
    [`{"not":${unknown}}`, false, true],
    [`{"not":{"not":${unknown}}}`, false, false],
    [`{"not":{"all":[${unknown},${no}]}}`, true, true],
    [`{"not":{"all":[${unknown},${yes}]}}`, false, true],
    [`{"not":{"any":[${unknown},${no}]}}`, false, true],
    [`{"any":[${unknown},{"not":${unknown}}]}`, false, true],
    ['{"not":{"field":"os.service_pack","op":"ge","value":1}}', false, true],
  ];
  for (const [rule, ...expected] of cases) {
    const withoutInventory = matchesRule(parseRule(rule), { master: 'east', id: 'web-1', facts: undefined });
    assert.deepEqual([withoutInventory, isMatch(rule)], expected, rule);
  }
});

test('comparisons order numbers and dotted versions', () => {
  const cases: readonly (readonly [fact: string, value: string, holding: string])[] = [
    ['13', '13', 'ge le'],
    ['"9"', '13', 'lt le'],
    ['"12.5"', '12', 'gt ge'],
    ['"12.0.1"', '12', 'gt ge'],
    ['12.5', '"13"', 'lt le'],
    ['"3.10"', '"3.9"', 'gt ge'],
    ['"3.10"', '3.9', 'lt le'],
    ['"22.04"', '"22.4.0"', 'ge le'],
    ['13', '"12.9"', 'gt ge'],
    ['"-2"', '-1', 'lt le'],
    ['9007199254740993', '9007199254740992', 'gt ge'],
    ['[1,5]', '3', 'gt ge lt le'],
    ['3.1', '"3.1"', ''],
    ...['"rolling"', '"6.1.0-13"', '""', 'true', 'null', '{}'].map((fact) => [fact, '1', ''] as const),
  ];
  for (const [fact, value, expected] of cases) {
    const candidate = {
      master: 'east',
      id: 'web-1',
      facts: { ...facts, properties: { x: parseValue(fact) } },
    };
    const matchingOps = ['gt', 'ge', 'lt', 'le'].filter((op) =>
      matchesRule(parseRule(`{"field":"properties.x","op":"${op}","value":${value}}`), candidate),
    );
    assert.equal(matchingOps.join(' '), expected, `${fact} against ${value}`);
  }
});

test('the error for an invalid rule names the field', () => {
  const invalidRule = '{"field":"roles","op":"gte","value":1}';
  const ops = 'must be one of exists, absent, eq, ne, in, glob, like, gt, ge, lt, le';
  const cases = [
    [invalidRule, 'op', ops],
    [`{"all":[{"not":${invalidRule}}]}`, 'all.0.not.op', ops],
    ['{"not":{"field":"roles","op":"eq"}}', 'not.value', 'is missing'],
    ['{"field":"os.version","op":"ge","value":3.10}', 'value', 'put a version in quotes, such as "22.04"'],
  ] as const;
  for (const [rule, field, reason] of cases)
    assert.throws(() => parseRule(rule), { field, message: `${field}: ${reason}` });
});

describe('invalid rules', () => {
  const buildWideRule = (count: number) =>
    `{"any":[${Array.from({ length: count }, (_, i) => `{"field":"roles","op":"eq","value":"r${i}"}`).join()}]}`;
  const buildNestedRule = (levels: number): string =>
    levels === 1 ? '{"field":"roles","op":"exists"}' : `{"all":[${buildNestedRule(levels - 1)}]}`;
  assert.ok(parseRule(buildWideRule(64)) && parseRule(buildNestedRule(4)));
  const cases = [
    '{}',
    '[]',
    'null',
    '"web"',
    '{"all":[]}',
    '{"any":[]}',
    buildWideRule(65),
    buildNestedRule(5),
    `{"not":${buildNestedRule(4)}}`,
    `{"all":[{"not":${buildWideRule(64)}},${buildNestedRule(1)}]}`,
    '{"field":"os.version","op":"ge","value":"13-beta"}',
    '{"field":"os.version","op":"ge","value":true}',
    '{"field":"kernel","op":"exists"}',
    '{"field":"properties","op":"exists"}',
    '{"field":"properties..a","op":"exists"}',
    '{"field":"__proto__","op":"exists"}',
    '{"field":"roles","op":"regex","pattern":"a"}',
    '{"field":"roles","op":"eq"}',
    '{"field":"roles","op":"eq","value":null}',
    '{"field":"roles","op":"eq","value":["web"]}',
    '{"field":"roles","op":"exists","value":"x"}',
    '{"field":"roles","op":"in","values":[]}',
    '{"field":"roles","op":"glob","value":"x"}',
    '{"all":[{"field":"roles","op":"exists"}],"any":[{"field":"roles","op":"exists"}]}',
  ];
  for (const text of cases) test(text.slice(0, 80), () => assert.throws(() => parseRule(text)));
});

test('every part of a glob must match, and a hostile pattern is still fast', () => {
  const cases: readonly (readonly [string, string, boolean])[] = [
    ['*', '', true],
    ['', '', true],
    ['', 'a', false],
    ['?', '', false],
    ['a*b*c', 'aXbYbZc', true],
    ['a*b*c', 'aXbYbZ', false],
    ['**', 'x', true],
    ['web.[0-9]', 'web.1', false],
    ['web.[0-9]', 'web.[0-9]', true],
    ['?', '😀', true],
  ];
  const matchesGlob = (pattern: string, id: string) =>
    matchesRule({ field: 'minion_id', op: 'glob', pattern }, { master: 'east', id, facts: undefined });
  for (const [pattern, text, expected] of cases)
    assert.equal(matchesGlob(pattern, text), expected, `${pattern} ${text}`);
  assert.equal(matchesGlob(`${'*a'.repeat(500)}b`, 'a'.repeat(1000)), false);
});

test("like matches a value as Salt's grain matcher does", () => {
  const cases: readonly (readonly [grain: string, matching: string[], others: string[]])[] = [
    ['"Ber"', ['BER', 'b*', '[a-c]e?', '[!x]er'], ['be', '[!B]er']],
    ['"a*"', ['a[*]'], ['a[?]']],
    ['12', ['12', '1*'], ['12.0']],
    ['12.0', ['12.0'], ['12']],
    ['1e-7', ['1e-07'], ['1e-7']],
    ['true', ['True'], ['1']],
    ['null', ['None', '*'], ['null', '']],
    ['["Web",4,null,{"db":"pg"}]', ['web', '4', 'none', 'DB'], ['pg', 'web*4']],
    ['{"Row":4}', ['row', '*'], ['4', '*4*']],
    ['[]', [], ['*']],
    ['{}', [], ['*']],
  ];
  const matches = (properties: string, pattern: string) =>
    matchesRule(parseRule(JSON.stringify({ field: 'properties.a', op: 'like', pattern })), {
      master: 'east',
      id: 'web-1',
      facts: decodeTree(zInventoryFacts, parseValue(`{"properties":${properties}}`)),
    });
  for (const [grain, matching, others] of cases)
    assert.deepEqual(
      [...matching, ...others].filter((pattern) => matches(`{"a":${grain}}`, pattern)),
      matching,
      grain,
    );
  assert.equal(matches('{}', '*'), false);
});
