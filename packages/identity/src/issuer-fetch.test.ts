import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createSecureServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import { fetchBounded } from './issuer-fetch.ts';

const skip = skipWithoutPrograms('openssl');

test('a request after a timeout gets a new connection, even with HTTP/2 on offer', { skip }, async (t) => {
  await using dir = await tempDir('issuer');
  const authority = await createTestAuthority(dir.path, 'ca');
  const { certFile, keyFile } = await authority.issue('issuer');
  const trusted = getCACertificates();
  t.after(() => setDefaultCACertificates(trusted));
  setDefaultCACertificates([await readFile(authority.certFile)]);
  const options = { cert: await readFile(certFile), key: await readFile(keyFile), allowHTTP1: true };
  let silentPort: number | undefined;
  const server = createSecureServer(options, ({ socket: { remotePort } }, response) => {
    silentPort ??= remotePort;
    if (remotePort !== silentPort) response.end('keys');
  });
  server.on('secureConnection', (socket) => t.after(() => socket.destroy()));
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');

  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  while (silentPort === undefined) await assert.rejects(fetchBounded(url, {}, 200), { name: 'TimeoutError' });
  assert.equal(await (await fetchBounded(url)).text(), 'keys');
});
