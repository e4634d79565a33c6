import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import http, { type RequestListener } from 'node:http';
import https from 'node:https';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import { createApiClient } from '../api-client.ts';
import { findProxy } from './proxy.ts';

async function listen(t: TestContext, server: Server): Promise<number> {
  server.on('connection', (socket) => t.after(() => socket.destroy()));
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

function relay(client: Socket, port: number): void {
  const server = connect(port, '127.0.0.1').on('error', () => client.destroy());
  client.on('error', () => {}).on('close', () => server.destroy());
  client.pipe(server).pipe(client);
}

const CREDENTIALS = `Basic ${btoa('user:p@ss')}`;

test('NO_PROXY covers subdomains, ports and IPv6 addresses', () => {
  const isDirect = (url: string, NO_PROXY: string) =>
    findProxy(new URL(url), { HTTP_PROXY: 'http://proxy.invalid', NO_PROXY }) === undefined;
  const url = 'https://a.example.com';
  for (const list of [
    'example.com',
    '.example.com',
    '*.example.com',
    'x A.example.com.',
    'x,*',
    'example.com:443',
  ])
    assert.ok(isDirect(url, list), list);
  for (const list of ['', 'ample.com', '*.a.example.com', 'example.com:80'])
    assert.ok(!isDirect(url, list), list);
  for (const list of ['::1', '[::1]', '[::1]:8080']) assert.ok(isDirect('http://[::1]:8080', list), list);
});

test('HTTPS_PROXY is only for HTTPS, where it takes precedence', () => {
  const HTTPS_PROXY = 'http://secure.invalid/';
  assert.equal(findProxy(new URL('http://a.invalid'), { HTTPS_PROXY }), undefined);
  const env = { HTTPS_PROXY, HTTP_PROXY: 'http://plain.invalid' };
  assert.equal(findProxy(new URL('https://a.invalid'), env)?.href, HTTPS_PROXY);
});

test('a proxy forwards plain HTTP, given its credentials', async (t) => {
  const forward: RequestListener = ({ headers, url }, response) =>
    response.writeHead(headers['proxy-authorization'] === CREDENTIALS ? 200 : 407, { target: url }).end();
  const port = await listen(t, http.createServer(forward));
  const send = (HTTP_PROXY: string) =>
    createApiClient('http://pillars.invalid/api', 'token', { proxyEnv: { HTTP_PROXY } }).send('GET', '/x');
  const { headers } = await send(`http://user:p%40ss@127.0.0.1:${port}`);
  assert.equal(headers.get('target'), 'http://pillars.invalid/api/x');
  await assert.rejects(send(`http://127.0.0.1:${port}`), {
    obstacle: 'proxy',
    message: /the proxy answers 407/u,
  });
});

test("a tunnel hides the token from the proxy, and the server's certificate is still checked", {
  skip: skipWithoutPrograms('openssl'),
}, async (t) => {
  await using dir = await tempDir('proxy');
  const authority = await createTestAuthority(dir.path, 'ca');
  const { certFile, keyFile } = await authority.issue('server', ['DNS:pillars.invalid', 'IP:127.0.0.1']);
  const tls = { cert: await readFile(certFile), key: await readFile(keyFile) };
  const ca = [await readFile(authority.certFile, 'utf8')];
  const answer: RequestListener = ({ headers }, response) =>
    response.writeHead(headers['proxy-authorization'] === undefined ? 200 : 400).end();
  const port = await listen(t, https.createServer(tls, answer));
  const tunnel = ({ headers }: http.IncomingMessage, socket: Socket) => {
    assert.deepEqual([headers.authorization, headers['proxy-authorization']], [undefined, CREDENTIALS]);
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    relay(socket, port);
  };
  const socks = createServer(async (socket) => {
    for (const reply of [
      [5, 2],
      [1, 0],
      [5, 0, 0, 1, 0, 0, 0, 0, 0, 0],
    ]) {
      await once(socket, 'data');
      socket.write(Buffer.from(reply));
    }
    relay(socket, port);
  });
  // The HTTPS proxy comes last, because it makes the whole process trust the CA.
  const proxies = { http: http.createServer(), socks5: socks, https: https.createServer(tls) };
  for (const [scheme, proxy] of Object.entries<Server>(proxies)) {
    const proxyPort = await listen(t, proxy.on('connect', tunnel));
    const proxyEnv = { HTTPS_PROXY: `${scheme}://user:p%40ss@127.0.0.1:${proxyPort}` };
    const send = (host: string, trusted = ca) =>
      createApiClient(`https://${host}:${port}`, 'token', { proxyEnv, ca: trusted }).send('GET', '/');
    await assert.rejects(send('pillars.invalid', []), { obstacle: 'certificate' }, scheme);
    for (const host of ['pillars.invalid', 'pillars.invalid', '127.0.0.1'])
      assert.equal((await send(host)).status, 200, scheme);
    await assert.rejects(send('other.invalid'), /ERR_TLS_CERT_ALTNAME_INVALID/u, scheme);
  }
});
