import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterEach, beforeEach, describe, test } from 'node:test';
import { auditWebhookConsumer } from '@colonnade/contracts';
import {
  buildAuditEvent,
  type PreparedSink,
  prepareSink,
  publish,
  publishList,
  publishMany,
  readIds,
  readLines,
} from '@colonnade/test-support/audit/sink';
import {
  startFakeWebhook,
  type WebhookBehavior,
  writeKubeconfig,
} from '@colonnade/test-support/fake-webhook';
import { disableRedelivery } from '@colonnade/test-support/real-bus';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain, type Value } from '@colonnade/value';

/** Short delays, so that tests don't have to wait for the production defaults. */
const FAST_WEBHOOK_ENV = {
  AUDIT_WEBHOOK_INITIAL_BACKOFF_MS: '20',
  AUDIT_WEBHOOK_BATCH_MAX_WAIT_MS: '100',
  AUDIT_WEBHOOK_BATCH_THROTTLE_QPS: '1000',
  AUDIT_WEBHOOK_BATCH_MAX_SIZE: '50',
};

describe('the webhook', () => {
  let sink: PreparedSink;
  // A test may end before the sink has acknowledged its last list. On a shared stream, the next test would get that list.
  beforeEach(async () => {
    sink = await prepareSink({ auditWebhook: true });
  });
  afterEach(() => sink[Symbol.asyncDispose]());

  const startSink = async (webhook: { url: string }, overrides: Record<string, string> = {}) => {
    const config = await writeKubeconfig(sink.dir, { server: webhook.url }, { token: 's3cret' });
    return sink.start({ ...FAST_WEBHOOK_ENV, AUDIT_WEBHOOK_CONFIG_FILE: config, ...overrides });
  };

  test('gets every record in stream order, in lists of the configured size', async () => {
    await using webhook = await startFakeWebhook((_ids, _response, request) => {
      assert.equal(request.headers.authorization, 'Bearer s3cret');
    });
    const expectedIds = await publishMany(sink.publisher, 'order', 220);
    await using _running = await startSink(webhook);
    await waitFor('all', () => webhook.ids().length >= expectedIds.length);
    assert.deepEqual(new Set(webhook.ids()), new Set(expectedIds));
    assert.equal(webhook.ids().length, expectedIds.length);
    assert.ok(webhook.batches.every((list) => list.length <= 50));
    await waitFor('the file too', async () => (await readIds(sink.logPath)).length >= expectedIds.length);
    assert.deepEqual(webhook.ids(), (await readIds(sink.logPath)).slice(-expectedIds.length));
  });

  const failures: Record<string, (attempt: number) => WebhookBehavior> = {
    'that answers 500': () => (_ids, response) => void response.writeHead(500).end(),
    'that answers 429': () => (_ids, response) => void response.writeHead(429, { 'retry-after': '0' }).end(),
    'that answers 404': () => (_ids, response) => void response.writeHead(404).end(),
    'that redirects': () => (_ids, response) => void response.writeHead(302, { location: '/' }).end(),
    'that sends half an answer': () => (_ids, response) => {
      response.writeHead(200, { 'content-length': '100' }).write('{"half"');
      setImmediate(() => response.destroy());
    },
    'that is slow': () => async (_ids, response) => {
      await new Promise((resolve) => setTimeout(resolve, 200));
      response.writeHead(503).end();
    },
    'that hangs up': () => (_ids, response) => void response.destroy(),
  };
  for (const [name, createBehavior] of Object.entries(failures)) {
    test(`${name} gets every record once it recovers`, async () => {
      let failuresLeft = 4;
      await using webhook = await startFakeWebhook((ids, response, request) => {
        failuresLeft -= 1;
        if (failuresLeft >= 0) return createBehavior(failuresLeft)(ids, response, request);
      });
      await using _running = await startSink(webhook);
      const expectedIds = await publishMany(sink.publisher, name, 120);
      await waitFor('all', () => new Set(webhook.ids()).size >= expectedIds.length);
      assert.deepEqual(new Set(webhook.ids()), new Set(expectedIds));
      assert.ok(failuresLeft < 0);
    });
  }

  test('that rejects an old token with 400 gets every record once the file has the new one', async () => {
    await using webhook = await startFakeWebhook((_ids, response, request) => {
      if (request.headers.authorization !== 'Bearer renewed') response.writeHead(400).end();
    });
    const config = await writeKubeconfig(sink.dir, { server: webhook.url }, { token: 'expired' });
    const expectedIds = await publishMany(sink.publisher, 'renewal', 20);
    await using _running = await startSink(webhook, { AUDIT_WEBHOOK_CONFIG_FILE: config });
    await waitFor('many rejections', () => webhook.batches.length >= 15);
    await writeFile(config, (await readFile(config, 'utf8')).replace('expired', 'renewed'));
    await waitFor('all', () => new Set(webhook.ids()).size >= expectedIds.length);
    assert.deepEqual(new Set(webhook.ids()), new Set(expectedIds));
    assert.deepEqual(await sink.deadLetters(), []);
  });

  test('that repeats its credentials in an error has the error logged once, without them', async () => {
    await using webhook = await startFakeWebhook((_ids, response, request) => {
      response.writeHead(401).end(`unknown token: ${request.headers.authorization}`);
    });
    await using _running = await startSink(webhook);
    await publishMany(sink.publisher, 'refused', 1);
    await waitFor('several attempts', () => webhook.batches.length >= 3);
    assert.equal(sink.logLines.filter((line) => line.includes('unknown token: Bearer [hidden]')).length, 1);
    assert.doesNotMatch(sink.logLines.join(), /s3cret/u);
  });

  test('that returns a huge response body still counts as having received the records', async () => {
    await using webhook = await startFakeWebhook((_ids, response) => {
      response.writeHead(200).end(Buffer.alloc(8 * 1024 * 1024, ' '));
    });
    await using _running = await startSink(webhook);
    const expectedIds = await publishMany(sink.publisher, 'echo', 60);
    await waitFor('all', () => webhook.batches.flat().length >= expectedIds.length);
    await publishMany(sink.publisher, 'after-echo', 1);
    await waitFor('the next', () => webhook.batches.flat().includes('after-echo-0'));
    assert.equal(webhook.batches.flat().length, expectedIds.length + 1, 'nothing came twice');
  });

  test('that hangs does not delay the shutdown of the sink', async () => {
    await disableRedelivery(sink.bus, auditWebhookConsumer);
    let requestCount = 0;
    await using webhook = await startFakeWebhook(() => {
      requestCount += 1;
      return new Promise(() => {});
    });
    const running = await startSink(webhook);
    await publishMany(sink.publisher, 'held', 10);
    await waitFor('a request', () => requestCount > 0);
    await running[Symbol.asyncDispose]();
    // The sink released its messages, so the next sink gets them.
    await using healthyWebhook = await startFakeWebhook();
    await using _next = await startSink(healthyWebhook);
    await waitFor('all', () => healthyWebhook.ids().filter((id) => id.startsWith('held-')).length === 10);
  });

  test('that is down does not block the file, and gets every record when it is back', async () => {
    await using webhook = await startFakeWebhook();
    await webhook.stop();
    await using running = await startSink(webhook);
    const expectedIds = await publishMany(sink.publisher, 'down', 300);
    await waitFor(
      'the file',
      async () => (await readIds(sink.logPath)).filter((id) => id.startsWith('down')).length >= 300,
    );
    assert.equal((await fetch(`${running.url}/readyz`)).status, 200);
    await webhook.start();
    await waitFor('all', () => new Set(webhook.ids()).size >= expectedIds.length);
    assert.deepEqual(new Set(webhook.ids()), new Set(expectedIds));
  });

  test('that rejects some records gets the others, and the rejected ones become dead letters with a reason', async () => {
    const bad = new Set(['some-7', 'some-42', 'some-99']);
    await using webhook = await startFakeWebhook((ids, response) => {
      if (ids.some((id) => bad.has(id))) response.writeHead(400).end();
    });
    await using _running = await startSink(webhook);
    const expectedIds = await publishMany(sink.publisher, 'some', 100);
    await waitFor('the others', () => webhook.ids().length >= expectedIds.length - bad.size);
    assert.deepEqual(new Set(webhook.ids()), new Set(expectedIds.filter((id) => !bad.has(id))));
    const letters = await waitFor('the letters', async () => {
      const deadLetters = await sink.deadLetters();
      return deadLetters.filter((letter) => letter.reason === 'refused_by_webhook').length >= 3
        ? deadLetters
        : undefined;
    });
    assert.deepEqual(
      new Set(
        letters.map((letter) => JSON.parse(Buffer.from(letter.payload_b64, 'base64').toString()).auditID),
      ),
      bad,
    );
    assert.ok(letters.every((letter) => letter.detail === 'HTTP 400'));
  });

  test('splits a batched message into lists of the configured size, and a rejected record affects no others', async () => {
    await using webhook = await startFakeWebhook((ids, response) => {
      if (ids.includes('many-77')) response.writeHead(422).end();
    });
    await using _running = await startSink(webhook);
    const ids = Array.from({ length: 120 }, (_, i) => `many-${i}`);
    await publishList(
      sink.publisher,
      ids.map((id) => buildAuditEvent(id)),
    );
    const others = ids.filter((id) => id !== 'many-77');
    await waitFor('the others', () => webhook.ids().length >= others.length);
    assert.deepEqual(webhook.ids(), others);
    assert.ok(webhook.batches.every((list) => list.length <= 50));
    const [letter] = await waitFor('the letter', async () => {
      const letters = await sink.deadLetters();
      return letters.length > 0 ? letters : undefined;
    });
    assert.equal(JSON.parse(Buffer.from(letter?.payload_b64 ?? '', 'base64').toString()).auditID, 'many-77');
  });

  test('each backend gets the records and level that its policy allows, but never less than the floor', async () => {
    await using webhook = await startFakeWebhook();
    const writePolicyFile = async (name: string, rules: string) => {
      const file = path.join(sink.dir, name);
      await writeFile(file, `{"apiVersion":"audit.k8s.io/v1","kind":"Policy","rules":${rules}}`);
      return file;
    };
    await using _running = await startSink(webhook, {
      AUDIT_LOG_POLICY_FILE: await writePolicyFile(
        'file-policy.json',
        '[{"level":"None","verbs":["watch"]},{"level":"RequestResponse"}]',
      ),
      AUDIT_WEBHOOK_POLICY_FILE: await writePolicyFile(
        'webhook-policy.json',
        '[{"level":"None","verbs":["get"]},{"level":"Metadata","verbs":["create"]},{"level":"RequestResponse"}]',
      ),
    });
    const body = { requestObject: { kept: 'in the file' }, level: 'Request' } as const;
    await publish(sink.publisher, buildAuditEvent('policy-1', { verb: 'watch', ...body }));
    await publish(sink.publisher, buildAuditEvent('policy-2', { verb: 'get' }));
    await publish(sink.publisher, buildAuditEvent('policy-3', { verb: 'create', ...body }));
    await publish(
      sink.publisher,
      buildAuditEvent('policy-4', { verb: 'get', annotations: { 'colonnade/floor': 'true' }, ...body }),
    );
    await waitFor('both', async () => {
      return webhook.ids().includes('policy-4') && (await readIds(sink.logPath)).includes('policy-4');
    });
    assert.deepEqual(webhook.ids(), ['policy-1', 'policy-3', 'policy-4']);
    const bodies = (webhook.accepted as { level: string; requestObject?: object }[]).map((event) => [
      event.level,
      event.requestObject && toPlain(event.requestObject as Value),
    ]);
    const requestBody = { kept: 'in the file' };
    assert.deepEqual(bodies, [
      ['Request', requestBody],
      ['Metadata', undefined],
      ['Metadata', undefined],
    ]);
    const lines = (await readLines(sink.logPath)).filter((line) => line.includes('"policy-'));
    const ids = lines.map((line) => JSON.parse(line).auditID);
    assert.deepEqual(ids, ['policy-2', 'policy-3', 'policy-4']);
    assert.ok(lines[1]?.includes('in the file'));
  });

  test('an invalid policy prevents the sink from starting, and the error says where it is wrong', async () => {
    const file = path.join(sink.dir, 'bad-policy.json');
    await writeFile(file, '{"apiVersion":"audit.k8s.io/v1","kind":"Policy","rules":[{"level":"Most"}]}');
    await assert.rejects(sink.start({ AUDIT_WEBHOOK_POLICY_FILE: file, AUDIT_LOG_POLICY_FILE: file }), {
      code: 'misconfigured',
      message: /rules\[0\]\.level/u,
    });
  });

  test('an event over the size limit is truncated as in Kubernetes', async () => {
    await using webhook = await startFakeWebhook();
    await using _running = await startSink(webhook, {
      AUDIT_WEBHOOK_TRUNCATE_ENABLED: 'true',
      AUDIT_WEBHOOK_TRUNCATE_MAX_EVENT_SIZE: '4096',
    });
    const big = 'x'.repeat(5000);
    await publish(
      sink.publisher,
      buildAuditEvent('fits', { level: 'Request', requestObject: { a: 1n, b: 1 } }),
    );
    await publish(sink.publisher, buildAuditEvent('cut', { level: 'Request', requestObject: { big } }));
    await publish(sink.publisher, buildAuditEvent('never', { userAgent: big }));
    await publish(sink.publisher, buildAuditEvent('level', { requestObject: { big } }));
    await publish(sink.publisher, buildAuditEvent('last'));
    await waitFor('the last', () => webhook.ids().includes('last'));
    assert.deepEqual(webhook.ids(), ['fits', 'cut', 'last']);
    const [intact, truncated] = webhook.accepted as {
      requestObject?: unknown;
      annotations?: Record<string, string>;
    }[];
    assert.deepEqual({ ...(intact?.requestObject as object) }, { a: 1n, b: 1 });
    assert.equal(truncated?.requestObject, undefined);
    assert.deepEqual({ ...truncated?.annotations }, { 'audit.k8s.io/truncated': 'true' });
    // Dead letters are stored after the webhook has responded.
    const letters = await waitFor('the letters', async () => {
      const oversized = (await sink.deadLetters()).filter((letter) => letter.reason === 'too_large');
      return oversized.length >= 2 ? oversized : undefined;
    });
    assert.equal(letters.length, 2);
  });
});
