// The installer undoes its work from `installed.json`. Each version's installer runs in its own test fixture.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { userInfo } from 'node:os';
import path from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { prepareSalt } from '@colonnade/test-support/compile-pillar';
import { skipWithoutSalt } from '@colonnade/test-support/python';
import { LAST_RELEASE, unpackRelease } from '@colonnade/test-support/releases';
import { REPO_ROOT } from '@colonnade/test-support/repo-root';
import { tempDir } from '@colonnade/test-support/temp';

const DRIVER = `import pathlib, sys
sources, root, action, *args = sys.argv[1:]
sys.path[:0] = [sources, sources + "/test"]
import test_installer
case = test_installer.Installer()
case.root, case.lay_out = pathlib.Path(root), lambda files: None
case.setUp()
print(getattr(case, action)(*args))`;

test("this version's installer knows what the last release installed, and removes exactly that", {
  skip: await skipWithoutSalt(),
}, async () => {
  await using salt = await tempDir('salt');
  await using root = await tempDir('master');
  const { python, options } = await prepareSalt(salt.path, {});
  const configFile = path.join(root.path, 'master');
  const config = `id: master\nroot_dir: ${root.path}\nuser: ${userInfo().username}\next_pillar:\n- vault: x\n`;
  await writeFile(configFile, config);
  const run = async (version: string, ...action: string[]) => {
    const args = ['-B', '-c', DRIVER, path.join(version, 'infra/salt'), root.path, ...action];
    return (await promisify(execFile)(python, args, options)).stdout;
  };

  assert.match(await run(await unpackRelease(LAST_RELEASE), 'install', 'first'), /Joined/u);
  assert.match(await readFile(configFile, 'utf8'), /colonnade/u);
  await assert.rejects(run(REPO_ROOT, 'install', 'second'), /COLONNADE_MISCONFIGURED/u);
  await run(REPO_ROOT, 'install', 'first');
  await run(REPO_ROOT, 'remove');
  assert.equal(await readFile(configFile, 'utf8'), config);
  const files = await readdir(root.path, { recursive: true });
  assert.deepEqual(
    files.filter((name) => /redis-password|colonnade\.py$|installed\.json/u.test(name)),
    [],
  );
});
