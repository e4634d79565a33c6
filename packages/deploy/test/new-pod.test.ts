// Some network plugins, such as that of k3s, refuse a new pod's connections until they have updated their policies.
import assert from 'node:assert/strict';
import dns from 'node:dns';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { type Installation, openInstallation } from '../src/index.ts';
import { waitForPartsInJob } from '../src/jobs/wait-for-parts.ts';
import { observeProblems } from '../src/notify/observe.ts';
import { writePrivateFile } from '../src/secrets.ts';

/** Every part is one server, which resets its first connection. */
async function openSiteInNewPod(t: TestContext): Promise<Installation> {
  const dir = await tempDir('new-pod');
  const server = createServer((_, response) => response.end('{"problems": []}')).listen(0, '127.0.0.1');
  t.after(() => Promise.all([dir[Symbol.asyncDispose](), server[Symbol.asyncDispose]()]));
  server.once('connection', (socket) => socket.resetAndDestroy());
  await once(server, 'listening');
  const { lookup } = dns;
  t.mock.method(dns, 'lookup', (_: string, ...rest: unknown[]) =>
    Reflect.apply(lookup, dns, ['127.0.0.1', ...rest]),
  );
  const file = path.join(dir.path, 'colonnade.yaml');
  writePrivateFile(
    file,
    'kubernetes: pillars\nurl: https://pillars.example\nimage: colonnade\nsize: small\n',
  );
  const site = openInstallation(file, { version: '1', signal: t.signal, print() {}, createSecrets: true });
  const { port } = server.address() as AddressInfo;
  const ports = Object.fromEntries(Object.keys(site.ports).map((name) => [name, port]));
  return { ...site, ports: ports as Installation['ports'] };
}

test("the watcher's first connection may fail without a false alarm", async (t) => {
  assert.deepEqual((await observeProblems(await openSiteInNewPod(t))).problems, []);
});

test('the backup job waits until it reaches the servers', async (t) => {
  const site = await openSiteInNewPod(t);
  process.env.COLONNADE_IN_CLUSTER = '1';
  const print = (text: string) => assert.fail(text);
  await assert.rejects(waitForPartsInJob({ ...site, print }), /waiting for the services/u);
});
