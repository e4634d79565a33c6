import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { readdir, readFile, stat } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import path from 'node:path';
import { describe, it } from 'node:test';
import { findTestServer, skipWithout, startTestNats, startTestRedis } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { Redis } from 'ioredis';
import { type RedisServer, startNats, startRedis } from '../src/servers/index.ts';

const skip = await skipWithout('nats', 'redis');

/** Connects as the administrator. Connection errors surface on the first command. */
function connectAdmin(redis: RedisServer): Redis & AsyncDisposable {
  const { host, port, adminUser: username, adminPassword: password } = redis;
  const client = new Redis({ host, port, username, password, maxRetriesPerRequest: 0, lazyConnect: true });
  client.on('error', () => {});
  return Object.assign(client, { [Symbol.asyncDispose]: async () => client.disconnect() });
}

/** Returns the first data that a server sends on a new connection. */
async function readGreeting(port: number): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  const [text] = await once(socket, 'data');
  socket.destroy();
  return String(text);
}

describe('startNats', { skip }, () => {
  it('listens only on loopback and restarts on the same port', async () => {
    await using nats = await startTestNats({ configText: 'host: 0.0.0.0\nport: 4222' });
    const { port, pid } = nats;
    assert.notEqual(port, 4222);
    assert.match(await readFile(nats.logFile, 'utf8'), new RegExp(`connections on 127.0.0.1:${port}`));
    await nats.kill('SIGKILL');
    await nats.restart();
    assert.equal(nats.port, port);
    assert.notEqual(nats.pid, pid);
    assert.match(await readGreeting(port), new RegExp(`^INFO .*"port":${port}`));
  });

  it('is fully suspended once a SIGSTOP call resolves', { skip: process.platform !== 'linux' }, async () => {
    await using nats = await startTestNats({ configText: '' });
    for (let round = 0; round < 20; round++) {
      await nats.kill('SIGSTOP');
      const threads = `/proc/${nats.pid}/task`;
      for (const thread of readdirSync(threads))
        assert.match(readFileSync(`${threads}/${thread}/status`, 'utf8'), /^State:\tT/mu);
      await nats.kill('SIGCONT');
    }
  });

  it('hides its configuration and store from other local users', async () => {
    await using dir = await tempDir('nats');
    const { path: binary } = await findTestServer('nats');
    await using nats = await startNats({ binary, dir: dir.path, configText: '' });
    assert.equal((await stat(path.join(dir.path, 'nats.conf'))).mode & 0o777, 0o600);
    assert.equal((await stat(path.join(dir.path, 'jetstream'))).mode & 0o777, 0o700);
    assert.equal((await stat(nats.logFile)).mode & 0o777, 0o600);
  });

  it('explains why it failed to start', async () => {
    await assert.rejects(startTestNats({ configText: 'authorization { oops' }), {
      name: 'ColonnadeError',
      code: 'unavailable',
      message: /nats-server ended with exit code 1; the end of .*nats\.log/s,
    });
  });
});

describe('startRedis', { skip }, () => {
  it('rejects anonymous clients and accepts the administrator with the generated password', async () => {
    await using redis = await startTestRedis();
    await using admin = connectAdmin(redis);
    assert.equal(await admin.ping(), 'PONG');
    await using anonymous = connectAdmin({ ...redis, adminUser: 'default', adminPassword: '' });
    await assert.rejects(anonymous.ping());
    assert.ok(
      !JSON.stringify(redis).includes(redis.adminPassword),
      'the password shows when the server is printed',
    );
  });

  it('is configured to write no data to disk', async () => {
    await using dir = await tempDir('redis');
    const { path: binary } = await findTestServer('redis');
    await using redis = await startRedis({ binary, dir: dir.path });
    await using admin = connectAdmin(redis);
    const getSetting = async (name: string) => ((await admin.config('GET', name)) as string[])[1];
    assert.equal(await getSetting('save'), '');
    assert.equal(await getSetting('appendonly'), 'no');
    assert.equal(await getSetting('repl-diskless-sync'), 'yes');
    assert.equal(await getSetting('maxmemory-policy'), 'noeviction');
    assert.equal(await getSetting('bind'), '127.0.0.1');
    await admin.set('plain', 'text');
    await redis.kill('SIGTERM');
    assert.deepEqual((await readdir(dir.path)).sort(), ['redis.conf', 'redis.log', 'users.acl']);
    const files = ['redis.conf', 'users.acl'].map((file) => readFile(path.join(dir.path, file), 'utf8'));
    assert.ok(!(await Promise.all(files)).join('').includes(redis.adminPassword));
    assert.equal((await stat(path.join(dir.path, 'users.acl'))).mode & 0o777, 0o600);
  });

  it('keeps its port and saved users across a restart, but not its data', async () => {
    await using redis = await startTestRedis({ aclUsers: ['user first on nopass +ping'] });
    await using admin = connectAdmin(redis);
    await admin.acl('SETUSER', 'second', 'on', 'nopass', '+ping');
    await admin.acl('SAVE');
    await admin.set('key', 'value');
    const { port } = redis;
    await redis.restart();
    await using reconnected = connectAdmin(redis);
    assert.equal(redis.port, port);
    const users = (await reconnected.acl('USERS')) as string[];
    assert.deepEqual(users.sort(), ['colonnade-admin', 'default', 'first', 'second']);
    assert.equal(await reconnected.get('key'), null);
  });

  it('also listens on a Unix socket if asked', async () => {
    await using redis = await startTestRedis({ unixSocket: true });
    assert.ok((await stat(redis.unixSocket as string)).isSocket());
  });

  it('rejects a multiline ACL rule and a port that is in use', async () => {
    await assert.rejects(startTestRedis({ aclUsers: ['user a\nuser b on nopass +@all'] }), {
      code: 'bad_request',
    });
    const { promise, resolve } = Promise.withResolvers<void>();
    await using blocker = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1', resolve);
    await promise;
    const { port } = blocker.address() as { port: number };
    await assert.rejects(startTestRedis({ port }), {
      code: 'unavailable',
      message: /Address already in use/,
    });
  });
});
