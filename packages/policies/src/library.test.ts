import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseDefaultDirectiveNames } from './default-names.ts';
import { readTechniqueLibrary } from './library.ts';

const folder = (path: string, overrides: Record<string, string | undefined> = {}) =>
  Object.entries({ 'technique.yaml': 'instances: one', 'init.sls': '', ...overrides }).flatMap(
    ([file, text]) =>
      text === undefined ? [] : [[`techniques/${path}/${file}`, Buffer.from(text)] as const],
  );

test('parses default names with any separator, comments and escapes', () => {
  const text =
    '# a \\\r\n! b\r\na= Site <host>: <port>\r\na/2.0: Café\r\n  b   one \\\r\n   two\r\nc\\:d=\\u00e9\\\\\r\ne=\r\n';
  const expected = { a: 'Site <host>: <port>', 'a/2.0': 'Café', b: 'one two', 'c:d': 'é\\' };
  assert.deepEqual(Object.fromEntries(parseDefaultDirectiveNames(text)), expected);
});

test('default names in Latin-1 are refused, with the name of their file', () => {
  const files = new Map([['techniques/default-directive-names.conf', Buffer.from('a: Café', 'latin1')]]);
  assert.throws(() => readTechniqueLibrary(files), /names\.conf is not UTF-8 text; save it as UTF-8/u);
});

test("a version's default name takes precedence over its technique's", () => {
  const saved = { 'technique.yaml': '\ufeffinstances: many\r\n', 'resource/init.sls': '' };
  const names = ['techniques/default-directive-names.conf', Buffer.from('a/2: Two\na: Any')] as const;
  const entries = readTechniqueLibrary(
    new Map([names, ...folder('c/a/1'), ...folder('c/a/2'), ...folder('c/d/b/1', saved)]),
  );
  assert.deepEqual(
    entries.map(({ id, value, faults }) => `${id} ${value.default_name} ${faults.length}`),
    ['a/1 Any 0', 'a/2 Two 0', 'b/1 undefined 0'],
  );
});

test('an error names its file', () => {
  for (const [files, problem] of [
    [
      folder('c/a/1', { 'technique.yaml': 'name: A\ninstances: few' }),
      /technique.yaml:2: instances: must be "one"/,
    ],
    [
      folder('c/a/1', { 'technique.yaml': 'instances: one\npath: x' }),
      /technique.yaml:2: unknown field "path"/,
    ],
    [folder('c/a/1', { 'technique.yaml': 'a: [' }), /technique.yaml: .*line/],
    [folder('c/a/1', { 'technique.yaml': undefined }), /technique.yaml: is missing/],
    [folder('c/a/1', { 'init.sls': undefined }), /init.sls is missing/],
    [folder('c/a/1', { 'init.sls': '\ninclude:\r\n' }), /init.sls:2: .*"include:"/],
    [folder('c/a/1', { 'init.sls': '\ufeffa:' }), /byte order mark/],
    [folder('c/a/1', { 'resource/a': '', 'resources/b': '' }), /both/],
    [folder('c d/a/1'), /each folder must be/],
    [folder('a/1'), /CATEGORY/],
    [[...folder('c/a/1'), ...folder('d/a/1')], /techniques\/d\/a\/1 has the same id/],
  ] as const) {
    assert.match(readTechniqueLibrary(new Map(files))[0]?.faults.join() ?? '', problem);
  }
});
