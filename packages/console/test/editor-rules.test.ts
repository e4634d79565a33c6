import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { fc } from '@colonnade/test-support/property';
import {
  orderedEntries,
  parseValue,
  stringifyOrdered,
  toOrderedObject,
  type Value,
  type ValueObject,
} from '@colonnade/value';
import { describeMergeConflicts } from '../app/editor/conflicts.ts';
import { parseEditorContent, readFileAsEditorContent } from '../app/editor/content.ts';
import {
  findRemovalsIgnoredByMerge,
  findReorderedLists,
  mergeThreeWay,
  pickChangedFields,
} from '../app/editor/field-merge.ts';
import { hasSuspiciousTag } from '../app/editor/secret-detection.ts';
import { buildConsole } from '../src/build.ts';

const stringify = (value: Value | undefined) => (value === undefined ? undefined : stringifyOrdered(value));
const sealed = (digit: string) => `{"!sealed":"${digit.repeat(12)}"}`;
const OLD = sealed('a');
const NEW = sealed('b');

/**
 * Each case lists the base version, my version, their version, the merged result, and the paths where my version wins.
 */
const MERGES: Record<string, [string, string, string, string?, string[][]?]> = {
  'nested fields': [
    '{"a":{"x":1,"y":1}}',
    '{"a":{"x":2,"y":1}}',
    '{"a":{"x":1,"y":3}}',
    '{"a":{"x":2,"y":3}}',
  ],
  'a deleted and an added field': ['{"a":1,"b":1}', '{"b":1}', '{"a":1,"b":1,"c":1}', '{"b":1,"c":1}'],
  'a new field keeps its place': [
    '{"9":1,"1":1}',
    '{"9":1,"5":1,"1":1}',
    '{"9":2,"1":1}',
    '{"9":2,"5":1,"1":1}',
  ],
  'one side moves fields': ['{"a":1,"b":1}', '{"b":1,"a":1}', '{"a":2,"b":1}', '{"b":1,"a":2}'],
  'the same change twice': ['{"a":1,"b":1}', '{"a":2,"b":2}', '{"a":2,"b":1}', '{"a":2,"b":2}'],
  'their new secret': [
    `{"p":${OLD},"n":1}`,
    `{"p":${OLD},"n":2}`,
    `{"p":${NEW},"n":1}`,
    `{"p":${NEW},"n":2}`,
  ],
  'a field named like a method': ['{"a":1}', '{"a":1,"toString":1}', '{"a":2}', '{"a":2,"toString":1}'],
  'two new mappings of one name': ['{}', '{"a":{"x":1}}', '{"a":{"y":1}}', '{"a":{"x":1,"y":1}}'],
  'the same field': ['{"a":1,"b":1}', '{"a":2,"b":1}', '{"a":3,"b":3}', '{"a":2,"b":3}', [['a']]],
  'the same nested field': [
    '{"a":{"x":1}}',
    '{"a":{"x":2}}',
    '{"a":{"x":3,"y":3}}',
    '{"a":{"x":2,"y":3}}',
    [['a', 'x']],
  ],
  'an integer and a float': ['{"a":1}', '{"a":2}', '{"a":2.0}', '{"a":2}', [['a']]],
  'a change in a field that they deleted': ['{"a":{"x":1}}', '{"a":{"x":2}}', '{}', '{"a":{"x":2}}', [['a']]],
  'a change in a field that I deleted': ['{"a":1}', '{}', '{"a":2,"b":2}', '{"b":2}', [['a']]],
  'two items of a list': ['{"a":[1,1]}', '{"a":[2,1]}', '{"a":[1,2]}', '{"a":[2,1]}', [['a']]],
  'both sides move fields': [
    '{"a":1,"b":1,"c":1}',
    '{"b":1,"a":1,"c":1}',
    '{"a":1,"c":2,"b":1}',
    '{"b":1,"a":1,"c":2}',
    [[]],
  ],
  'a copy of a replaced secret': [`{"p":${OLD}}`, `{"p":${OLD},"q":${OLD}}`, `{"p":${NEW}}`],
  'two options of a recipe': [
    '{"!generate":{"length":16,"every":"1d"}}',
    '{"!generate":{"length":20,"every":"1d"}}',
    '{"!generate":{"length":16,"every":"2d"}}',
    '{"!generate":{"length":20,"every":"1d"}}',
    [[]],
  ],
};

for (const [name, [base, mine, theirs, expected, conflicts = []]] of Object.entries(MERGES)) {
  test(`keeping both ${expected === undefined ? 'refuses' : 'takes'}: ${name}`, () => {
    const merged = mergeThreeWay(parseValue(base), parseValue(mine), parseValue(theirs));
    assert.deepEqual(
      [stringify(merged?.outline), merged?.conflicts.map(({ path }) => path) ?? []],
      [expected, conflicts],
    );
  });
}

