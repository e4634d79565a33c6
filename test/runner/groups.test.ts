import assert from 'node:assert/strict';
import { test } from 'node:test';
import { groupFiles } from './groups.ts';

const groupBySource = (texts: Record<string, string>) =>
  groupFiles(Object.keys(texts), { getSource: (file) => texts[file] ?? '' });

test('only the everyday files of one workspace share a process, unless they change it', () => {
  const firstFile = 'packages/a/src/one.test.ts';
  const secondFile = 'packages/a/src/sub/two.test.ts';
  const isolatedFiles = {
    'packages/a/src/folder.test.ts': "process.chdir('..');",
    'packages/a/src/slow.long.test.ts': '',
    'packages/b/src/one.test.ts': '',
  };
  assert.deepEqual(
    groupBySource({ [secondFile]: '', [firstFile]: "process.env.CI === 'true'", ...isolatedFiles }),
    [[firstFile, secondFile], ...Object.keys(isolatedFiles).map((file) => [file])],
  );
});

test('a large workspace is divided evenly, and loses no file', () => {
  const files = Array.from({ length: 81 }, (_, index) => `services/a/src/${100 + index}.test.ts`);
  const groups = groupBySource(Object.fromEntries(files.map((file) => [file, ''])));
  assert.deepEqual(groups, [files.slice(0, 27), files.slice(27, 54), files.slice(54)]);
});
