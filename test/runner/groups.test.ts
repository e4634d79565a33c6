import assert from 'node:assert/strict';
import { test } from 'node:test';
import { groupFiles } from './groups.ts';

const groupsOf = (texts: Record<string, string>) =>
  groupFiles(Object.keys(texts), { textOf: (file) => texts[file] ?? '' });

test('only the everyday files of one workspace share a process, unless they change it', () => {
  const [one, two] = ['packages/a/src/one.test.ts', 'packages/a/src/sub/two.test.ts'] as const;
  const alone = {
    'packages/a/src/folder.test.ts': "process.chdir('..');",
    'packages/a/src/slow.long.test.ts': '',
    'packages/b/src/one.test.ts': '',
  };
  assert.deepEqual(groupsOf({ [two]: '', [one]: "process.env.CI === 'true'", ...alone }), [
    [one, two],
    ...Object.keys(alone).map((file) => [file]),
  ]);
});

test('a large workspace is divided evenly, and loses no file', () => {
  const files = Array.from({ length: 81 }, (_, index) => `services/a/src/${100 + index}.test.ts`);
  const groups = groupsOf(Object.fromEntries(files.map((file) => [file, ''])));
  assert.deepEqual(groups, [files.slice(0, 27), files.slice(27, 54), files.slice(54)]);
});
