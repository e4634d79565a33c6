import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseValue, toPlain } from '@colonnade/value';
import { toJsonLines } from './json-lines.ts';
import { convertMinionFiles } from './minion-files.ts';
import type { ConversionResult } from './problem.ts';
import { convertSaltTree } from './salt-tree.ts';

const convertTree = (files: Record<string, string>, options = {}) =>
  convertSaltTree(new Map(Object.entries(files)), { master: 'salt-a', ...options });
const toPlainRecords = ({ records }: ConversionResult) =>
  [...toJsonLines(records)].map((line) => toPlain(parseValue(line.trim())) as Record<string, unknown>);

const TREE = {
  'top.sls':
    "base:\n  '*': [common, extra]\n  web-1.example: [web.db]\n  'web*':\n    - match: glob\n    - web\n",
  'common.sls': 'motd: hello\nmode: 0644\nssh: {port: 22, keys: [a, b]}\n',
  'extra/init.sls': 'ssh: {keys: [c], user: root}\n',
  'web/init.sls': '#!yaml\ntemplate: "{{ not jinja }}"\nssh: {port: 2222}\n',
  'web/db.sls': 'include:\n  - .secret\n  - common\nmotd: changed\n',
  'web/secret.sls': '#!jinja|yaml\npassword: hunter2\nmotd: first\n',
};

test('converts a tree to root, minion and collection pillars, merging within each target as Salt does', () => {
  const converted = convertTree(TREE, { collections: { 'web*': 'web' }, secrets: ['password'] });
  assert.deepEqual(converted.problems, []);
  const minion = { kind: 'pillar', tgt_type: 'minion', master: 'salt-a', minion_id: 'web-1.example' };
  const root = { kind: 'pillar', tgt_type: 'root' };
  const web = { kind: 'pillar', tgt_type: 'collection', collection_id: 'web' };
  assert.deepEqual(toPlainRecords(converted), [
    { kind: 'master', id: 'salt-a' },
    { kind: 'minion', master: 'salt-a', id: 'web-1.example', collections: ['web'] },
    { ...root, name: 'mode', value: 644 },
    { ...root, name: 'motd', value: 'hello' },
    { ...root, name: 'ssh', value: { port: 22, keys: ['c'], user: 'root' } },
    { ...web, name: 'ssh', value: { port: 2222, keys: ['c'], user: 'root' } },
    { ...web, name: 'template', value: '{{ not jinja }}' },
    { ...minion, name: 'motd', value: 'changed' },
    { ...minion, name: 'password', is_secret: true, value: 'hunter2' },
    { ...minion, name: 'ssh', value: { port: 2222, keys: ['a', 'b'], user: 'root' } },
  ]);
  assert.deepEqual(
    converted.notes.map(({ file, line }) => `${file}:${line}`),
    ['common.sls:2'],
  );
  const grains = { ...TREE, 'top.sls': TREE['top.sls'].replace('match: glob', 'match: grain') };
  const { notes } = convertTree(grains, { collections: { 'web*': 'web' } });
  assert.match(notes.at(-1)?.reason ?? '', /"ssh" is a mapping for "web-1.example" and "web\*"/u);
});

test('expands a glob of SLS names in the same order as Salt', () => {
  const files = {
    'top.sls': "base:\n  '*': [users.*, late, 'none.*']\n",
    'users/init.sls': 'who: nobody\n',
    'users/bob.sls': 'who: bob\nbob: 1\n',
    'users/ann.sls': 'who: ann\nann: 1\n',
    'users/ops/init.sls': 'ops: 1\n',
    'late.sls': "include: ['parts.*']\nlate: 1\n",
    'parts/a.sls': "include: ['.sub.[xy]']\npart: a\n",
    'parts/b.sls': 'part: b\n',
    'parts/sub/x.sls': 'x: 1\n',
    'parts/sub/z.sls': 'z: 1\n',
  };
  const { problems } = convertTree(files);
  assert.deepEqual(problems, [{ file: 'top.sls', reason: 'the SLS "none.*" is not in the tree' }]);
  const result = convertTree({ ...files, 'top.sls': files['top.sls'].replace(", 'none.*'", '') });
  const pillar = Object.fromEntries(toPlainRecords(result).map(({ name, value }) => [name, value]));
  assert.deepEqual(pillar, { who: 'bob', ann: 1, bob: 1, ops: 1, late: 1, part: 'b', x: 1, z: 1 });
});

