import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, it } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { SOAK_SWITCH } from './fixture-tree.ts';
import { parseRunOptions } from './options.ts';
import { selectFiles } from './select-files.ts';

/** Kept out of the sample import, so that the soak run doesn't select this file. */
const SUPPORT = '@colonnade/test-support';

describe('selectFiles', () => {
  let dir: Awaited<ReturnType<typeof tempDir>>;
  before(async () => {
    dir = await tempDir('select');
    const files = {
      'test/support/generated-cases.ts': SOAK_SWITCH,
      'test/support/replica-set.ts': "import './generated-cases.ts';",
      'test/steps.ts': `import '${SUPPORT}/generated-cases';`,
      'test/quick.test.ts': "import { steps } from './steps.ts';",
      'scripts/varied.long.test.ts': "import '../test/support/generated-cases.ts';",
      'services/a/b.test.ts': "import '../../test/support/replica-set.ts';",
      'services/a/b.long.test.ts': "import '../../test/steps.ts';",
      'services/a/b.soak.test.ts': "import './b.long.test.ts';",
    };
    for (const [file, text] of Object.entries(files)) {
      await mkdir(path.join(dir.path, path.dirname(file)), { recursive: true });
      await writeFile(path.join(dir.path, file), text);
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

  it('selects soak tests, and tests that import generated cases or variations, for the soak run', async () => {
    assert.deepEqual(await select('--soak'), [
      'scripts/varied.long.test.ts',
      'services/a/b.soak.test.ts',
      'test/quick.test.ts',
    ]);
    assert.deepEqual(await select('--soak', 'services'), ['services/a/b.soak.test.ts']);
    assert.deepEqual(await select('services/a/b.soak.test.ts'), ['services/a/b.soak.test.ts']);
  });

  it('leaves a file to the soak file of the same name that imports it, unless it is named', async () => {
    assert.deepEqual(await select('--soak', 'services/a/b.'), ['services/a/b.soak.test.ts']);
    assert.deepEqual(await select('--soak', 'services/a/b.long.test.ts'), ['services/a/b.long.test.ts']);
  });

  it('rejects a path with no matching test, and an unknown option', async () => {
    await assert.rejects(select('--long', 'test'), /no long test file matches "test"/);
    assert.throws(() => select('--slow'), /--slow.*\n\nnpm test/s);
  });
});
