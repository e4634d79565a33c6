import assert from 'node:assert/strict';
import { PassThrough, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { describe, it, type TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { fastify } from 'fastify';
import { enforceBodyTimeouts } from './connection.ts';
import { acceptStreams } from './streamed-route.ts';

/** Longer than any stall that a busy machine causes in this process, which is both the server and the client. */
const IDLE_TIMEOUT_MS = 2500;
const TYPE = 'application/x-ndjson';
const BYTES = 4 * 2 ** 20;

/** Posts to a route that waits for several idle timeouts before it counts the bytes in the body. */
async function post(t: TestContext, body: Readable): Promise<Response> {
  const app = fastify({ forceCloseConnections: true });
  t.after(() => app.close());
  enforceBodyTimeouts(app, IDLE_TIMEOUT_MS);
  acceptStreams(app, [TYPE]);
  app.post('/', { config: { accepts: [TYPE] } }, async (request) => {
    const readAhead = (request.body as Readable).pipe(new PassThrough());
    await delay(3 * IDLE_TIMEOUT_MS);
    return (await buffer(readAhead)).length;
  });
  const url = await app.listen({ host: '127.0.0.1', port: 0 });
  return await fetch(url, { method: 'POST', headers: { 'content-type': TYPE }, body, duplex: 'half' });
}

describe('a streamed body', () => {
  it('may wait for a slow handler', async (t) => {
    const response = await post(t, Readable.from([Buffer.alloc(BYTES)]));
    assert.deepEqual([response.status, await response.text()], [200, String(BYTES)]);
  });

  it('is refused when the client stops sending, even after waiting for the handler', async (t) => {
    const body = new PassThrough();
    body.write(Buffer.alloc(BYTES));
    assert.equal((await post(t, body)).status, 408);
  });
});