test('reports unsupported input by file and line without quoting any value', () => {
  const cases: [files: Record<string, string>, file: string, line: number | undefined, reason: RegExp][] = [
    [{ 'top.sls': "base:\n  '*': [a]\n", 'a.sls': 'x: 1\ny: {{ pillar.hunter2 }}\n' }, 'a.sls', 2, /Jinja/u],
    [{ 'top.sls': "base:\n  '*': [a]\n", 'a.sls': '{% set x = "hunter2" %}\n' }, 'a.sls', 1, /Jinja/u],
    [{ 'top.sls': "base:\n  '*': [a]\n", 'a.sls': '#!yaml|gpg\nx: hunter2\n' }, 'a.sls', 1, /renderer/u],
    [{ 'top.sls': "base:\n  '*': [a]\n", 'a.sls': 'x:\n  on: hunter2\n' }, 'a.sls', 2, /a boolean/u],
    [{ 'top.sls': "base:\n  '*': [a]\n", 'a.sls': '- hunter2\n' }, 'a.sls', 1, /mapping/u],
    [{ 'top.sls': "base:\n  '*': [a]\n" }, 'top.sls', undefined, /"a" is not in the tree/u],
    [
      { 'top.sls': "base:\n  '*': [a]\n", 'a.sls': 'include:\n  - b: {key: c}\n' },
      'a.sls',
      undefined,
      /options/u,
    ],
    [{ 'top.sls': "base:\n  'os:Debian': [{match: grain}, a]\n", 'a.sls': '' }, 'top.sls', 2, /collection/u],
    [{ 'top.sls': 'base:\n  web: [{match: nodegroup}, a]\n', 'a.sls': '' }, 'top.sls', 2, /collection/u],
    [{ 'top.sls': "base: {}\nprod:\n  '*': [a]\n", 'a.sls': '' }, 'top.sls', 2, /environment/u],
    // The name of the target or environment also appears on an earlier line.
    [
      {
        'top.sls': "base:\n  '*': [a-mail]\n  'mail': [{match: nodegroup}, a]\n",
        'a.sls': '',
        'a-mail.sls': '',
      },
      'top.sls',
      3,
      /collection/u,
    ],
    [{ 'top.sls': "base:\n  prod-1: [a]\nprod:\n  '*': [a]\n", 'a.sls': '' }, 'top.sls', 3, /environment/u],
    [{ 'top.sls': "base:\n  'web*': [a]\n", 'a.sls': '' }, 'top.sls', 2, /collection/u],
    [{ 'top.sls': "base:\n  'web* and G@os:Debian': [a]\n", 'a.sls': '' }, 'top.sls', 2, /collection/u],
    [{ 'top.sls': "base:\n  '*': a\n", 'a.sls': '' }, 'top.sls', 2, /no list/u],
    [{ 'top.sls': "base:\n  '*': [a, {order: 1}]\n", 'a.sls': '' }, 'top.sls', 2, /"order"/u],
    [{ 'top.sls': "base:\n  '*': [a, 7]\n", 'a.sls': '' }, 'top.sls', 2, /not an SLS name/u],
    [{ 'top.sls': "base:\n  '*': [a]\n", 'a.sls': '_errors: hunter2\n' }, 'top.sls', undefined, /reserved/u],
    [{ 'a.sls': '' }, 'top.sls', undefined, /not in the tree/u],
  ];
  for (const [files, file, line, reason] of cases) {
    const { problems } = convertTree(files);
    assert.deepEqual([problems[0]?.file, problems[0]?.line], [file, line], JSON.stringify(files));
    assert.match(problems[0]?.reason ?? '', reason);
    assert.ok(!JSON.stringify(problems).includes('hunter2'));
  }
});

test('suggests the export command once for each file that only Salt can render', () => {
  const { problems } = convertTree({
    'top.sls': "base:\n  '*': [a, b]\n",
    'a.sls': 'x: {{ 1 }}\ny: 1\nz: {{ 2 }}\n',
    'b.sls': '#!py\n',
  });
  assert.deepEqual(
    problems.map(({ file, line, reason }) => [file, line, /salt-run colonnade\.export/u.test(reason)]),
    [
      ['a.sls', 1, true],
      ['a.sls', 3, false],
      ['b.sls', 1, true],
    ],
  );
  // Don't suggest `#!yaml`, because the template would then reach the minions unrendered.
  assert.ok(!JSON.stringify(problems).includes('#!yaml'));
});

test('converts one file per minion', () => {
  const files = new Map([
    ['b.example.yaml', 'x: yes\n'],
    ['pillar/a.example.YML', 'password: 0123\n'],
    ['bad:id.yaml', 'x: 1\n'],
    ['c.example.yaml', 'on: push\n'],
  ]);
  const converted = convertMinionFiles(files, { master: 'salt-a', secrets: ['password'] });
  const target = { kind: 'pillar', tgt_type: 'minion', master: 'salt-a' };
  assert.deepEqual(toPlainRecords(converted), [
    { kind: 'master', id: 'salt-a' },
    { kind: 'minion', master: 'salt-a', id: 'b.example' },
    { ...target, minion_id: 'b.example', name: 'x', value: true },
    { kind: 'minion', master: 'salt-a', id: 'a.example' },
    { ...target, minion_id: 'a.example', name: 'password', is_secret: true, value: 123 },
  ]);
  assert.deepEqual(
    converted.problems.map(({ file }) => file),
    ['bad:id.yaml', 'bad:id.yaml', 'c.example.yaml'],
  );
});

test('tags, numeric keys and bytes produce an outline whose markers merge as leaves', () => {
  const files = new Map([
    ['top.sls', "base:\n  '*': [a, b]\n"],
    ['a.sls', 'db: {host: {a: 1}, pin: !ref x}\npins: {80: one}\n"!odd": {"!key": 1}\n'],
    ['b.sls', 'db:\n  host: !ref x\n  pin: !secret ab\n  blob: !!binary /w==\n'],
  ]);
  const converted = convertSaltTree(files, { master: 'salt', secrets: ['pins'] });
  const root = { kind: 'pillar', tgt_type: 'root' };
  const db = { host: { '!ref': 'x' }, pin: { '!secret': 'ab' }, blob: { '!binary': '/w==' } };
  assert.deepEqual(toPlainRecords(converted), [
    { ...root, name: '!odd', value: { '!key': 1 } },
    { ...root, name: 'db', outline: db },
    { ...root, name: 'pins', outline: { '!int 80': { '!secret': 'one' } } },
  ]);
  assert.match(converted.notes.map(({ reason }) => reason).join(), /keys stay readable/u);
  for (const secret of ['!secret ab #cd', '[!secret ab,cd]']) {
    files.set('b.sls', `pin: ${secret}\n`);
    assert.match(JSON.stringify(convertSaltTree(files, { master: 'salt' }).problems), /b\.sls.*quote it/u);
  }
});
