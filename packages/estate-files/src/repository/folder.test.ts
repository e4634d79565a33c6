import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeOrdered, zEstateFileRecord } from '@colonnade/contracts';
import { finishSteps } from '../steps.ts';
import { computePullFileChanges } from './compute-pull.ts';
import { readEstateFolder } from './read-folder.ts';

type Files = Readonly<Record<string, string>>;

const WEB = 'name: Web\npillars:\n  nginx:\n    workers: 8   # one for each core\n    password: !secret\n';
const CLEAN: Files = { 'estate.yaml': 'version: 1\nseen: 3\n', 'collections/web.yaml': WEB };

const read = (files: Files) => finishSteps(readEstateFolder(Object.entries(files)));
const readRecords = (files: Files) => read(files).records.map(({ record }) => record);
const readLines = (files: Files) =>
  readRecords(files).map((record) => encodeOrdered(zEstateFileRecord, record));

/** Returns the changes that a pull from `estate` makes to `files`. */
function pull(files: Files, estate: Files) {
  const state = { repository: undefined, seen: 3, drifted: false };
  const { texts, problems } = finishSteps(
    computePullFileChanges(new Map(Object.entries(files)), read(files), readRecords(estate), state),
  );
  return problems.length > 0 ? problems : Object.fromEntries(texts);
}

test('reads the same records despite CRLF, a split scope or unrelated files', () => {
  for (const files of [
    { 'collections/web.yaml': WEB.replaceAll('\n', '\r\n') },
    { 'collections/web.yaml': 'name: Web\n', 'collections/web/nginx.yaml': WEB.replace('name: Web\n', '') },
    { ...CLEAN, 'README.md': '#', '.gitlab-ci.yml': 'a', 'collections/web.yaml.orig': '' },
  ] as Files[])
    assert.deepEqual([read(files).problems, readLines(files)], [[], readLines(CLEAN)]);
});

const INVALID_FILES: readonly (readonly [
  file: string,
  text: string,
  line: number | undefined,
  reason: RegExp,
])[] = [
  ['collections/web.yml', WEB, undefined, /must end in \.yaml/u],
  ['collections/web.yaml.txt', WEB, undefined, /must end in \.yaml/u],
  ['collections/Web.yaml', WEB, undefined, /rename it to collections\/web\.yaml/u],
  ['collections/web.YAML', WEB, undefined, /must end in \.yaml/u],
  ['Base.yaml', 'pillars: {}', undefined, /does not belong to any scope/u],
  ['Collections/web.yaml', WEB, undefined, /does not belong to any scope/u],
  ['minions/web-1.yaml', 'pillars: {}', undefined, /does not belong to any scope/u],
  ['collections/db/more.yaml', 'pillars: {}', undefined, /needs the main file collections\/db\.yaml/u],
  ['base.yaml', '', undefined, /is empty/u],
  ['base.yaml', 'pillars:\n\ta: 1\n', 2, /tab/u],
  ['base.yaml', 'pillars:\n<<<<<<< HEAD\n  a: 1\n=======\n', 2, /conflict marker/u],
  ['base.yaml', 'pillars:\n  a:\n    b: 1\n  \u00a0\u00a0c: 2\n', 4, /indentation .*\\u00a0/u],
  ['base.yaml', 'pillars:\n  a:\n    - b\n     \u3000- c\n', 4, /indentation .*\\u3000/u],
  ['base.yaml', 'pillars:\n  a: |\n    b\n  \u2003c: 2\n', 4, /indentation .*\\u2003/u],
  ['base.yaml', '# x\npilars:\n  a: 1\n', 2, /pilars is not one of/u],
  ['base.yaml', 'pillars:\n  a: 1\nhidden:\n  a: 2\n', 4, /a is already defined in base\.yaml/u],
  ['base.yaml', 'schemas:\n  a: {type: string}\n', 2, /JSON Schema under "schema"/u],
  ['base.yaml', 'schemas:\n  a: {schema: !ref b}\n', 2, /schema of a: it has a tag/u],
  ['envs/dev.yaml', 'schemas:\n  a: {required: true}\n', 1, /only base and collections/u],
  ['minions/m/a.yaml', 'schemas: {}\n', 1, /schemas is not one of/u],
  ['estate.yaml', 'version: 1\nmax_deletions: many\n', 2, /max_deletions/u],
];

