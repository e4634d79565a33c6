import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { type Endpoint, kmsMac, mergerCompile, startCall } from '@colonnade/contracts';
import { startRealBus } from '@colonnade/test-support/real-bus';
import { headers } from '@nats-io/transport-node';

const HEX = 'ab'.repeat(32);
const nats = await startRealBus();
after(() => nats[Symbol.asyncDispose]());
const api = await nats.connectAs('pillar-api');
const runner = await nats.connectAs('hook-runner');

/** Answers the next request with this body, which no schema has checked. */
async function answerOnce({ server, subject }: Endpoint, body: object, errorCode?: string): Promise<void> {
  const connection = await nats.connectRaw(server);
  const replyHeaders = headers();
  if (errorCode !== undefined) replyHeaders.set('Nats-Service-Error', errorCode);
  connection.subscribe(subject, {
    max: 1,
    queue: server,
    callback: (_, message) => void message.respond(JSON.stringify(body), { headers: replyHeaders }),
  });
  await connection.flush();
}

const requestMac = () => api.request(kmsMac, { sha256_hex: HEX }, startCall(30_000));

test('unknown fields in a reply are dropped, but known ones are still checked', async () => {
  await answerOnce(kmsMac, { mac_hex: HEX, later: { count: 1 } });
  assert.deepEqual(await requestMac(), { mac_hex: HEX });
  await answerOnce(kmsMac, { mac_hex: 7 });
  await assert.rejects(requestMac(), { code: 'internal', message: /malformed response/u });
});

test('an error keeps its message, whatever its code and fields', async () => {
  await answerOnce(kmsMac, { code: 'conflict', message: 'taken', later: true }, 'conflict');
  await assert.rejects(requestMac(), { code: 'conflict', message: 'taken' });
  await answerOnce(kmsMac, { code: 'later_code', message: 'not today' }, 'later_code');
  await assert.rejects(requestMac(), { code: 'internal', message: 'not today' });
});

test("an unknown code fails only its own item, and a pillar's keys are not mistaken for unknown fields", async () => {
  const result = { pillar: { later: 'kept' }, secrets: [] };
  const items = [
    { ok: true, result: { ...result, later: 1 } },
    { ok: false, error: { code: 'later_code', message: 'not today', later: 1 } },
  ];
  await answerOnce(mergerCompile, { clock: 3, items, later: 1 });
  const minions = ['a', 'b'].map((id) => ({ master: 'm1', minion_id: id }));
  const reply = await runner.request(mergerCompile, { minions }, startCall(30_000));
  assert.deepEqual(structuredClone(reply), {
    clock: 3,
    items: [
      { ok: true, result },
      { ok: false, error: { code: 'internal', message: 'not today' } },
    ],
  });
});
