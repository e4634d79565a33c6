import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { DurableMessage } from '@colonnade/bus';
import { ColonnadeError, decode, decodeAuditMessage, zAuditEvent } from '@colonnade/contracts';
import type { PolicyEvaluator } from '../policy/evaluate.ts';
import type { AuditDecision } from '../policy/types.ts';
import { createAuditor } from './auditor.ts';
import { formatMicroTime } from './build-event.ts';

const createFixedPolicy = (decision: Partial<AuditDecision>): PolicyEvaluator => ({
  evaluate: () => ({ level: 'Metadata', omitStages: [], omitManagedFields: false, ...decision }),
});

function createTestAuditor(fail = false, policy = createFixedPolicy({})) {
  const sent: DurableMessage[] = [];
  const publishDurable = async (message: DurableMessage) => {
    if (fail) throw new ColonnadeError('bus_unavailable', 'not stored');
    sent.push(message);
    return { seq: sent.length, duplicate: false };
  };
  return { sent, auditor: createAuditor({ bus: { publishDurable }, service: 'pillar-api', policy }) };
}

const request = {
  verb: 'reveal',
  requestURI: '/pillars/1/reveal',
  user: { username: 'alice', groups: ['secret-reader'] },
};

describe('an audit record', () => {
  test("is an audit.k8s.io/v1 Event published on its service's subject", async () => {
    const { sent, auditor } = createTestAuditor();
    const span = auditor.begin({
      ...request,
      objectRef: { resource: 'pillars', name: '1', subresource: 'reveal' },
    });
    await span.received();
    await span.complete({ code: 403, reason: 'forbidden' });
    const [first, second] = sent.map((message) => decode(zAuditEvent, message.payload));
    assert.equal(sent[0]?.subject, 'colonnade.audit.v1.pillar-api');
    assert.deepEqual([first?.stage, second?.stage], ['RequestReceived', 'ResponseComplete']);
    assert.deepEqual(second?.responseStatus, { code: 403, status: 'Failure', reason: 'forbidden' });
    assert.equal(first?.auditID, second?.auditID);
    assert.notEqual(sent[0]?.msgId, sent[1]?.msgId);
  });

  test('keeps the same message ID when it is retried until stored', async () => {
    const ids: { msgId: string; allowDuplicate: boolean | undefined }[] = [];
    const publishDurable = async ({ msgId, allowDuplicate }: DurableMessage) => {
      ids.push({ msgId, allowDuplicate });
      if (ids.length < 3) throw new ColonnadeError('bus_unavailable', 'the acknowledgement is lost');
      return { seq: 1, duplicate: true };
    };
    const auditor = createAuditor({ bus: { publishDurable }, service: 'crypto-kms' });
    await auditor.begin(request).completeUntilStored({ code: 200 });
    assert.equal(new Set(ids.map(({ msgId }) => msgId)).size, 1);
    assert.deepEqual(
      ids.map(({ allowDuplicate }) => allowDuplicate),
      [false, true, true],
    );
  });

  test('never takes its message id from the client', async () => {
    const { sent, auditor } = createTestAuditor();
    for (let i = 0; i < 3; i++)
      await auditor.begin({ ...request, auditID: 'repeated' }).complete({ code: 200 });
    assert.equal(new Set(sent.map((message) => message.msgId)).size, 3);
    assert.ok(sent.every((message) => !message.msgId.includes('repeated')));
    assert.ok(sent.every((message) => decode(zAuditEvent, message.payload).auditID === 'repeated'));
  });

  test('limits the size of client input and keeps it encodable', async () => {
    const { sent, auditor } = createTestAuditor();
    await auditor
      .begin({ ...request, userAgent: `${'x'.repeat(10_000_000)}\ud800`, requestURI: '/\udfff\u2028\n' })
      .complete({ code: 200 });
    assert.ok((sent[0]?.payload.length ?? 0) < 8192);
    decode(zAuditEvent, sent[0]?.payload ?? '');
  });

  test('throws to the caller if it cannot be stored', async () => {
    const { auditor } = createTestAuditor(true);
    await assert.rejects(auditor.begin(request).complete({ code: 200 }), { code: 'bus_unavailable' });
  });
});

