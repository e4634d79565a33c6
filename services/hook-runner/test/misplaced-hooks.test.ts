import assert from 'node:assert/strict';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { createHookFolder } from '@colonnade/test-support/hook-runner/hook-folder';
import { tempDir } from '@colonnade/test-support/temp';
import { DEFAULT_IGNORED_SUFFIXES } from '../src/run/list-hooks.ts';
import { listHookFolders } from '../src/views/list-folders.ts';
import { createRunnerVitalsReader } from '../src/vitals.ts';

test('a link to nothing fails an event that hooks can stop, and no other', async () => {
  await using hooks = await createHookFolder();
  const runWithLink = async (event: string, name: string) => {
    const folder = path.join(hooks.path, event);
    await mkdir(folder, { recursive: true });
    await symlink('nowhere', path.join(folder, name));
    return await hooks.run({ folder });
  };
  assert.equal((await runWithLink('node-post-deletion', '05-check')).status, 'ok');
  // Emacs locks a file with such a link.
  assert.equal((await runWithLink('node-pre-deletion', '.#05-check')).status, 'ok');
  assert.equal((await runWithLink('node-pre-deletion', '05-check.disabled')).status, 'ok');
  const { status, results } = await runWithLink('node-pre-deletion', '05-check');
  assert.equal(status, 'error');
  assert.match(results[0]?.reason ?? '', /^could not be started: it is a broken link/u);
});

test('a link to nothing in place of a folder fails an event that hooks can stop, and no other', async () => {
  await using hooks = await createHookFolder();
  for (const [event, expected] of [
    ['node-post-deletion', 'ok'],
    ['node-pre-deletion', 'error'],
  ] as const) {
    const folder = path.join(hooks.path, event);
    await symlink('nowhere', folder);
    assert.equal((await hooks.run({ folder })).status, expected);
  }
});

test('the vitals and the list name the hooks in a misspelled folder, but not shared scripts', async () => {
  await using dir = await tempDir('hooks');
  for (const folder of ['policy-generation-finshed', 'lib', 'tls', 'node-pre-deletion.bak']) {
    await mkdir(path.join(dir.path, folder));
    await writeFile(path.join(dir.path, folder, '10-tell'), '#!/bin/sh\n', { mode: 0o755 });
  }
  const config = { stateDir: dir.path, hooksDir: dir.path, ignoredSuffixes: [...DEFAULT_IGNORED_SUFFIXES] };
  const { hook_runner } = await createRunnerVitalsReader(config)('leader', true);
  assert.deepEqual(hook_runner?.skipped_hooks, ['policy-generation-finshed/10-tell']);
  const [intendedFolder] = await listHookFolders({ ...config, allowedEnv: [] }, 'policy-generation-finished');
  assert.deepEqual(intendedFolder?.ignored, [
    { name: '../policy-generation-finshed/10-tell', why: 'its folder is not named after an event' },
  ]);
});
