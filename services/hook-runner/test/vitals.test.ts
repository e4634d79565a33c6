import assert from 'node:assert/strict';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { DEFAULT_IGNORED_SUFFIXES } from '../src/run/list-hooks.ts';
import { createRunnerVitalsReader } from '../src/vitals.ts';

test('the vitals name the files that were meant to run but are skipped, and no others', async () => {
  await using dir = await tempDir('hooks');
  const folder = path.join(dir.path, 'node-post-deletion');
  await mkdir(path.join(folder, 'lib'), { recursive: true });
  const script = '#!/bin/sh\nexit 1\n';
  await writeFile(path.join(folder, '10-runs'), script, { mode: 0o755 });
  const files = {
    '20-script': script,
    '30-binary': '\x7fELF\0',
    '40-off.disabled': script,
    '50-emptied': '',
    'README.md': '# Hooks\n',
  };
  for (const [name, text] of Object.entries(files)) await writeFile(path.join(folder, name), text);
  await symlink('nowhere', path.join(folder, '60-link'));
  const config = { stateDir: dir.path, hooksDir: dir.path, ignoredSuffixes: [...DEFAULT_IGNORED_SUFFIXES] };
  const { hook_runner } = await createRunnerVitalsReader(config)('leader', true);
  assert.deepEqual(
    hook_runner?.skipped_hooks,
    ['20-script', '30-binary', '60-link'].map((name) => `node-post-deletion/${name}`),
  );
});

test('skipped vetoes are told apart, even in a misspelled folder or behind many other files', async () => {
  await using dir = await tempDir('hooks');
  const vetoes = ['policy-generation-node-ready/10-check', 'node-pre-deleton/10-guard'];
  const others = Array.from({ length: 25 }, (_, i) => `node-post-acceptance/common-${i}.sh`);
  for (const name of [...vetoes, ...others]) {
    const file = path.join(dir.path, name);
    await mkdir(path.dirname(file), { recursive: true });
    await writeFile(file, '#!/bin/sh\n', { mode: name.endsWith('guard') ? 0o755 : 0o644 });
  }
  const config = { stateDir: dir.path, hooksDir: dir.path, ignoredSuffixes: [] };
  const { hook_runner } = await createRunnerVitalsReader(config)('leader', true);
  assert.deepEqual([hook_runner?.skipped_vetoes, hook_runner?.skipped_hooks?.slice(0, 2)], [vetoes, vetoes]);
});
