import assert from 'node:assert/strict';
import { chmod, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { HOST_CLI_SETTINGS_FILE } from '@colonnade/contracts/host-folder';
import { tempDir } from '@colonnade/test-support/temp';
import { withHostDefaults } from './host-defaults.ts';
import { saveProfile } from './profiles.ts';

test("the host's credentials are used only to examine it, and only by a user without settings", async () => {
  await using dir = await tempDir('host');
  await writeFile(`${dir.path}/${HOST_CLI_SETTINGS_FILE}`, '{"COLONNADE_TOKEN_FILE": "health-token"}');
  const home = { XDG_CONFIG_HOME: dir.path };
  const isUsed = (command: string, env = {}, url?: string) =>
    withHostDefaults({ ...home, ...env }, command, { url, profile: undefined }, dir.path)
      .COLONNADE_TOKEN_FILE === 'health-token';
  assert.deepEqual([isUsed('health'), isUsed('status'), isUsed('pillar list')], [true, true, false]);
  assert.ok(!isUsed('health', {}, 'https://other.example'));
  assert.ok(!isUsed('health', { COLONNADE_URL: 'https://other.example' }));
  await saveProfile(home, 'default', { url: 'https://other.example' });
  assert.ok(!isUsed('health'));
});

test("a user who can't read the host's credentials is told to become root", async () => {
  await using dir = await tempDir('host');
  await chmod(dir.path, 0o755);
  await writeFile(`${dir.path}/${HOST_CLI_SETTINGS_FILE}`, '{}', { mode: 0 });
  const examine = (env = {}) =>
    withHostDefaults(
      { XDG_CONFIG_HOME: dir.path, ...env },
      'health',
      { url: undefined, profile: undefined },
      dir.path,
    );
  const isRoot = process.geteuid?.() === 0;
  if (isRoot) process.seteuid?.(65_534);
  try {
    assert.throws(() => examine(), /run this as root/u);
    assert.doesNotThrow(() => examine({ COLONNADE_URL: 'https://other.example' }));
  } finally {
    if (isRoot) process.seteuid?.(0);
  }
});
