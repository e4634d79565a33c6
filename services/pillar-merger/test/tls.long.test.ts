import assert from 'node:assert/strict';
import { copyFile, readFile, rm } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { findFreePort } from '@colonnade/test-support/free-port';
import { startHealthApi } from '@colonnade/test-support/health';
import { formatDaysFromNow, loadTestCa } from '@colonnade/test-support/pki';
import { type TempDir, tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import {
  type MergerTestWorld,
  rootTarget,
  startWorld,
  type TestMaster,
  toPillarOrCode,
  waitForFirstReply,
} from './support.ts';

let dir: TempDir;
let world: MergerTestWorld;
let master: TestMaster;
let port: number;

before(async () => {
  dir = await tempDir('tls');
  await createTestAuthority(dir.path, 'other');
  const ca = loadTestCa(dir.path, await createTestAuthority(dir.path, 'ca'));
  const { certFile, keyFile } = ca.issue('redis', {
    names: ['DNS:localhost'],
    notAfter: formatDaysFromNow(2),
  });
  port = await findFreePort();
  const files = [`tls-cert-file ${certFile}`, `tls-key-file ${keyFile}`];
  const tls = [`tls-port ${port}`, ...files, `tls-ca-cert-file ${tempPath('ca.crt')}`, 'tls-auth-clients no'];
  world = await startWorld({ redisConfig: tls.join('\n') });
  master = await world.addMaster('salt-1');
  await world.addMinion('salt-1', 'web-1');
  await world.addPillar(rootTarget, 'role', 'any');
});
after(async () => {
  await world?.[Symbol.asyncDispose]();
  await dir[Symbol.asyncDispose]();
});

const tempPath = (name: string) => path.join(dir.path, name);

const refusedCases: readonly (readonly [what: string, host: string, ca: string | undefined])[] = [
  ['signed by nobody it knows', 'localhost', 'other'],
  ['signed by none of the system', 'localhost', undefined],
  ['for another name', '127.0.0.1', 'ca'],
];
for (const [description, host, ca] of refusedCases) {
  test(`a certificate ${description} is refused`, async () => {
    const merger = await world.startMerger({
      REDIS_URL: `rediss://${host}:${port}`,
      ...(ca === undefined ? {} : { REDIS_CA_FILE: tempPath(`${ca}.crt`) }),
    });
    await waitFor('the fault', async () => /redis fault/u.test(await readFile(merger.logFile, 'utf8')));
    assert.match(await readFile(merger.logFile, 'utf8'), /"reason":"[^"]*certificate/u);
    assert.equal((await fetch(`${merger.url}/readyz`)).status, 503);
    assert.doesNotMatch(await readFile(merger.logFile, 'utf8'), /bridge works/u);
    await merger.kill('SIGTERM');
  });
}

test('a merger answers over TLS with the configured CA, and tells health when the certificate expires', async () => {
  const merger = await world.startMerger({
    REDIS_URL: `rediss://localhost:${port}`,
    REDIS_CA_FILE: tempPath('ca.crt'),
  });
  await waitFor('ready', async () => (await fetch(`${merger.url}/readyz`)).ok);
  const reply = await waitForFirstReply(() =>
    master.client.requestPillar({ minionId: 'web-1', pillarenv: 'auto' }),
  );
  assert.deepEqual(toPillarOrCode(reply), { role: 'any' });
  // The merger briefly opens a third connection to read Redis's ACL log.
  const mergerConnections = await waitFor('two connections', async () => {
    const list = String(await world.admin.call('CLIENT', 'LIST'));
    const lines = list.split('\n').filter((line) => line.includes('user=pillar-merger'));
    return lines.length === 2 ? lines : undefined;
  });
  for (const line of mergerConnections) assert.match(line, new RegExp(`laddr=\\S+:${port} `, 'u'));
  await using health = await startHealthApi(world.bus);
  await health.waitForFinding(
    'own_certificate',
    new RegExp(`of Redis at localhost:${port} expires within 2 days`, 'u'),
  );
});

test('a certificate from a new CA is accepted without a restart', async () => {
  await copyFile(tempPath('ca.crt'), tempPath('trusted.crt'));
  const merger = await world.startMerger({
    REDIS_URL: `rediss://localhost:${port}`,
    REDIS_CA_FILE: tempPath('trusted.crt'),
  });
  await waitFor('ready', async () => (await fetch(`${merger.url}/readyz`)).ok);
  // The client survives while the CA file is being replaced.
  await rm(tempPath('trusted.crt'));
  await world.admin.call('CLIENT', 'KILL', 'USER', 'pillar-merger');
  await waitFor('ready again', async () => (await fetch(`${merger.url}/readyz`)).ok);
  const authority = await createTestAuthority(dir.path, 'next');
  const { certFile, keyFile } = await authority.issue('redis', ['DNS:localhost']);
  const files = ['tls-cert-file', certFile, 'tls-key-file', keyFile, 'tls-ca-cert-file', authority.certFile];
  await world.admin.call('CONFIG', 'SET', ...files);
  await copyFile(authority.certFile, tempPath('trusted.crt'));
  await world.admin.call('CLIENT', 'KILL', 'USER', 'pillar-merger');
  const isAnswered = async () => {
    const reply = await master.client
      .requestPillar({ minionId: 'web-1', pillarenv: 'auto' })
      .catch(() => undefined);
    return reply?.ok === true;
  };
  await waitFor('an answer over the new certificate', isAnswered);
});
