import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '../../../test/support/temp.ts';
import { wantedOf } from '../src/hosts/install.ts';
import { type Instance, openInstallation } from '../src/installation.ts';
import { rollOut } from '../src/roll-out.ts';

/** Stands in for a host where every process is running and up to date. */
const SSH = '#!/bin/sh\ncase "$*" in *is-active*) echo yes ;; *) cat >/dev/null ;; esac\n';

test('an unchanged NATS server is not restarted just because this machine cannot connect to it', async (t) => {
  await using dir = await tempDir('roll-out');
  await using firewall = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(firewall, 'listening');
  await writeFile(path.join(dir.path, 'ssh'), SSH, { mode: 0o755 });
  const { PATH } = process.env;
  process.env.PATH = `${dir.path}:${PATH}`;
  t.after(() => Object.assign(process.env, { PATH }));
  const file = path.join(dir.path, 'colonnade.yaml');
  await writeFile(file, `hosts: [127.0.0.1]\nports: { nats: ${(firewall.address() as AddressInfo).port} }`);
  const said: string[] = [];
  const stop = new AbortController();
  const say = (line: string) => {
    said.push(line);
    stop.abort();
  };
  const site = openInstallation(file, { say, signal: stop.signal, version: '0.0.0', createSecrets: true });
  const nats: Instance = { part: 'nats', host: '127.0.0.1' };
  const release = { folder: '/opt/colonnade/test' };
  const { files, wanted } = wantedOf(site, nats, release);
  const installed = [{ ...nats, files, started: wanted }];

  // With a new credential, a restart would come without a wait.
  await assert.rejects(rollOut(site, [nats], { release, installed, replacesCredentials: true }), {
    name: 'AbortError',
  });
  assert.deepEqual(said, ['127.0.0.1: starting or waiting for nats']);
});
