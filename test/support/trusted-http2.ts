import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createSecureServer, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2';
import type { AddressInfo } from 'node:net';
import type { TestContext } from 'node:test';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { createTestAuthority } from './certificates.ts';
import { tempDir } from './temp.ts';

/**
 * Starts a server that offers HTTP/2 and HTTP/1.1, and that this process trusts until the test ends. Needs `openssl`.
 * @returns its URL
 */
export async function startTrustedHttp2Server(
  t: TestContext,
  handle: (request: Http2ServerRequest, response: Http2ServerResponse) => void,
): Promise<string> {
  await using dir = await tempDir('http2');
  const authority = await createTestAuthority(dir.path, 'ca');
  const { certFile, keyFile } = await authority.issue('server');
  const trusted = getCACertificates();
  t.after(() => setDefaultCACertificates(trusted));
  setDefaultCACertificates([await readFile(authority.certFile)]);
  const options = { cert: await readFile(certFile), key: await readFile(keyFile), allowHTTP1: true };
  const server = createSecureServer(options, handle);
  server.on('secureConnection', (socket) => t.after(() => socket.destroy()));
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
