import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import type { RequestListener } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { test } from 'node:test';
import { createTestCa } from '@colonnade/test-support/pki';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import { createKubeClient, isApiServing } from '../src/kube/client.ts';

const skip = skipWithoutPrograms('openssl');

/** Starts an API server, and a client that reads its token from a file, as it does in a Pod. */
async function startCluster(stack: AsyncDisposableStack, listener: RequestListener) {
  const dir = stack.use(await tempDir('kube-client'));
  const ca = createTestCa(dir.path, 'ca');
  const { cert, key } = ca.issue('apiserver');
  const server = stack.use(createServer({ cert, key }, listener));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const tokenFile = path.join(dir.path, 'token');
  await writeFile(tokenFile, 'first');
  const file = path.join(dir.path, 'kubeconfig');
  await writeFile(
    file,
    `clusters: [{name: c, cluster: {server: "https://127.0.0.1:${port}", certificate-authority: "${ca.certFile}"}}]
users: [{name: u, user: {auth-provider: {name: tokenFile, config: {tokenFile: "${tokenFile}"}}}}]
contexts: [{name: x, context: {cluster: c, user: u}}]
current-context: x`,
  );
  return { client: stack.use(createKubeClient(file)), tokenFile };
}

test('a write sends the rotator as field manager, and its name and version as User-Agent', {
  skip,
}, async () => {
  await using stack = new AsyncDisposableStack();
  const { client } = await startCluster(stack, ({ url, headers }, response) => {
    response.end(JSON.stringify({ url, agent: headers['user-agent'] }));
  });
  const echoed = await client.request<{ url: string; agent: string }>('POST', '/secrets', { body: {} });
  assert.equal(echoed.url, '/secrets?fieldManager=colonnade-tls-rotator');
  assert.match(echoed.agent, /^colonnade-tls-rotator\/\d+\.\d+\.\d+/u);
});

test('the API counts as serving only if it lists the IngressTLS objects, even if there are none', {
  skip,
}, async () => {
  await using stack = new AsyncDisposableStack();
  let listStatus = 200;
  const { client } = await startCluster(stack, ({ url }, response) => {
    response.writeHead(url?.includes('/ingresstlses?') ? listStatus : 404).end('{"items":[]}');
  });
  for (listStatus of [200, 404, 503])
    assert.equal(
      await isApiServing(client, new AbortController().signal),
      listStatus === 200,
      `${listStatus}`,
    );
});

test('a 401 for a request or a watch makes the client read its token again', { skip }, async () => {
  await using stack = new AsyncDisposableStack();
  let validToken = '';
  const { client, tokenFile } = await startCluster(stack, ({ headers }, response) => {
    response.writeHead(headers.authorization === `Bearer ${validToken}` ? 200 : 401).end('{}');
  });
  const request = () => client.request('GET', '/nodes');
  const watch = () => client.watch('/nodes', {}, () => {}, new AbortController().signal);
  for (const call of [request, watch]) {
    validToken = `renewed-for-${call.name}`;
    await assert.rejects(call(), { code: 'unauthorized' });
    await writeFile(tokenFile, validToken);
    await call();
  }
});
