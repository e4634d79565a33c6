import assert from 'node:assert/strict';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '../../test/support/temp.ts';
import { checkPython } from './python.ts';

const LIB = 'infra/salt/colonnade_salt/lib';
const UNTYPED = 'def double(number):\n    return number * 2\n';
const TYPED = `import salt.loader

from colonnade_salt.lib.old import double

__opts__: dict[str, int]


def count() -> int:
    return int(double(len(salt.loader.runner(__opts__))))
`;

test('new Python files are linted, new sources are type-checked, and exempt files are left alone', async () => {
  await using dir = await tempDir('python checks');
  const validFiles = {
    'infra/salt/pyproject.toml': await readFile(
      new URL('../../infra/salt/pyproject.toml', import.meta.url),
      'utf8',
    ),
    'scripts/checks/python-exempt.txt': `${LIB}/old.py\n`,
    [`${LIB}/old.py`]: `import os\n${UNTYPED}`,
    [`${LIB}/typed.py`]: TYPED,
    'infra/salt/test/test_untyped.py': UNTYPED,
  };
  const check = async (files: Record<string, string>) => {
    for (const [file, text] of Object.entries(files)) {
      await mkdir(path.dirname(path.join(dir.path, file)), { recursive: true });
      await writeFile(path.join(dir.path, file), text);
    }
    return (await checkPython(dir.path, Object.keys(files))).join('\n');
  };
  assert.equal(await check(validFiles), '');

  const report = await check({
    ...validFiles,
    'scripts/checks/python-exempt.txt': `${LIB}/old.py\ngone.py\n`,
    'test/salt/unused.py': 'import os\n',
    [`${LIB}/untyped.py`]: UNTYPED,
    [`${LIB}/misspelled.py`]: 'from colonnade_salt.lib.old import duble\n\nduble(1)\n',
    'docs/examples/wrong.py': 'port: int = "80"\n',
  });
  assert.match(report, /remove gone\.py/u);
  assert.match(report, /test\/salt\/unused\.py:1:8: .*imported but unused/u);
  assert.match(report, /lib\/untyped\.py:1: .*no-untyped-def/u);
  assert.match(report, /lib\/misspelled\.py:1: .*attr-defined/u);
  assert.match(report, /examples\/wrong\.py:1: .*assignment/u);
  assert.doesNotMatch(report, /old\.py|test_untyped/u);
});
