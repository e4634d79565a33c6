import assert from 'node:assert/strict';
import { test } from 'node:test';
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
