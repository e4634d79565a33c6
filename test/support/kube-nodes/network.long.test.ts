import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { skipWithoutNodes, startNetwork } from './network.ts';

const ip = async (...args: string[]): Promise<string> => (await promisify(execFile)('ip', args)).stdout;

test('a node reaches the gateway, although the host gains no address that would disturb a browser', {
  skip: skipWithoutNodes(),
  timeout: 60_000,
}, async () => {
  await using network = await startNetwork(1);
  await using server = createServer((socket) => socket.end(socket.remoteAddress ?? ''));
  await once(server.listen(0, network.gateway), 'listening');
  const { port } = server.address() as AddressInfo;
  const client = ['bash', '-c', `cat </dev/tcp/${network.gateway}/${port}`];
  assert.equal(await ip('netns', 'exec', network.namespace(1), ...client), network.address(1));

  const [{ dev: bridge, prefsrc: source }] = JSON.parse(
    await ip('-json', 'route', 'get', network.address(1)),
  );
  assert.equal(source, network.gateway);
  // `-oneline` prints one line for each address, and none for a link that has no address.
  assert.equal(await ip('-oneline', 'address', 'show', 'dev', bridge), '');
  assert.equal(await ip('-oneline', 'address', 'show', 'master', bridge), '');
});
