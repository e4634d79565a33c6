import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { writeChecksums } from '../src/checksums.ts';
import { openInstallation } from '../src/installation.ts';
import { findLocalNatsServer } from '../src/shipped/local-nats.ts';
import { type Architecture, getProgramFolder, getRuntimeArchiveName } from '../src/shipped/pins.ts';

const onLinux = { skip: process.platform !== 'linux' && 'the runtime archive is for Linux' };
const arch = process.arch as Architecture;
const pinnedFolder = getProgramFolder({ name: 'nats-server', arch });

async function prepare(t: TestContext, settings = '') {
  const temp = await tempDir('local-nats');
  t.after(() => temp[Symbol.asyncDispose]());
  const at = (...names: string[]) => path.join(temp.path, ...names);
  writeFileSync(at('colonnade.yaml'), `hosts: [a.example]\n${settings}`);
  const site = openInstallation(at('colonnade.yaml'), {
    version: '1.0.0',
    signal: t.signal,
    print() {},
    createSecrets: false,
  });
  const find = async () => {
    const env = { PATH: at('path/bin'), COLONNADE_CACHE: at('cache') };
    return readFileSync(await findLocalNatsServer(site, env, at('shipped'))(temp.path), 'utf8');
  };
  const install = (folder: string) => {
    mkdirSync(at(folder, 'bin'), { recursive: true });
    writeFileSync(at(folder, 'bin/nats-server'), folder, { mode: 0o755 });
  };
  return { at, find, install };
}

test(
  'a drill prefers the PATH, then the newest shipped nats-server, then a compiled one',
  onLinux,
  async (t) => {
    const { find, install } = await prepare(t);
    await assert.rejects(find(), { code: 'misconfigured', message: /colonnade-runtime-1\.0\.0-linux/u });
    const compiled = `cache/runtime-linux-${arch}/${pinnedFolder}`;
    for (const folder of [compiled, 'shipped/nats-server-2.9.0', 'shipped/nats-server-2.15.0', 'path']) {
      install(folder);
      assert.equal(await find(), folder);
    }
  },
);

test('a drill takes nats-server from the runtime archive, if its checksum is right', onLinux, async (t) => {
  const { at, find, install } = await prepare(t, 'release: downloads/colonnade.tar.gz');
  install(`downloads/${pinnedFolder}`);
  const name = getRuntimeArchiveName('1.0.0', arch);
  execFileSync('tar', ['-czf', name, pinnedFolder], { cwd: at('downloads') });
  await assert.rejects(find(), /cannot be verified/u);
  await writeChecksums(at('downloads'), [name]);
  assert.equal(await find(), `downloads/${pinnedFolder}`);
  appendFileSync(at('downloads', name), 'x');
  await assert.rejects(find(), /does not match its checksum/u);
});
