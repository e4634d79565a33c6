import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';
import { TLSSocket } from 'node:tls';
import { connectBus, createUserNkey } from '@colonnade/bus';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { tempDir } from '@colonnade/test-support/temp';

test('a reset after the TLS handshake names the client certificate as a possible cause', async () => {
  await using dir = await tempDir('hang-up');
  const ca = await createTestAuthority(dir.path, 'ca');
  const { certFile, keyFile } = await ca.issue('nats');
  const credentials = { cert: await readFile(certFile), key: await readFile(keyFile) };
  await using server = createServer((socket) => {
    socket.write('INFO {"tls_required":true,"version":"2.15.4","proto":1,"nonce":"n"}\r\n', () => {
      const secure = new TLSSocket(socket, { isServer: true, ...credentials });
      secure.on('error', () => secure.destroy()).once('data', () => socket.resetAndDestroy());
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const name = 'hook-runner';
  await assert.rejects(
    connectBus({
      servers: `tls://127.0.0.1:${(server.address() as AddressInfo).port}`,
      user: name,
      name,
      nkeySeed: createUserNkey().seed,
      logger: console,
      caFile: ca.certFile,
    }),
    /ECONNRESET\. If it requires a client certificate, check NATS_CERT_FILE/u,
  );
});
