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
  const find = async (format = '2.11', writer = format) => {
    const env = { PATH: at('path/bin'), COLONNADE_CACHE: at('cache') };
    return readFileSync(
      await findLocalNatsServer(site, { format, writer }, env, at('shipped'))(temp.path),
      'utf8',
    )
      .split('\n')
      .at(-1)
      ?.slice(2);
  };
  const install = (folder: string, version = '') => {
    mkdirSync(at(folder, 'bin'), { recursive: true });
    writeFileSync(at(folder, 'bin/nats-server'), `#!/bin/sh\necho nats-server: v${version}\n# ${folder}`, {
      mode: 0o755,
    });
  };
  return { at, find, install };
}

test(
  'a drill prefers the newest shipped nats-server, then a compiled one, then the PATH',
  onLinux,
  async (t) => {
    const { find, install } = await prepare(t);
    await assert.rejects(find(), { code: 'misconfigured', message: /colonnade-runtime-1\.0\.0-linux/u });
    const compiled = `cache/runtime-linux-${arch}/${pinnedFolder}`;
    for (const folder of ['path', compiled, 'shipped/nats-server-2.12.0', 'shipped/nats-server-2.100.0']) {
      install(folder, '2.200.1');
      assert.equal(await find(), folder);
    }
    assert.equal(await find('2.15', '2.200'), 'path');
    assert.equal(await find('2.15', '2.300'), 'shipped/nats-server-2.100.0');
    await assert.rejects(find('2.300'), {
      code: 'misconfigured',
      message: /needs nats-server 2\.300 .* is 2\.200\.1/u,
    });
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
