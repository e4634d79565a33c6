import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, test } from 'node:test';
import { verifyLog } from '@colonnade/audit-log';
import { AUDIT_STREAM, auditSubject, encode, startCall, zAuditEvent } from '@colonnade/contracts';
import { buildAuditEvent, type PreparedSink, prepareSink, readIds } from '@colonnade/test-support/audit/sink';
import { waitFor } from '@colonnade/test-support/wait-for';

/** A publisher whose acknowledgement was lost resends the message with the same ID. */
describe('a record that is resent after a NATS restart', () => {
  let sink: PreparedSink;
  before(async () => {
    sink = await prepareSink();
  });
  after(() => sink[Symbol.asyncDispose]());

  const send = (id: string, msgId: string) =>
    sink.publisher.publishDurable(
      {
        subject: auditSubject('pillar-api'),
        msgId,
        payload: encode(zAuditEvent, buildAuditEvent(id)),
        allowDuplicate: true,
      },
      startCall(5000),
    );
  const sendUntilStored = (id: string, msgId: string) =>
    waitFor(`${id} to be stored`, () => send(id, msgId).catch(() => undefined), { limitMs: 20_000 });
  const restart = async () => {
    await sink.bus.nats.kill('SIGKILL');
    await sink.bus.nats.restart();
  };
  const countStreamMessages = async () => {
    const observer = await sink.bus.connectObserver();
    const info = await observer.request(`$JS.API.STREAM.INFO.${AUDIT_STREAM}`);
    await observer.close();
    return info.json<{ state: { messages: number } }>().state.messages;
  };

  test('is deduplicated by the stream while it still holds the original', async () => {
    const msgId = randomUUID();
    await send('held', msgId);
    await restart();
    const resendAck = await sendUntilStored('held', msgId);
    assert.equal(resendAck.duplicate, true);
    assert.equal(await countStreamMessages(), 1);
  });

  test('is deduplicated by the sink once the original has moved from the stream to the file', async () => {
    const { logPath } = sink;
    await using _running = await sink.start();
    const msgId = randomUUID();
    await send('taken', msgId);
    await waitFor('it in the file', async () => (await readIds(logPath)).includes('taken'));
    await waitFor('an empty stream', async () => (await countStreamMessages()) === 0);
    await restart();
    const resendAck = await sendUntilStored('taken', msgId);
    assert.equal(resendAck.duplicate, false, 'the stream knows its id still: this test shows nothing');
    await sendUntilStored('after', randomUUID());
    await waitFor('the next', async () => (await readIds(logPath)).includes('after'), { limitMs: 20_000 });
    assert.deepEqual(await readIds(logPath), ['held', 'taken', 'after']);
    assert.equal((await verifyLog(logPath, await sink.anchors())).fault, undefined);
  });
});