describe('the records of concurrent requests', () => {
  const decodeStages = ({ payload }: DurableMessage) => decodeAuditMessage(payload).map(({ stage }) => stage);

  test('share one message for RequestReceived and another for ResponseComplete', async () => {
    const { sent, auditor } = createTestAuditor();
    const stages = [1, 2].flatMap(() => [
      auditor.begin(request).received(),
      auditor.begin(request).complete({ code: 200 }),
    ]);
    await Promise.all(stages);
    assert.deepEqual(sent.map(decodeStages), [
      ['RequestReceived', 'RequestReceived'],
      ['ResponseComplete', 'ResponseComplete'],
    ]);
  });

  test('are stored even if the stream has no room for a large record among them', async () => {
    const publishDurable = async ({ payload }: DurableMessage) => {
      if (payload.length > 100_000) throw new ColonnadeError('bus_unavailable', 'full');
      return { seq: 1, duplicate: false };
    };
    const auditor = createAuditor({
      bus: { publishDurable },
      service: 'pillar-api',
      policy: { evaluate: () => ({ level: 'Request', omitStages: [], omitManagedFields: false }) },
    });
    const completions = ['small', 'x'.repeat(200_000), 'small'].map((requestObject) =>
      auditor
        .begin({ ...request, objectRef: { resource: 'pillars' } })
        .complete({ code: 200, requestObject }),
    );
    const settled = (await Promise.allSettled(completions)).map(({ status }) => status);
    assert.deepEqual(settled, ['fulfilled', 'rejected', 'fulfilled']);
  });

  test('do not wait for an unacknowledged message to time out', async () => {
    const acks = [new Promise<never>(() => {}), { seq: 1, duplicate: false }];
    const publishDurable = async () => await (acks.shift() ?? assert.fail());
    const auditor = createAuditor({ bus: { publishDurable }, service: 'pillar-api' });
    void auditor.begin(request).received();
    await nextTurn();
    await auditor.begin(request).received();
  });

  test('all fail when their message fails, and expose that message for the retry', async () => {
    const { auditor } = createTestAuditor(true);
    const spans = [1, 2].map(() => auditor.begin(request));
    await Promise.all(spans.map((span) => assert.rejects(span.complete({ code: 200 }))));
    const [first, second] = spans.map((span) => span.getAttemptedBatch('ResponseComplete'));
    assert.equal(first?.count, 2);
    assert.equal(first, second);
  });
});

describe('the policy', () => {
  test('decides the level and stages of a request without a floor', async () => {
    const { sent, auditor } = createTestAuditor(
      false,
      createFixedPolicy({ level: 'Request', omitStages: ['RequestReceived'] }),
    );
    const span = auditor.begin({ ...request, floor: false });
    await span.received();
    await span.complete({ code: 200 });
    assert.deepEqual(
      sent
        .flatMap((message) => decodeAuditMessage(message.payload))
        .map(({ stage, level }) => [stage, level]),
      [['ResponseComplete', 'Request']],
    );
  });

  test('can raise the level above the floor, but not lower it', async () => {
    const low = createTestAuditor(
      false,
      createFixedPolicy({ level: 'None', omitStages: ['RequestReceived', 'ResponseComplete'] }),
    );
    const span = low.auditor.begin(request);
    await span.received();
    await span.complete({ code: 200 });
    await span.completeBatched({ code: 200 });
    assert.equal(low.sent.length, 3);
    const high = createTestAuditor(false, createFixedPolicy({ level: 'Request' }));
    assert.equal(high.auditor.begin(request).level, 'Request');
  });
});

describe('batched records', () => {
  test('are stored before their callers continue, many to a message', async () => {
    const { sent, auditor } = createTestAuditor();
    await Promise.all(
      Array.from({ length: 300 }, () => auditor.begin(request).completeBatched({ code: 200 })),
    );
    assert.equal(sent.flatMap((message) => decodeAuditMessage(message.payload)).length, 300);
    assert.ok(sent.length < 10, `${sent.length} messages`);
    assert.equal(new Set(sent.map((message) => message.msgId)).size, sent.length);
  });

  test('throw to every caller in the batch if they cannot be stored', async () => {
    const { auditor } = createTestAuditor(true);
    const results = await Promise.allSettled(
      [1, 2, 3].map(() => auditor.begin(request).completeBatched({ code: 200 })),
    );
    assert.ok(results.every(({ status }) => status === 'rejected'));
  });

  test('are omitted if the policy says so', async () => {
    const { sent, auditor } = createTestAuditor(false, createFixedPolicy({ level: 'None' }));
    await auditor.begin({ ...request, floor: false }).completeBatched({ code: 200 });
    assert.equal(sent.length, 0);
  });
});

test('timestamps have microsecond precision', () => {
  assert.equal(formatMicroTime(1_700_000_000_123.456), '2023-11-14T22:13:20.123456Z');
  assert.match(formatMicroTime(), /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z$/u);
});
