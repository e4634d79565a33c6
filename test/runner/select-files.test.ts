import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, it } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { parseRunOptions } from './options.ts';
import { selectFiles } from './select-files.ts';

describe('selectFiles', () => {
  let dir: Awaited<ReturnType<typeof tempDir>>;
  before(async () => {
    dir = await tempDir('select');
    const files = [
      'test/steps.ts',
      'test/quick.test.ts',
      'scripts/varied.long.test.ts',
      'services/a/b.test.ts',
      'services/a/b.long.test.ts',
      'services/a/b.soak.test.ts',
    ];
    for (const file of files) {
      await mkdir(path.join(dir.path, path.dirname(file)), { recursive: true });
      await writeFile(path.join(dir.path, file), '');
    }
  });
  after(() => dir[Symbol.asyncDispose]());
  const select = (...args: string[]) => selectFiles(dir.path, parseRunOptions(args));

  it('selects the everyday tests or the long ones, and each file once', async () => {
    assert.deepEqual(await select(), ['services/a/b.test.ts', 'test/quick.test.ts']);
    assert.deepEqual(await select('--long'), ['scripts/varied.long.test.ts', 'services/a/b.long.test.ts']);
  });

  it('also selects a long test when its file or folder is named', async () => {
    assert.deepEqual(await select('services/a/b.long.test.ts'), ['services/a/b.long.test.ts']);
    assert.deepEqual(await select('services'), ['services/a/b.long.test.ts', 'services/a/b.test.ts']);
    assert.deepEqual(await select('--long', 'services'), ['services/a/b.long.test.ts']);
  });

  it('stays inside the working directory, and resolves paths from there', async () => {
    const selectIn = (folder: string, ...args: string[]) =>
      selectFiles(dir.path, parseRunOptions(args), path.join(dir.path, folder));
    assert.deepEqual(await selectIn('services/a'), ['services/a/b.test.ts']);
    assert.deepEqual(await selectIn('services/a', '--long'), ['services/a/b.long.test.ts']);
    assert.deepEqual(await selectIn('services/a', './b.soak.test.ts'), ['services/a/b.soak.test.ts']);
    assert.deepEqual(await selectIn('services/a', '*.long.test.ts'), ['services/a/b.long.test.ts']);
    await assert.rejects(selectIn('services/a', 'quick'), /no test file matches/u);
    assert.deepEqual(await selectIn('../elsewhere', 'test'), ['test/quick.test.ts']);
  });

  it('selects every file for the soak run', async () => {
    assert.deepEqual(await select('--soak'), [
      'scripts/varied.long.test.ts',
      'services/a/b.long.test.ts',
      'services/a/b.soak.test.ts',
      'services/a/b.test.ts',
      'test/quick.test.ts',
    ]);
    assert.deepEqual(await select('--soak', 'test'), ['test/quick.test.ts']);
  });

  it('rejects a path with no matching test, and an unknown option', async () => {
    await assert.rejects(select('--long', 'test'), /no long test file matches "test"/);
    assert.throws(() => select('--slow'), /--slow.*\n\nnpm test/s);
  });
});
