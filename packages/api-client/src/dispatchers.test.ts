import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { constants } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { startTrustedHttp2Server } from '@colonnade/test-support/trusted-http2';
import { createApiClient } from './api-client.ts';

test('a download that is cut off fails, even if the server offers HTTP/2', {
  skip: skipWithoutPrograms('openssl'),
}, async (t) => {
  const cut = Promise.withResolvers<void>();
  const url = await startTrustedHttp2Server(t, async (request, response) => {
    response.write('the first half');
    await cut.promise;
    // This is what HAProxy does when pillar-api goes away.
    if (request.httpVersionMajor === 2) request.stream.close(constants.NGHTTP2_CANCEL);
    else response.destroy();
  });

  const api = createApiClient(url, 'token');
  const response = await api.stream('GET', '/export');
  cut.resolve();
  await assert.rejects(response.text(), /terminated/u);
});

test('a streamed request outlasts the default timeout of fetch', async (t) => {
  const responseGate = Promise.withResolvers<void>();
  await using server = createServer((request, response) => {
    request.resume();
    void responseGate.promise.then(() => response.end('late'));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  // Load the default dispatcher, so that its five-minute timeout can be shortened.
  await fetch('data:,');
  const dispatcherKey = Symbol.for('undici.globalDispatcher.2');
  const Agent = Reflect.get(globalThis, dispatcherKey).constructor;
  const shortTimeoutAgent = new Agent({ headersTimeout: 100 });
  t.after(() => shortTimeoutAgent.destroy());
  Reflect.set(globalThis, dispatcherKey, shortTimeoutAgent);

  const api = createApiClient(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, 'token');
  const streamed = api.stream('POST', '/import', { body: new Blob(['{}']).stream() });
  await once(server, 'request');
  // This request started later, so the streamed one would already have failed if it had the same timeout.
  await assert.rejects(api.send('GET', '/pillars'), { code: 'unavailable' });
  responseGate.resolve();
  assert.equal(await (await streamed).text(), 'late');
});
