import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toOrderedObject } from '../key-order.ts';
import { buildGenerateMarker, createMarker } from '../outline/index.ts';
import { parseValue } from '../parse.ts';
import type { Value } from '../value.ts';
import {
  buildValueChangeDisplay,
  describeAffectedMinions,
  formatDiffLine,
  formatInlineChange,
  getVersionVerb,
} from './index.ts';

function renderChange(before: Value | undefined, after: Value | undefined): string[] {
  const view = buildValueChangeDisplay({ before, after });
  return [formatInlineChange(view), ...(view.inline ? [] : view.lines.map(formatDiffLine))].filter(
    (line) => line !== '',
  );
}

const TEXT = Array.from({ length: 40 }, (_, i) => `line ${i + 1}\n`).join('');
const buildGenerated = (madeAt: string) =>
  buildGenerateMarker(toOrderedObject([['type', 'password']]), toOrderedObject([['made_at', madeAt]]));

test('a long text shows the changed line with its context, also inside a template or a mapping', () => {
  const edited = TEXT.replace('line 30', 'line thirty');
  assert.deepEqual(renderChange(TEXT, edited), [
    '  … 26 unchanged lines',
    '  | line 27',
    '  | line 28',
    '  | line 29',
    '- | line 30',
    '+ | line thirty',
    '  | line 31',
    '  | line 32',
    '  | line 33',
    '  … 7 unchanged lines',
  ]);
  assert.ok(
    renderChange(createMarker('!text', TEXT), createMarker('!text', edited)).includes('+ | line thirty'),
  );
  assert.deepEqual(
    renderChange(undefined, parseValue('{"conf":"a\\n b\\n","ports":[80,{"tls":true,"name":"the shop"}]}')),
    [
      '+ | conf: |',
      '+ |   a',
      '+ |    b',
      '+ | ports:',
      '+ |   - 80',
      '+ |   - tls: true',
      '+ |     name: "the shop"',
    ],
  );
});

test('a long line is cut around the difference, but nothing that changes is cut', () => {
  const key = `ssh-rsa ${'A'.repeat(300)}`;
  assert.deepEqual(renderChange(`${key}old ann`, `${key}new ann`), [
    `- | …${'A'.repeat(30)}old ann`,
    `+ | …${'A'.repeat(30)}new ann`,
  ]);
  assert.deepEqual(renderChange(undefined, key), [`+ | "${key}"`]);
  assert.equal(renderChange(key, `x${key}x`)[1], `+ | x${key}x`);
});

test('differences that print as nothing become visible', () => {
  assert.deepEqual(renderChange('a b', 'a\u00a0b'), ['"a b" -> "a\\u00a0b"']);
  assert.deepEqual(renderChange('a\nb', 'a \r\nb '), ['- | a', '- | b', '+ | a \\r', '+ | b\\u0020']);
  assert.deepEqual(renderChange('a\nb', 'a\nb\n'), ['  | a', '- | b', '+ | b\\n']);
  assert.deepEqual(renderChange('a\n\tb\\.', 'a\n\\tb\\.'), ['  | a', '- | \\tb\\.', '+ | \\\\tb\\.']);
  assert.deepEqual(renderChange('a\nb\\n', 'a\nb\\\n'), ['  | a', '- | b\\\\n', '+ | b\\\\\\n']);
  assert.match(renderChange('pay', 'p\u0430y')[0] ?? '', /similar characters: \\u0061 became \\u0430/u);
  assert.match(renderChange('caf\u00e9', 'cafe\u0301')[0] ?? '', /similar characters/u);
  assert.deepEqual(renderChange('cafe', 'café'), ['"cafe" -> "café"']);
});

test('reordered keys are named, without hiding other changes', () => {
  const before = parseValue('{"a":1,"b":2,"c":3}');
  assert.deepEqual(renderChange(before, parseValue('{"c":3,"a":1,"b":2}')), [
    '(keys reordered: c is now first)',
  ]);
  assert.deepEqual(renderChange(before, parseValue('{"b":2,"c":4,"a":1}')), [
    '(keys reordered: a is now after c)',
    '  | b: 2',
    '- | c: 3',
    '+ | c: 4',
    '  | a: 1',
  ]);
});

test('secrets are described, and a draft of one is never printed', () => {
  assert.deepEqual(renderChange(createMarker('!sealed', 'a'), createMarker('!sealed', 'b')), [
    '(secret replaced)',
  ]);
  assert.deepEqual(renderChange(buildGenerated('Monday'), buildGenerated('Friday')), [
    '(generated value rotated)',
  ]);
  assert.deepEqual(renderChange(1n, [createMarker('!secret', TEXT)]), ['1 -> [!secret]']);
  assert.doesNotMatch(renderChange(TEXT.toUpperCase(), [createMarker('!secret', TEXT)]).join(), /line/u);
});

test('a version is described with its true verb', () => {
  const old = { op: 'create', name: 'pin', pillarenv: 'base', outline: buildGenerated('Monday') };
  const versions = [
    { op: 'move', name: 'code' },
    { op: 'move', pillarenv: 'dev' },
    { op: 'restore' },
    { op: 'update', outline: buildGenerated('Friday') },
    { op: 'update', outline: 1n },
  ];
  assert.deepEqual(
    versions.map((overrides) => getVersionVerb({ ...old, ...overrides }, old)),
    ['renamed', 'moved', 'restored', 'rotated', 'changed'],
  );
});

test('minions are named only if they are few or no collection fits', () => {
  const affected = { count: 80, minions: ['m/a', 'm/b', 'm/c', 'm/d'], new_minion: false };
  const shop = { id: 'shop', count: 70 };
  assert.equal(describeAffectedMinions(affected), '80 minions: m/a, m/b, m/c, …');
  assert.equal(
    describeAffectedMinions({ ...affected, all: true, new_minion: true }),
    'all 80 minions; new minions',
  );
  assert.equal(describeAffectedMinions({ ...affected, count: 70, collections: [shop] }), 'all 70 of shop');
  assert.equal(
    describeAffectedMinions({ ...affected, collections: [shop], others: 10 }),
    '80 minions: all 70 of shop and 10 more',
  );
  assert.equal(describeAffectedMinions({ ...affected, count: 1, minions: ['m/a'], all: true }), 'm/a');
});
