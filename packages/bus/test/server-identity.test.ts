import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { networkInterfaces } from 'node:os';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { connectBus, createUserNkey } from '@colonnade/bus';
import { findNatsServer, startChild } from '@colonnade/embedded/servers';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { findFreePort } from '@colonnade/test-support/free-port';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { skipWithout } from '@colonnade/test-support/servers';
import { type TempDir, tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';

const skip = skipWithoutPrograms('openssl') || (await skipWithout('nats'));

const hasIpv6 = Object.values(networkInterfaces()).some((addresses) =>
  addresses?.some(({ address }) => address === '::1'),
);

describe("the name in a NATS server's certificate", { skip }, () => {
  const { seed, publicKey } = createUserNkey();
  let dir: TempDir;
  let ca: Awaited<ReturnType<typeof createTestAuthority>>;
  before(async () => {
    dir = await tempDir('identity');
    ca = await createTestAuthority(dir.path, 'ca');
  });
  after(() => dir[Symbol.asyncDispose]());

  async function serve(address: string, names: string[], extraConfig = '') {
    const port = await findFreePort();
    const { certFile, keyFile } = await ca.issue(`nats-${port}`, names);
    const config = path.join(dir.path, `${port}.conf`);
    const logFile = path.join(dir.path, `${port}.log`);
    await writeFile(
      config,
      `listen: "${address}:${port}"
tls { cert_file: "${certFile}", key_file: "${keyFile}", timeout: 30 }
authorization { users: [{ nkey: ${publicKey} }], timeout: 30 }
${extraConfig}`,
    );
    const { path: command } = await findNatsServer({ report: () => {} });
    const child = await startChild({ command, args: ['-c', config], logFile, stopSignal: 'SIGKILL' });
    await waitFor('nats-server', async () => (await readFile(logFile, 'utf8')).includes('Server is ready'));
    return Object.assign(child, { url: `tls://${address}:${port}` });
  }

  async function connectTo(servers: string, hostName = 'elsewhere') {
    const logLines: string[] = [];
    const log = (fields: { status?: string }, message: string) => logLines.push(fields.status ?? message);
    const logger = { info: log, warn: log, error: log };
    const login = { user: 'operator', nkeySeed: seed, name: 'test' } as const;
    const bus = await connectBus({ ...login, servers, caFile: ca.certFile, hostName, logger });
    return Object.assign(bus, { logged: logLines });
  }

  test('may be the IP address in the URL', async () => {
    await using nats = await serve('127.0.0.2', ['IP:127.0.0.2']);
    await using bus = await connectTo(nats.url);
    assert.deepEqual([bus.isConnected(), bus.logged], [true, []]);
  });

  test('may be the IPv6 address in the URL', { skip: !hasIpv6 && 'no IPv6 loopback' }, async () => {
    await using nats = await serve('[::1]', ['IP:::1']);
    await using bus = await connectTo(nats.url);
    assert.deepEqual([bus.isConnected(), bus.logged], [true, []]);
  });

  test('may not be the address of another server, even one in the list', async () => {
    await using nats = await serve('127.0.0.2', ['IP:127.0.0.3']);
    const unreachableUrl = `tls://127.0.0.3:${await findFreePort()}`;
    await assert.rejects(connectTo(`${unreachableUrl},${nats.url}`, '127.0.0.3'), {
      code: 'bus_unavailable',
      message: /IP: 127\.0\.0\.2 is not in the cert's list: 127\.0\.0\.3/u,
    });
  });

  test('must be the host name in the URL, and not the address that it resolves to', async () => {
    await using nats = await serve('127.0.0.1', ['IP:127.0.0.1', 'DNS:other.test']);
    await assert.rejects(connectTo(nats.url.replace('127.0.0.1', 'localhost')), { message: /altnames/u });
  });

  test('may be localhost only if the URL says so', async () => {
    await using nats = await serve('127.0.0.1', ['DNS:localhost']);
    await assert.rejects(connectTo(nats.url), { message: /altnames: IP: 127\.0\.0\.1 is not in/u });
    await using bus = await connectTo(nats.url.replace('127.0.0.1', 'localhost'));
    assert.ok(bus.isConnected());
  });

  test('is checked against the address of an advertised server after a reconnect', async () => {
    const route = await findFreePort();
    const cluster = (fields: string) => `cluster { name: test, ${fields} }`;
    await using first = await serve('127.0.0.2', ['IP:127.0.0.2'], cluster(`listen: "127.0.0.1:${route}"`));
    const joinConfig = cluster(`listen: "127.0.0.1:-1", routes: ["nats://127.0.0.1:${route}"]`);
    await using second = await serve('127.0.0.3', ['IP:127.0.0.3'], joinConfig);
    await waitFor('the first server to advertise the second', async () =>
      (await readGreeting(first.url)).includes(new URL(second.url).host),
    );
    await using bus = await connectTo(first.url);
    // The client learns of the second server from a message that follows the login.
    await bus.ping();
    first.signal('SIGKILL');
    await waitFor('the second server', () => bus.logged.includes('reconnect'));
    assert.deepEqual(bus.logged, ['disconnect', 'reconnect']);
  });
});

/** NATS lists the servers of its cluster in plaintext, before TLS starts. */
async function readGreeting(url: string): Promise<string> {
  const { hostname, port } = new URL(url);
  const socket = connect(Number(port), hostname);
  const [greeting] = await once(socket, 'data').finally(() => socket.destroy());
  return String(greeting);
}
