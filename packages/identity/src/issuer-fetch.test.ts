import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { startTrustedHttp2Server } from '@colonnade/test-support/trusted-http2';
import { fetchBounded } from './issuer-fetch.ts';

const skip = skipWithoutPrograms('openssl');

test('a request after a timeout gets a new connection, even with HTTP/2 on offer', { skip }, async (t) => {
  let silentPort: number | undefined;
  const url = await startTrustedHttp2Server(t, ({ socket: { remotePort } }, response) => {
    silentPort ??= remotePort;
    if (remotePort !== silentPort) response.end('keys');
  });

  while (silentPort === undefined) await assert.rejects(fetchBounded(url, {}, 200), { name: 'TimeoutError' });
  assert.equal(await (await fetchBounded(url)).text(), 'keys');
});
