import assert from 'node:assert/strict';
import { chmod, mkdir, rename, rm, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import { tempDir } from '@colonnade/test-support/temp';
import { listHooks } from '../run/list-hooks.ts';
import { createVetoHookReporter, createVetoHookWatch, VETO_HOOK_EVENT } from './veto-hook.ts';

test('a lost hook that is put back starts one generation, whichever process sees it first', async () => {
  await using dir = await tempDir('veto-hook');
  const config = { hooksDir: dir.path, stateDir: dir.path, ignoredSuffixes: [] };
  const folder = path.join(dir.path, VETO_HOOK_EVENT);
  const request = async () => ({ had_veto_hook: true, has_veto_hook: true });
  let generations = 0;
  const lead = () =>
    createVetoHookReporter({
      bus: { request } as unknown as Pick<Bus, 'request'>,
      watch: createVetoHookWatch(config),
      onChanged: () => void generations++,
    });
  const report = lead();
  await report();
  assert.equal(generations, 0);

  await mkdir(folder);
  await writeFile(path.join(folder, '10-check'), '#!/bin/sh\n', { mode: 0o755 });
  await createVetoHookWatch(config).lookAsStandby();
  await report();
  assert.equal(generations, 1);
  await lead()();
  assert.equal(generations, 1, 'a restart starts none');

  await rm(path.join(folder, '10-check'));
  assert.equal(await createVetoHookWatch(config).look(), false);
  await rm(folder, { recursive: true });
  assert.equal(await createVetoHookWatch(config).look(), null);
});

test('a hook that loses its execute bit fails, unlike one that is disabled or emptied', async () => {
  await using dir = await tempDir('veto-hook');
  const ignoredSuffixes = ['.disabled'];
  const watch = createVetoHookWatch({ hooksDir: dir.path, stateDir: dir.path, ignoredSuffixes });
  const folder = path.join(dir.path, VETO_HOOK_EVENT);
  const check = path.join(folder, '10-check');
  const other = path.join(folder, '20-accept');
  await mkdir(folder);
  await writeFile(path.join(folder, 'README.md'), '# Hooks\n');
  await writeFile(check, '#!/bin/sh\nexit 1\n', { mode: 0o755 });
  assert.equal(await watch.look(), true);
  await chmod(check, 0o644);
  assert.equal(await watch.look(), true);

  await writeFile(other, '#!/bin/sh\n', { mode: 0o755 });
  const { hooks } = await listHooks(folder, { ignoredSuffixes, stateDir: dir.path });
  assert.deepEqual(
    hooks.map(({ fault }) => fault?.includes('chmod +x')),
    [true, undefined],
  );
  await rm(other);

  await rename(check, `${check}.disabled`);
  assert.equal(await watch.look(), false);
  await writeFile(check, '');
  assert.equal(await watch.look(), false);
});

test('a hook without #! that loses its execute bit fails too, but data next to it does not', async () => {
  await using dir = await tempDir('veto-hook');
  const config = { hooksDir: dir.path, stateDir: dir.path, ignoredSuffixes: [] };
  const look = () => createVetoHookWatch(config).look();
  const folder = path.join(dir.path, VETO_HOOK_EVENT);
  const check = path.join(folder, 'check');
  await mkdir(folder);
  await writeFile(path.join(folder, 'allowed-hosts'), 'web\n');
  await writeFile(check, 'exit 1\n', { mode: 0o755 });
  assert.equal(await look(), true);
  await chmod(check, 0o644);
  assert.deepEqual([await look(), await look()], [true, true]);
  const { hooks } = await listHooks(folder, config);
  assert.deepEqual(
    hooks.map(({ name, fault }) => [name, fault?.includes('chmod +x')]),
    [['check', true]],
  );

  await writeFile(check, '');
  assert.equal(await look(), false);
  await writeFile(check, 'The name now belongs to a note.\n');
  assert.equal(await look(), false);
});

test('a file that never ran is not remembered as a hook, though it once counted as a failed one', async () => {
  await using dir = await tempDir('veto-hook');
  const { look } = createVetoHookWatch({ hooksDir: dir.path, stateDir: dir.path, ignoredSuffixes: [] });
  const folder = path.join(dir.path, VETO_HOOK_EVENT);
  const library = path.join(folder, 'common.sh');
  const hosts = path.join(dir.path, 'hosts');
  await mkdir(folder);
  await writeFile(library, '#!/bin/sh\nlimit=9\n');
  assert.equal(await look(), true);
  await writeFile(library, 'limit=9\n');
  assert.equal(await look(), false);

  await symlink(hosts, path.join(folder, 'allowed-hosts'));
  assert.equal(await look(), true);
  await writeFile(hosts, 'web\n');
  assert.equal(await look(), false);
});

test('a hook without #! is still remembered after its link was broken or its folder lost', async () => {
  await using dir = await tempDir('veto-hook');
  const { look } = createVetoHookWatch({ hooksDir: dir.path, stateDir: dir.path, ignoredSuffixes: [] });
  const folder = path.join(dir.path, VETO_HOOK_EVENT);
  const script = path.join(dir.path, 'script');
  await mkdir(folder);
  await writeFile(script, 'exit 1\n', { mode: 0o755 });
  await symlink(script, path.join(folder, 'check'));
  assert.equal(await look(), true);
  await rm(script);
  assert.equal(await look(), true);
  await rename(folder, `${folder}.lost`);
  assert.equal(await look(), null);
  await writeFile(script, 'exit 1\n');
  await rename(`${folder}.lost`, folder);
  assert.equal(await look(), true);
});