test('a conflict says whether it concerns a value, an order or a deletion', () => {
  const describeMerge = (base: string, mine: string, theirs: string) =>
    describeMergeConflicts(
      'db',
      mergeThreeWay(parseValue(base), parseValue(mine), parseValue(theirs))?.conflicts ?? [],
    );
  assert.equal(
    describeMerge('{"a":1,"b":1,"c":1}', '{"b":1,"a":1,"c":1}', '{"a":1,"c":1,"b":1}'),
    'You both changed the order of the fields in db. Your order wins.',
  );
  assert.equal(
    describeMerge('{"a":{"x":1,"y":1},"b":1}', '{"a":{"x":2,"y":1},"b":2}', '{"b":3}'),
    'They deleted db:a. Saving restores everything that your draft has there. You both changed db:b. Your version wins.',
  );
  assert.equal(
    describeMerge('{}', '{"a":1,"b":1,"c":1,"d":1}', '{"a":2,"b":2,"c":2,"d":2}'),
    'You both changed db:a, db:b, db:c and 1 more. Your version wins.',
  );
});

type Side = 'mine' | 'theirs';
/** Describes which side changes a field, and how. */
type Plan = { by: Side; action: 'keep' | 'change' | 'add' | 'delete' } | [string, Plan][];

const { mapping } = fc.letrec<{ plan: Plan; mapping: [string, Plan][] }>((tie) => ({
  plan: fc.oneof(
    { maxDepth: 3 },
    fc.record({
      by: fc.constantFrom('mine', 'theirs'),
      action: fc.constantFrom('keep', 'change', 'add', 'delete'),
    }),
    tie('mapping'),
  ),
  mapping: fc.uniqueArray(fc.tuple(fc.constantFrom('a', 'b', 'c', '7', '22', '__proto__'), tie('plan')), {
    selector: ([key]) => key,
  }),
}));

/** Returns the value after applying the changes made by `sides`. */
function applyChanges(plan: Plan, sides: Side[]): Value | undefined {
  if (Array.isArray(plan)) {
    const members = plan.map(([key, inner]) => [key, applyChanges(inner, sides)] as const);
    return toOrderedObject(members.filter((member): member is [string, Value] => member[1] !== undefined));
  }
  if (!sides.includes(plan.by)) return plan.action === 'add' ? undefined : 'old';
  return { keep: 'old', change: [plan.by], add: plan.by, delete: undefined }[plan.action];
}

/** Returns `value` with its fields in the order of `model`, omitting those that `model` lacks. */
function getSharedShape(value: Value, model: Value | undefined): Value {
  if (typeof value !== 'object' || Array.isArray(value)) return null;
  const inModel = new Map(orderedEntries(model as ValueObject));
  const shared = orderedEntries(value as ValueObject).filter(([key]) => inModel.has(key));
  return shared.map(([key, member]) => [key, getSharedShape(member, inModel.get(key))]);
}

test('changes to different fields are all kept, and the base fields keep their order', async () => {
  const property = fc.property(mapping, (plan) => {
    const after = (...sides: Side[]) => applyChanges(plan, sides) ?? null;
    const base = after();
    const expected = after('mine', 'theirs');
    const merged = mergeThreeWay(base, after('mine'), after('theirs'));
    assert.deepEqual(merged, { outline: expected, conflicts: [] });
    assert.deepEqual(getSharedShape(merged?.outline ?? null, base), getSharedShape(expected, base));
  });
  await fc.assert(property, { numRuns: getCaseCount(6000) });
});

test('an override holds only the fields that differ', () => {
  const inherited = parseValue('{"a":{"x":1,"y":1},"l":[1],"p":{"!secret":null}}');
  const formatChangedFields = (json: string) => stringify(pickChangedFields(inherited, parseValue(json)));
  assert.equal(
    formatChangedFields('{"a":{"x":1,"y":2},"l":[1,2],"p":{"!secret":null}}'),
    '{"a":{"y":2},"l":[1,2]}',
  );
  assert.equal(formatChangedFields('{"p":{"!secret":"new"},"n":{}}'), '{"p":{"!secret":"new"},"n":{}}');
  assert.equal(formatChangedFields('{"a":{"x":1}}'), undefined);
});

test('where lists are appended, an override holds the new items, and the inherited ones stay', () => {
  const inherited = parseValue('{"l":[1,null,1],"m":{"x":1}}');
  const desired = parseValue('{"l":[null,1,1.0,null],"m":{}}');
  assert.equal(stringify(pickChangedFields(inherited, desired, true)), '{"l":[1.0,null]}');
  assert.deepEqual(findRemovalsIgnoredByMerge(inherited, desired, true), [['l'], ['m', 'x']]);
  assert.deepEqual(findRemovalsIgnoredByMerge(inherited, desired, false), [['m', 'x']]);
});

