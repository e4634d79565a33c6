import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { test } from 'node:test';
import { createTestCa } from '@colonnade/test-support/pki';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import { createKubeClient } from '../src/kube/client.ts';

const skip = skipWithoutPrograms('openssl');

test('a write sends the rotator as field manager, and its name and version as User-Agent', {
  skip,
}, async () => {
  await using dir = await tempDir('kube-client');
  const ca = createTestCa(dir.path, 'ca');
  const { cert, key } = ca.issue('apiserver');
  await using server = createServer({ cert, key }, ({ url, headers }, response) => {
    response.end(JSON.stringify({ url, agent: headers['user-agent'] }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const file = path.join(dir.path, 'kubeconfig');
  await writeFile(
    file,
    `clusters: [{name: c, cluster: {server: "https://127.0.0.1:${port}", certificate-authority: "${ca.certFile}"}}]
users: [{name: u, user: {token: t}}]
contexts: [{name: x, context: {cluster: c, user: u}}]
current-context: x`,
  );
  using client = createKubeClient(file);
  const echoed = await client.request<{ url: string; agent: string }>('POST', '/secrets', { body: {} });
  assert.equal(echoed.url, '/secrets?fieldManager=colonnade-tls-rotator');
  assert.match(echoed.agent, /^colonnade-tls-rotator\/\d+\.\d+\.\d+/u);
});
