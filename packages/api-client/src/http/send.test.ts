import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http';
import { constants } from 'node:http2';
import { type AddressInfo, createServer as createTcpServer, Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { brotliCompressSync, deflateSync, gzipSync, zstdCompressSync } from 'node:zlib';
import { findFreePort } from '@colonnade/test-support/free-port';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { startTrustedHttp2Server } from '@colonnade/test-support/trusted-http2';
import { createApiClient } from '../api-client.ts';
import { CutOffResponse } from './errors.ts';
import { sendHttpRequest } from './send.ts';

async function serve(t: TestContext, handle: RequestListener = () => {}) {
  const server = createServer(handle);
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const nextRequest = () => once(server, 'request') as Promise<[IncomingMessage, ServerResponse]>;
  return { nextRequest, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

const echo: RequestListener = async (request, response) =>
  response.end(`${request.method} ${request.headers.authorization} ${await text(request)}`);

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
  const response = await createApiClient(url, 'token').stream('GET', '/export');
  cut.resolve();
  await assert.rejects(response.text(), CutOffResponse);
});

test('a redirect keeps the token only within the origin', async (t) => {
  const other = await serve(t, echo);
  const { url } = await serve(t, (request, response) => {
    const [, status, target] = String(request.url).split('/');
    const location = { same: '/', other: other.url, loop: request.url, file: 'file:///' }[String(target)];
    if (location === undefined) echo(request, response);
    else response.writeHead(Number(status), { location }).end();
  });
  const api = createApiClient(url, 'token\n');
  const send = async (method: string, path: string) =>
    new TextDecoder().decode((await api.send(method, path, 'é')).bytes);
  assert.equal(await send('DELETE', '/307/same'), 'DELETE Bearer token "é"');
  assert.equal(await send('PUT', '/301/other'), 'PUT undefined "é"');
  assert.equal(await send('POST', '/302/same'), 'GET Bearer token ');
  assert.equal(await send('PUT', '/303/other'), 'GET undefined ');
  for (const path of ['/307/loop', '/307/file'])
    await assert.rejects(send('PUT', path), { code: 'unavailable' });
  const body = new Blob(['{}']).stream();
  await assert.rejects(api.stream('POST', '/307/same', { body }), { code: 'unavailable' });
});

test('a write that may have arrived is never repeated, here or at another address', async (t) => {
  const location = `http://127.0.0.1:${await findFreePort()}`;
  const paths: unknown[] = [];
  const handle: RequestListener = (request, response) => {
    paths.push(request.url);
    if (request.url === '/drop') request.socket.destroy();
    else response.writeHead(request.url === '/moved' ? 303 : 200, { location }).end();
  };
  const [first, second] = await Promise.all([serve(t, handle), serve(t, handle)]);
  const api = createApiClient(location, 'token', { fallbackUrls: [first.url, second.url] });
  await api.send('POST', '/kept-alive');
  await assert.rejects(api.send('POST', '/drop'), /does not answer at .* \(ECONNRESET\)/u);
  await assert.rejects(api.send('POST', '/moved'), /\(ECONNREFUSED\)/u);
  assert.deepEqual(paths, ['/kept-alive', '/drop', '/moved']);
});

test('a write to a server that falls silent is not repeated at another address', async (t) => {
  const [silent, other] = await Promise.all([serve(t), serve(t, echo)]);
  const { mock } = t.mock.method(Socket.prototype, 'setTimeout');
  const pending = createApiClient(silent.url, 'token', { fallbackUrls: [other.url] }).send('POST', '/');
  await silent.nextRequest();
  const socket = mock.calls.find((call) => call.arguments[0] === 300_000)?.this as Socket;
  socket.emit('timeout');
  await assert.rejects(pending, /\(ETIMEDOUT\)/u);
});

test('clients share a connection', async (t) => {
  const { url } = await serve(t, (request, response) => response.end(String(request.socket.remotePort)));
  const readPort = async () => (await createApiClient(url, 'token').send('GET', '/')).bytes;
  assert.deepEqual(await readPort(), await readPort());
});

test('an address that never completes its handshake is given up for the next', async (t) => {
  const { url } = await serve(t, echo);
  const silent = createTcpServer((socket) => t.after(() => socket.destroy()));
  t.after(() => silent.close());
  await once(silent.listen(0, '127.0.0.1'), 'listening');
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const silentUrl = `https://127.0.0.1:${(silent.address() as AddressInfo).port}`;
  const response = createApiClient(silentUrl, 'token', { fallbackUrls: [url] }).send('POST', '/');
  await once(silent, 'connection');
  t.mock.timers.tick(10_000);
  assert.equal((await response).status, 200);
});

test('decompresses a response', async (t) => {
  const encoders = { gzip: gzipSync, deflate: deflateSync, br: brotliCompressSync, zstd: zstdCompressSync };
  const { url, nextRequest } = await serve(t);
  for (const [encoding, encode] of Object.entries(encoders)) {
    const pending = sendHttpRequest(url);
    const [, response] = await nextRequest();
    response.setHeader('content-encoding', encoding).end(encode('plain'));
    assert.equal(await (await pending).text(), 'plain');
  }
});

test('a timeout or an abort also ends the reading of a response', async (t) => {
  const { url } = await serve(t, (_request, response) => response.write('{'));
  await assert.rejects(
    createApiClient(url, 'token', { timeoutMs: 50 }).send('GET', '/'),
    /\(TimeoutError\)/u,
  );
  const controller = new AbortController();
  const api = createApiClient(url, 'token', { signal: controller.signal });
  const response = await api.stream('GET', '/');
  controller.abort();
  await assert.rejects(response.text(), { code: 'AbortError' });
  await assert.rejects(api.send('GET', '/'), /\(AbortError\)/u);
});

test('an upload waits an hour for its response, and only a silent server times a download out', async (t) => {
  const { url, nextRequest } = await serve(t);
  const { mock } = t.mock.method(Socket.prototype, 'setTimeout');
  const pending = sendHttpRequest(url, { method: 'POST', body: new Blob(['{}']).stream() });
  const [, response] = await nextRequest();
  const socket = mock.calls.find((call) => call.arguments[0] === 3_600_000)?.this as Socket;
  response.write('unread');
  const chunks = (await pending).body[Symbol.asyncIterator]();
  socket.emit('timeout');
  assert.equal(String((await chunks.next()).value), 'unread');
  socket.emit('timeout');
  await assert.rejects(chunks.next(), { code: 'ETIMEDOUT' });
});

test('an upload whose source fails never looks complete', async (t) => {
  const { url, nextRequest } = await serve(t);
  const arrived = nextRequest();
  async function* readHalf() {
    yield Buffer.from('half');
    await arrived;
    throw new Error('unreadable');
  }
  const failed = assert.rejects(sendHttpRequest(url, { method: 'POST', body: readHalf() }), /unreadable/u);
  await assert.rejects(text((await arrived)[0]), { code: 'ECONNRESET' });
  await failed;
});

test('a refusal ends an upload, and is reported', async (t) => {
  const { url } = await serve(t, (_request, response) => response.writeHead(413).end());
  const closed = Promise.withResolvers<void>();
  async function* readForever() {
    using _closing = { [Symbol.dispose]: closed.resolve };
    for (;;) yield Buffer.alloc(65_536);
  }
  await assert.rejects(createApiClient(url, 'token').stream('POST', '/', { body: readForever() }), {
    status: 413,
  });
  await closed.promise;
});
