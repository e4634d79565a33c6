import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import ssh2 from 'ssh2';
import { connectSsh } from './connect.ts';
import { parseKnownHosts } from './known-hosts.ts';

test('rejects a node with no common key exchange, and names the setting that fixes it', async (t) => {
  const key = ssh2.utils.generateKeyPairSync('ecdsa', { bits: 256 });
  const server = new ssh2.Server(
    { hostKeys: [key.private], algorithms: { kex: ['diffie-hellman-group1-sha1'] } },
    (client) => client.on('error', () => {}),
  );
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const knownHosts = parseKnownHosts(`[127.0.0.1]:${port} ${key.public}`);
  await assert.rejects(
    connectSsh({ host: '127.0.0.1', port, user: 'root', privateKey: key.private, knownHosts }),
    {
      code: 'unavailable',
      message: /add mlkem768x25519-sha256 or curve25519-sha256 to KexAlgorithms/u,
    },
  );
});

test('a command on a closing connection fails once, and cannot crash the process later', async (t) => {
  const key = ssh2.utils.generateKeyPairSync('ecdsa', { bits: 256 });
  const server = new ssh2.Server({ hostKeys: [key.private] }, (client) =>
    client.on('error', () => {}).on('authentication', (attempt) => attempt.accept()),
  );
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const knownHosts = parseKnownHosts(`[127.0.0.1]:${port} ${key.public}`);
  const ssh = await connectSsh({
    host: '127.0.0.1',
    port,
    user: 'root',
    privateKey: key.private,
    knownHosts,
  });
  const closing = ssh[Symbol.asyncDispose]();
  await assert.rejects(async () => ssh.run('true', '', 1000), { code: 'unavailable' });
  await assert.rejects(ssh.forward('127.0.0.1', 6443), { code: 'unavailable' });
  await closing;
});