for (const [file, text, line, reason] of INVALID_FILES)
  test(`rejects ${file}: ${reason.source}`, () => {
    const [problem, ...others] = read({ [file]: text }).problems;
    assert.deepEqual([problem?.file, problem?.line, others], [file, line, []]);
    assert.match(problem?.reason ?? '', reason);
  });

test('a pull changes only what differs, and keeps CRLF', () => {
  const toWindowsText = (text: string) => text.replaceAll('\n', '\r\n');
  const changed = WEB.replace('8', '16');
  assert.deepEqual(pull(CLEAN, CLEAN), {});
  assert.deepEqual(
    pull({ ...CLEAN, 'collections/web.yaml': toWindowsText(WEB) }, { 'collections/web.yaml': changed }),
    {
      'collections/web.yaml': toWindowsText(changed),
    },
  );
  assert.deepEqual(pull({ ...CLEAN, 'collections/db.yaml': 'name: DB' }, CLEAN), {
    'collections/db.yaml': undefined,
  });
});

test('a no-break space may begin a line of a block or a quoted string', () => {
  assert.deepEqual(
    read({ 'base.yaml': 'pillars:\n  a: |\n    \u00a0b\n  c: "d\n    \u00a0e"\n' }).problems,
    [],
  );
});

test('a merge key means the same with the tag that yamlfmt adds', () => {
  const readWithMergeKey = (key: string) =>
    readLines({ 'base.yaml': `pillars:\n  a: &a {x: 1}\n  b:\n    ${key}: *a\n` });
  assert.equal(readWithMergeKey('<<').length, 2);
  assert.deepEqual(readWithMergeKey('!!merge <<'), readWithMergeKey('<<'));
});

test('a pull writes no trailing spaces, and only styles on which formatters agree', () => {
  const text = String.raw`pillars:
  a: !secret
  b: !generate
    type: password
  c: "one \ntwo\n"
  d: 'say "hi"'
  e: "\e[0m"
`;
  assert.equal((pull({}, { 'base.yaml': text }) as Files)['base.yaml'], text);
});

test('pulling an empty estate leaves a file that plan accepts', () => {
  const empty = { 'base.yaml': 'pillars: {}\n' };
  assert.deepEqual(pull(CLEAN, {}), { 'collections/web.yaml': undefined, ...empty });
  assert.equal((pull({}, {}) as Files)['base.yaml'], empty['base.yaml']);
  assert.deepEqual(pull({ 'estate.yaml': 'version: 1\nseen: 3\n', ...empty }, {}), {});
});

test('a pull preserves the order, defaults and comments of schemas', () => {
  const base = (text: string) => ({ ...CLEAN, 'base.yaml': text });
  const text = 'schemas:\n  b: {required: false}\n  a:\n    schema: {maximum: 8}   # cores\n';
  const buildEstate = (maximum: number) => base(`schemas: {a: {schema: {maximum: ${maximum}}}, b: {}}`);
  assert.deepEqual(pull(base(text), buildEstate(8)), {});
  assert.deepEqual(pull(base(text), buildEstate(9)), { 'base.yaml': text.replace('8', '9') });
  assert.deepEqual(pull(base(text), CLEAN), { 'base.yaml': 'pillars: {}\n' });
  assert.deepEqual(pull(CLEAN, base('schemas: {a: {required: true}}')), {
    'base.yaml': 'schemas:\n  a:\n    required: true\n',
  });
});

test('an alias keeps its value when its anchor changes, and losing an anchor is reported with the pillar name', () => {
  const files = { ...CLEAN, 'base.yaml': 'pillars:\n  a: &n 1\n  b: *n\n' };
  const buildEstate = (pillars: string) => ({ ...CLEAN, 'base.yaml': `pillars: ${pillars}` });
  assert.deepEqual(pull(files, buildEstate('{a: 2, b: 1}')), {
    'base.yaml': 'pillars:\n  a: &n 2\n  b: 1\n',
  });
  assert.match(
    JSON.stringify(pull(files, buildEstate('{b: 1}'))),
    /cannot change a, probably because of an anchor/u,
  );
});
