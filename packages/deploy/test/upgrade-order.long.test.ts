import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { PACKAGE_ROOT } from '@colonnade/service-kit/programs';
import { VERSION } from '@colonnade/service-kit/version';
import { SERVICES } from '../src/parts.ts';
import {
  buildProvisionerWaitProgram,
  buildUpgradeWaitProgram,
  createUpgradeOrderServer,
} from '../src/runtimes/kubernetes/upgrade-order.ts';

const OLD_VERSION = '0.0.9';

async function serve(
  t: TestContext,
  listRunning: Parameters<typeof createUpgradeOrderServer>[1],
): Promise<string> {
  const server = createUpgradeOrderServer(VERSION, listRunning).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const runUpgradeWait = (origin: string) =>
  promisify(execFile)(process.execPath, ['-e', buildUpgradeWaitProgram(origin, 'crypto-kms')], {
    cwd: PACKAGE_ROOT,
  });

test('a new release starts after provisioning, one service at a time', async (t) => {
  let running: string[][] = [];
  const origin = await serve(t, async () =>
    SERVICES.flatMap((name, index) => (running[index] ?? []).map((version) => ({ name, version }))),
  );
  const listAdmitted = async (version: string, ...versions: string[][]) => {
    running = versions;
    const responses = await Promise.all(SERVICES.map((name) => fetch(`${origin}/${name}/${version}`)));
    return SERVICES.filter((_, index) => responses[index]?.ok);
  };
  assert.deepEqual(await listAdmitted('100.0.0'), []);
  assert.deepEqual(await listAdmitted(VERSION), SERVICES);
  assert.deepEqual(await listAdmitted(OLD_VERSION, [OLD_VERSION]), SERVICES);
  assert.deepEqual(await listAdmitted(VERSION, [], [], [OLD_VERSION]), ['audit-sink']);
  assert.deepEqual(await listAdmitted(VERSION, [VERSION], [OLD_VERSION, VERSION], [OLD_VERSION]), [
    'audit-sink',
    'crypto-kms',
  ]);
  assert.deepEqual(await listAdmitted(VERSION, [OLD_VERSION], [OLD_VERSION], [VERSION]), [
    'audit-sink',
    'pillar-api',
  ]);
  const listWaiting = async (...versions: string[][]) => {
    const admitted = await listAdmitted(VERSION, [VERSION], [VERSION], [OLD_VERSION], ...versions);
    return SERVICES.filter((name) => !admitted.includes(name));
  };
  assert.deepEqual(await listWaiting([OLD_VERSION], [OLD_VERSION]), ['pillar-api', 'hook-runner']);
  assert.deepEqual(await listWaiting([VERSION], [OLD_VERSION]), ['pillar-api']);
  assert.deepEqual(await listWaiting([VERSION], [VERSION]), []);
  assert.deepEqual(await listWaiting([VERSION], []), []);
});

test('a pod waits for its turn, but not for a provisioning pod that cannot tell', async (t) => {
  const versions = [OLD_VERSION, OLD_VERSION, VERSION];
  const upgrading = await serve(t, async () => [
    { name: 'audit-sink', version: versions.shift() ?? VERSION },
  ]);
  const broken = await serve(t, () => Promise.reject(new Error('NATS is down')));
  const [waited] = await Promise.all([runUpgradeWait(upgrading), runUpgradeWait(broken)]);
  assert.match(waited.stderr, /Waiting for audit-sink/u);
  assert.deepEqual(versions, []);
});

test('the Job asks until the provisioning pod answers', async (t) => {
  let requestCount = 0;
  const server = createServer((_, response) => {
    requestCount += 1;
    if (requestCount === 1) response.destroy();
    else response.end();
  }).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  await promisify(execFile)(process.execPath, ['-e', buildProvisionerWaitProgram(origin)]);
  assert.equal(requestCount, 2);
});