test('an appended list cannot be reordered or have an item inserted before the inherited ones', () => {
  const findReordered = (list: string) =>
    findReorderedLists(parseValue('{"m":{"l":[1,2]}}'), parseValue(`{"m":{"l":${list}}}`));
  for (const list of ['[2,1]', '[0,1,2]', '[1,3,2]'])
    assert.deepEqual(findReordered(list), [['m', 'l']], list);
  for (const list of ['[1,2]', '[1,2,1]', '[2]', '"text"']) assert.deepEqual(findReordered(list), [], list);
});

const readFileValue = async (name: string, text: string, isSecret = false) =>
  parseEditorContent(await readFileAsEditorContent(new File([text], name), isSecret), isSecret).value;

test('a byte order mark and CRLF change nothing in JSON, YAML or one line of text', async () => {
  for (const [name, text, json, isSecret] of [
    ['a.json', '{\n"a": 1\n}\n', '{"a":1}', false],
    ['a.JSON', '{\n"a": 1\n}\n', '{"a":1}', true],
    ['a.yaml', 'a: |\n  b\n  c\n', '{"a":"b\\nc\\n"}', false],
    ['a.txt', 'word\n', '"word"', false],
    ['a.txt', 'word\n', '"word"', true],
  ] as const) {
    const crlf = text.replaceAll('\n', '\r\n');
    for (const saved of [text, crlf, `\ufeff${text}`, `\ufeff${crlf}`])
      assert.equal(stringify(await readFileValue(name, saved, isSecret)), json, JSON.stringify(saved));
  }
});

test('a file may be UTF-16, and one in another encoding is refused by name', async () => {
  const read = (encoding: BufferEncoding) =>
    readFileAsEditorContent(new File([Uint8Array.from(Buffer.from('\ufeffé', encoding))], 'a.txt'), true);
  assert.equal((await read('utf16le')).text, 'é');
  await assert.rejects(read('latin1'), /a\.txt is not UTF-8 text; save it as UTF-8/u);
});

test('a multiline text file keeps its line endings', async () => {
  const text = 'a\r\nb\r\n';
  for (const isSecret of [false, true]) assert.equal(await readFileValue('a.conf', text, isSecret), text);
});

test('text is treated as possibly secret if it has any tag that is not known to be harmless', () => {
  const suspicious = [
    'a: !secret b',
    'a: [!secret "b',
    'a:!secret b',
    'a: !scret b',
    '{"\\u0021secret": 1',
    '!<x> b',
  ];
  const harmless = ['a: !ref b:c', '{"!text": "a"}', 'Welcome!', '#!/bin/sh', 'a: !!binary AA=='];
  assert.deepEqual([...suspicious, ...harmless].filter(hasSuspiciousTag), suspicious);
});

test('the initial bundle includes neither CodeMirror nor the YAML parser, and both ship with their licenses', async () => {
  const { metafile, files } = await buildConsole();
  const listSources = (file: string): string[] => {
    const { inputs = {}, imports = [] } = metafile.outputs[file] ?? {};
    const staticImports = imports.filter(({ kind }) => kind === 'import-statement');
    return [...Object.keys(inputs), ...staticImports.flatMap(({ path }) => listSources(path))];
  };
  const first = listSources('dist/main.js');
  assert.ok(first.includes('editor/host.tsx'));
  assert.deepEqual(
    first.filter((source) => /codemirror|lezer|\/yaml\/|^editor\/.*-form\.tsx/u.test(source)),
    [],
  );
  assert.deepEqual(
    Object.keys(metafile.inputs).filter((source) => source.includes('/zod/')),
    [],
  );
  const licenses = String(files.find(({ name }) => name === 'licences.txt')?.bytes).split('\n');
  for (const name of ['@codemirror/view', 'style-mod', 'yaml', 'preact'])
    assert.ok(licenses.includes(name), name);
});

test('YAML that would truncate a secret cannot be saved', () => {
  const parse = (text: string) =>
    parseEditorContent({ text: `user: a # note\n${text}`, syntax: 'yaml' }, false);
  for (const text of ['password: !secret ab #Xy12', 'password: !secret #Xy12']) {
    const { value, problem } = parse(text);
    assert.deepEqual([value, problem?.line], [undefined, 2]);
  }
  for (const text of [
    'password: !secret # set by hand',
    'password: !secret "ab #cd"',
    'password: !secret\n#note',
  ])
    assert.equal(parse(text).problem, undefined, text);
});
