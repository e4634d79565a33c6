import assert from 'node:assert/strict';
import { test } from 'node:test';
import { auditFileConsumer } from '@colonnade/contracts';
import { prepareSink, publishMany, readIds } from '@colonnade/test-support/audit/sink';
import { soakTest } from '@colonnade/test-support/soak-test';
import { waitFor } from '@colonnade/test-support/wait-for';

type ConsumerInfo = { ack_floor: { stream_seq: number }; delivered: { consumer_seq: number } };

const MIB = 1024 * 1024;

/** A reader takes the first tenth of the messages and never answers, as if it had been killed. */
async function assertCatchesUp(count: number, recordBytes: number): Promise<void> {
  await using sink = await prepareSink({ maxAuditBytes: 128 * MIB, maxFileBytes: 512 * MIB });
  const ids = await publishMany(sink.publisher, 'crash', count, 'x'.repeat(recordBytes));
  const { stream, durable } = auditFileConsumer;
  const observer = await sink.bus.connectObserver();
  const readInfo = async () =>
    (
      await observer.request(`$JS.API.CONSUMER.INFO.${stream}.${durable}`, '', { timeout: 30_000 })
    ).json<ConsumerInfo>();
  const orphans = observer.subscribe('_INBOX.crashed', { max: count / 10 });
  observer.publish(`$JS.API.CONSUMER.MSG.NEXT.${stream}.${durable}`, JSON.stringify({ batch: count / 10 }), {
    reply: '_INBOX.crashed',
  });
  await Array.fromAsync(orphans);
  await sink.start();
  const isDrained = async () => (await readInfo()).ack_floor.stream_seq === count;
  await waitFor('every record', isDrained, { limitMs: 120_000 });
  assert.deepEqual(await readIds(sink.logPath), ids);
  const deliveries = (await readInfo()).delivered.consumer_seq;
  assert.ok(deliveries <= 2 * count, `${deliveries} deliveries for ${count} messages`);
}

test('after a crash, each record is written once, with at most twice as many deliveries as messages', () =>
  assertCatchesUp(1000, 30_000));

soakTest('the same holds for more messages than the consumer may have unacknowledged', () =>
  assertCatchesUp(8000, 100),
);
