import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { decodeAuditMessage, encode, zAuditEvent } from '@colonnade/contracts';
import { fc } from '@colonnade/test-support/property';
import { type AuditBatch, createBatcher } from './batcher.ts';

function buildEncodedEvent(auditID: string): Uint8Array {
  return encode(zAuditEvent, {
    kind: 'Event',
    apiVersion: 'audit.k8s.io/v1',
    level: 'Metadata',
    stage: 'ResponseComplete',
    auditID,
    requestURI: '/',
    verb: 'get',
    user: {},
    requestReceivedTimestamp: 'r',
    stageTimestamp: 's',
  });
}

/** Returns a `send` function whose batches stay in flight until the test settles them. */
function createManualSender() {
  const sent: { batch: AuditBatch; done: PromiseWithResolvers<void> }[] = [];
  const send = (batch: AuditBatch) => {
    const done = Promise.withResolvers<void>();
    sent.push({ batch, done });
    return done.promise;
  };
  const getBatchIds = (index: number) =>
    decodeAuditMessage(sent[index]?.batch.payload ?? Buffer.of()).map((event) => event.auditID);
  return { sent, send, getBatchIds };
}

describe('the batcher', () => {
  test('sends the first record immediately, and batches those that arrive in the meantime', async () => {
    const { sent, send, getBatchIds } = createManualSender();
    const batcher = createBatcher({ send, maxInFlight: 1 });
    const additions = ['a', 'b', 'c', 'd'].map((id) => batcher.add(buildEncodedEvent(id)));
    assert.deepEqual([sent.length, getBatchIds(0)], [1, ['a']]);
    sent[0]?.done.resolve();
    await additions[0];
    assert.deepEqual([sent.length, getBatchIds(1)], [2, ['b', 'c', 'd']]);
    sent[1]?.done.resolve();
    await Promise.all(additions);
    assert.notEqual(sent[0]?.batch.msgId, sent[1]?.batch.msgId);
  });

  test('with lingerMs, holds records until there are enough or the time is up', async () => {
    const { sent, send, getBatchIds } = createManualSender();
    const batcher = createBatcher({ send, lingerMs: 60_000, flushCount: 3 });
    const fullBatch = ['a', 'b', 'c'].map((id) => batcher.add(buildEncodedEvent(id)));
    assert.deepEqual([sent.length, getBatchIds(0)], [1, ['a', 'b', 'c']]);
    sent[0]?.done.resolve();
    await Promise.all(fullBatch);
    const shortLingerBatcher = createBatcher({ send, lingerMs: 1, flushCount: 3 });
    const partialBatch = ['d', 'e'].map((id) => shortLingerBatcher.add(buildEncodedEvent(id)));
    assert.equal(sent.length, 1);
    while (sent.length < 2) await new Promise((resolve) => setTimeout(resolve, 1));
    assert.deepEqual(getBatchIds(1), ['d', 'e']);
    sent[1]?.done.resolve();
    await Promise.all(partialBatch);
  });

  test('rejects only the records of the batch that failed', async () => {
    const { sent, send } = createManualSender();
    const batcher = createBatcher({ send, maxInFlight: 1 });
    const results = Promise.allSettled(['a', 'b', 'c'].map((id) => batcher.add(buildEncodedEvent(id))));
    sent[0]?.done.resolve();
    while (sent.length < 2) await Promise.resolve();
    sent[1]?.done.reject(new Error('not stored'));
    assert.deepEqual(
      (await results).map(({ status }) => status),
      ['fulfilled', 'rejected', 'rejected'],
    );
  });

  test('puts each record in exactly one batch, in order and within the limits', async () => {
    const bounds = fc.record({
      count: fc.integer({ min: 1, max: 60 }),
      maxRecords: fc.integer({ min: 1, max: 9 }),
      maxBytes: fc.integer({ min: 300, max: 3000 }),
      maxInFlight: fc.integer({ min: 1, max: 3 }),
    });
    await fc.assert(
      fc.property(bounds, async ({ count, ...options }) => {
        const batches: AuditBatch[] = [];
        const send = async (batch: AuditBatch) => void batches.push(batch);
        const batcher = createBatcher({ send, ...options });
        const ids = Array.from({ length: count }, (_, i) => String(i));
        await Promise.all(ids.map((id) => batcher.add(buildEncodedEvent(id))));
        const lists = batches.map(({ payload }) => decodeAuditMessage(payload));
        assert.deepEqual(
          lists.flat().map(({ auditID }) => auditID),
          ids,
        );
        for (const [i, { payload, count: reportedCount }] of batches.entries()) {
          assert.equal(lists[i]?.length, reportedCount);
          assert.ok(
            reportedCount <= options.maxRecords &&
              (reportedCount === 1 || payload.length <= options.maxBytes),
          );
        }
      }),
    );
  });
});
