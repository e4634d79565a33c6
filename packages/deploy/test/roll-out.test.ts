import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { createTestCa, formatDaysFromNow } from '@colonnade/test-support/pki';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import { computeDesiredInstanceState } from '../src/hosts/install.ts';
import { type Instance, openInstallation } from '../src/installation.ts';
import { rollOut } from '../src/roll-out.ts';

const skip = skipWithoutPrograms('openssl');

/**
 * Rolls out to hosts where NATS is running and up to date, but cannot be reached. Stops at the first message.
 * @param freeKib the free space on each host. All hosts must be names for 127.0.0.1
 * @param expired a certificate that NATS has. It is then outdated, and no credential changes
 */
async function rollOutUnreachableNats(
  t: TestContext,
  freeKib: Record<string, number>,
  messages: string[],
  expired?: string,
): Promise<void> {
  await using dir = await tempDir('roll-out');
  await using firewall = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(firewall, 'listening');
  const disks = Object.entries(freeKib).map(([host, kib]) => `*${host}*'df -k'*) echo ${kib} /data/nats ;;`);
  const ssh = `#!/bin/sh
case "$*" in *is-active*) echo yes ;; ${disks.join(' ')} *) cat >/dev/null ;; esac\n`;
  await writeFile(path.join(dir.path, 'ssh'), ssh, { mode: 0o755 });
  const { PATH } = process.env;
  process.env.PATH = `${dir.path}:${PATH}`;
  t.after(() => Object.assign(process.env, { PATH }));
  const file = path.join(dir.path, 'colonnade.yaml');
  await writeFile(file, `hosts: [127.0.0.1]\nports: { nats: ${(firewall.address() as AddressInfo).port} }`);
  const stop = new AbortController();
  const print = (line: string) => {
    messages.push(line);
    stop.abort();
  };
  const site = openInstallation(file, { print, signal: stop.signal, version: '0.0.0', createSecrets: true });
  const servers = Object.keys(freeKib).map((host): Instance => ({ part: 'nats', host }));
  const release = { folder: '/opt/colonnade/test' };
  const installed = servers.map((nats) => {
    const { files, digest } = computeDesiredInstanceState(site, nats, release);
    if (expired) return { ...nats, files: { ...files, 'tls.crt': expired }, started: 'earlier' };
    return { ...nats, files, started: digest };
  });
  // With a new credential, a restart would come without a wait.
  await rollOut(site, servers, { release, installed, replacesCredentials: expired === undefined });
}

test('an unchanged NATS server is not restarted just because this machine cannot connect to it', {
  skip,
}, async (t) => {
  const messages: string[] = [];
  await assert.rejects(rollOutUnreachableNats(t, { '127.0.0.1': 2 ** 20 }, messages), { name: 'AbortError' });
  assert.deepEqual(messages, ['127.0.0.1: starting or waiting for nats']);
});

test('a server whose disk is full is neither restarted nor waited for, but the others are started', {
  skip,
}, async (t) => {
  const messages: string[] = [];
  await assert.rejects(rollOutUnreachableNats(t, { '127.0.0.1': 0, localhost: 2 ** 20 }, messages), {
    code: 'unavailable',
    message: /^nats on 127\.0\.0\.1 does not work, and the disk of \S+nats is full/u,
  });
  assert.deepEqual(messages, ['localhost: starting or waiting for nats']);
});

test('a server whose certificate has expired is restarted without a wait', { skip }, async (t) => {
  await using dir = await tempDir('roll-out-ca');
  const { cert } = createTestCa(dir.path, 'ca').issue('nats', { notAfter: formatDaysFromNow(-1) });
  const messages: string[] = [];
  await assert.rejects(rollOutUnreachableNats(t, { '127.0.0.1': 2 ** 20 }, messages, cert));
  assert.match(String(messages), /^127\.0\.0\.1: restarted nats out of turn/u);
});
