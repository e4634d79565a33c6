import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { test } from 'node:test';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import type { SshConnection } from '../ssh/connection.ts';
import { inspectApiServer } from './api-server.ts';

test('a refused tunnel names its address, because PermitOpen may allow only loopback', async () => {
  const ssh: Partial<SshConnection> = {
    forward: () => Promise.reject(new Error('administratively prohibited')),
    refusesForwarding: () => true,
  };
  const probe = { host: '2001:db8::7', port: 6443, serverName: 'api', ca: '', authorization: undefined };
  const { obstacle } = await inspectApiServer(ssh as SshConnection, probe);
  assert.match(obstacle?.message ?? '', /refuses forwarding to \[2001:db8::7\]:6443/u);
});

test('the name in the certificate may be an IP address', {
  skip: skipWithoutPrograms('openssl'),
}, async () => {
  await using dir = await tempDir('api-server');
  const authority = await createTestAuthority(dir.path, 'ca');
  const { certFile, keyFile } = await authority.issue('api', ['IP:127.0.0.2']);
  const tls = { cert: await readFile(certFile), key: await readFile(keyFile) };
  await using server = createServer(tls, (_, response) => response.end());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const ssh: Partial<SshConnection> = {
    forward: async (host, port) => connect(port, host),
    refusesForwarding: () => false,
  };
  const { port } = server.address() as AddressInfo;
  const probe = { host: '127.0.0.1', port, ca: await readFile(authority.certFile), authorization: undefined };
  const inspect = (serverName: string) => inspectApiServer(ssh as SshConnection, { ...probe, serverName });
  assert.equal((await inspect('127.0.0.2')).ready, true);
  assert.equal((await inspect('127.0.0.1')).obstacle?.reason, 'APIServerNameWrong');
});
