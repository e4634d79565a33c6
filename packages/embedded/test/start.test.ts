import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { PACKAGE_ROOT } from '@colonnade/service-kit/programs';
import { tempDir } from '@colonnade/test-support/temp';
import { loadSecrets } from '../src/secrets.ts';
import { holdPort } from '../src/servers/hold-port.ts';
import { startChild, waitUntilReady } from '../src/servers/index.ts';
import { holdStablePorts } from '../src/stable-ports.ts';

test('waits for a component that takes hours to start, and reports progress', async (t) => {
  await using dir = await tempDir('slow');
  const logFile = path.join(dir.path, 'log');
  await using child = await startChild({ command: 'sleep', args: ['600'], logFile: '/dev/null' });
  let nowMs = performance.now();
  t.mock.method(performance, 'now', () => nowMs);
  let probeCount = 0;
  const probe = async () => {
    probeCount += 1;
    nowMs += 3_600_000;
    return probeCount === 3 ? 'ready' : undefined;
  };
  const messages: string[] = [];
  assert.equal(
    await waitUntilReady('part', child, logFile, probe, { report: (text) => messages.push(text) }),
    'ready',
  );
  assert.deepEqual(messages, [
    `part is still starting after 3600 s; its log: ${logFile}`,
    `part is still starting after 7200 s; its log: ${logFile}`,
  ]);
});

test('stops waiting for a component that has exited', async () => {
  await using dir = await tempDir('ended');
  const logFile = path.join(dir.path, 'log');
  const child = await startChild({ command: 'sh', args: ['-c', 'echo no; exit 3'], logFile });
  await assert.rejects(
    waitUntilReady('part', child, logFile, async () => undefined),
    /part ended with exit code 3.*no/su,
  );
});

const ANY_PORTS = { api: 0, redis: 0, nats: 0, exchange: 0 };

async function choosePorts(dir: string, requestedPorts = {}) {
  const messages: string[] = [];
  await using heldPorts = await holdStablePorts(dir, { ...ANY_PORTS, ...requestedPorts }, (text) =>
    messages.push(text),
  );
  const { api, redis, nats, exchange } = heldPorts;
  return {
    api: api.port,
    redis: redis.port,
    nats: nats.port,
    exchange: Number(exchange?.port),
    said: messages,
  };
}

test('reuses the previous ports, moves away from a busy one, and never replaces a requested port', async () => {
  await using dir = await tempDir('port');
  const first = await choosePorts(dir.path);
  assert.deepEqual(await choosePorts(dir.path), first);
  await using _busy = await holdPort(first.nats);
  const moved = await choosePorts(dir.path);
  assert.deepEqual(moved, {
    ...first,
    nats: moved.nats,
    said: [`port ${first.nats} is in use, so NATS moves to ${moved.nats}; update its clients`],
  });
  await assert.rejects(
    choosePorts(dir.path, { exchange: first.nats }),
    /the exchange cannot listen on port/u,
  );
  assert.deepEqual(await choosePorts(dir.path), { ...moved, said: [] });
});

test("a requested port wins over another component's previous port", async () => {
  await using dir = await tempDir('port');
  const first = await choosePorts(dir.path);
  const { api, exchange } = await choosePorts(dir.path, { api: first.exchange, exchange: first.nats });
  assert.deepEqual([api, exchange], [first.exchange, first.nats]);
});

test('a service on an old Node.js says which version it needs', async () => {
  await using dir = await tempDir('old-node');
  const bundle = path.join(dir.path, 'tls-rotator.0123abcd.js');
  await writeFile(bundle, 'syntax of a later version');
  const launcher = path.join(PACKAGE_ROOT, 'scripts', 'bundle', 'warm-start.cjs');
  const script = `Object.defineProperty(process.versions, 'node', { value: '24.24.0' });
    require(process.argv[1])(process.argv[2]);`;
  const { status, stderr } = spawnSync(process.execPath, ['-e', script, launcher, bundle], {
    encoding: 'utf8',
  });
  assert.match(stderr, /^tls-rotator needs Node\.js 26 or later, but this is 24\.24\.0\./u);
  assert.equal(status, 1);
});

test('reports a missing root key instead of generating one when a keyring exists', async () => {
  await using dir = await tempDir('secrets');
  const secrets = path.join(dir.path, 'secrets');
  await assert.rejects(loadSecrets(secrets, dir.path), /kms-root-key is missing.*restore/u);
  assert.equal(existsSync(secrets), false);
});
