import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { startTrustedHttp2Server } from '@colonnade/test-support/trusted-http2';
import { fetchBounded } from './issuer-fetch.ts';

const skip = skipWithoutPrograms('openssl');

test('a request after a timeout gets a new connection, even with HTTP/2 on offer', { skip }, async (t) => {
  const silentPorts = new Set<number | undefined>();
  let isSilent = true;
  const url = await startTrustedHttp2Server(t, ({ socket: { remotePort } }, response) => {
    if (isSilent) silentPorts.add(remotePort);
    if (!silentPorts.has(remotePort)) response.end('keys');
  });

  while (silentPorts.size === 0) await assert.rejects(fetchBounded(url, {}, 200), { name: 'TimeoutError' });
  isSilent = false;
  assert.equal(await (await fetchBounded(url)).text(), 'keys');
});
