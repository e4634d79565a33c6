import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { startFakeWebhook, writeKubeconfig } from '@colonnade/test-support/fake-webhook';
import { startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, parseValue, toPlain, type Value } from '@colonnade/value';

const FAST_WEBHOOK = { AUDIT_WEBHOOK_BATCH_MAX_WAIT_MS: '100' };

type Line = {
  auditID: string;
  stage: string;
  verb: string;
  objectRef?: { resource?: string };
  user: { username: string };
};

describe('the audit log of a full installation', () => {
  let stack: TestStack;
  before(async () => {
    stack = await startTestStack();
  });
  after(() => stack[Symbol.asyncDispose]());

  const readLogLines = async () =>
    (await readFile(stack.stack.auditLog, 'utf8'))
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as Line);

  test('records both stages of a write, even one made while the sink was down', async () => {
    const { api } = stack;
    await api.call('POST', '/collections', fromPlain({ id: 'web', name: 'web' }));
    await stack.stack.sink.kill('SIGKILL');
    await api.call('POST', '/collections', fromPlain({ id: 'db', name: 'db' }));
    await stack.stack.sink.restart();
    const writes = await waitFor('both writes', async () => {
      const records = (await readLogLines()).filter(
        (line) => line.verb === 'create' && line.objectRef?.resource === 'collections',
      );
      return records.length >= 4 ? records : undefined;
    });
    const byId = Map.groupBy(writes, ({ auditID }) => auditID);
    assert.equal(byId.size, 2);
    for (const stages of byId.values())
      assert.deepEqual(stages.map((record) => record.stage).sort(), ['RequestReceived', 'ResponseComplete']);
    assert.ok(writes.every(({ user }) => user.username === 'bootstrap-admin'));
  });
});

describe('the example in docs/security/audit.md', () => {
  let stack: TestStack;
  let webhook: Awaited<ReturnType<typeof startFakeWebhook>>;
  const resources = new AsyncDisposableStack();
  before(async () => {
    const dir = resources.use(await tempDir('audit-example'));
    const [policy] = await readYamlBlocks('docs/security/audit.md');
    const auditPolicyFile = path.join(dir.path, 'policy.yaml');
    await writeFile(auditPolicyFile, policy ?? '');
    webhook = resources.use(await startFakeWebhook());
    const auditWebhookFile = await writeKubeconfig(dir.path, { server: webhook.url });
    stack = resources.use(await startTestStack({ auditPolicyFile, auditWebhookFile, env: FAST_WEBHOOK }));
  });
  after(() => resources.disposeAsync());

  test('produces the documented records in the log and at the webhook', async () => {
    const { api } = stack;
    const create = (name: string, fields: object) =>
      api.call('POST', '/pillars', fromPlain({ tgt_type: 'root', name, ...fields }));
    await create('motd_today', { value: 'good morning' });
    const response = await create('db_password', { value: 's3cret', is_secret: true });
    const { pid } = toPlain(response.value ?? null) as { pid: string };
    await api.call('POST', `/pillars/${pid}/reveal`);
    await api.call('GET', '/collections');

    const selectUserRecords = (events: readonly Value[]) =>
      events
        .map((event) => toPlain(event) as unknown as AuditRecord)
        .filter(({ user, userAgent }) => user.username === 'bootstrap-admin' && userAgent !== 'pillar-api')
        .map(({ verb, stage, objectRef = {}, ...bodies }) => ({
          what: [verb, objectRef.subresource, objectRef.name, stage].filter(Boolean).join(' '),
          request: (bodies.requestObject as { value?: unknown } | undefined)?.value,
          response: (bodies.responseObject as { value?: unknown } | undefined)?.value,
        }));
    // All three requests have a minimum audit level, so they are recorded even at the stage that the policy omits.
    const buildReceivedRecord = (what: string) => ({ what, request: undefined, response: undefined });
    const expected = [
      buildReceivedRecord('create motd_today RequestReceived'),
      { what: 'create motd_today ResponseComplete', request: 'good morning', response: 'good morning' },
      buildReceivedRecord('create db_password RequestReceived'),
      { what: 'create db_password ResponseComplete', request: '*******', response: '*******' },
      buildReceivedRecord('create reveal db_password RequestReceived'),
      { what: 'create reveal db_password ResponseComplete', request: undefined, response: undefined },
    ];
    const readLog = async () => (await readFile(stack.stack.auditLog, 'utf8')).trimEnd().split('\n');
    const loggedRecords = await waitFor('the log', async () => {
      const records = selectUserRecords((await readLog()).map((line) => parseValue(line)));
      return records.length >= expected.length ? records : undefined;
    });
    assert.deepEqual(loggedRecords, expected);
    const sentRecords = await waitFor('the webhook', () => {
      const records = selectUserRecords(webhook.accepted);
      return records.length >= expected.length ? records : undefined;
    });
    assert.deepEqual(sentRecords, expected);
    assert.ok(!(await readLog()).join('').includes('s3cret'));
  });
});

test('every audit metric that has an alert rule is exported from startup', async () => {
  await using stack = await startTestStack();
  const rules = await readFile(path.join(import.meta.dirname, '../../infra/monitoring/alerts.yaml'), 'utf8');
  const findMetricNames = (text: string) =>
    new Set(text.match(/colonnade_audit_[a-z_]+(?:\{[a-z]+="[a-z]+"\})?/gu));
  assert.ok(findMetricNames(rules).size >= 8);
  const metrics = await waitFor('the sink to look at the stream', async () => {
    const text = await (await fetch(`${stack.stack.sink.url}/metrics`)).text();
    return text.includes('colonnade_audit_sink_lag{') ? text : undefined;
  });
  for (const name of findMetricNames(rules)) {
    const [, metric = '', label = ''] = /^([a-z_]+)(?:\{(.*)\})?$/u.exec(name) ?? [];
    assert.ok(
      metrics.split('\n').some((line) => line.startsWith(metric) && line.includes(label)),
      name,
    );
  }
});

type AuditRecord = {
  verb: string;
  stage: string;
  user: { username: string };
  userAgent?: string;
  objectRef?: { subresource?: string; name?: string };
  requestObject?: unknown;
  responseObject?: unknown;
};

/** Returns the YAML blocks of a page, in order. */
async function readYamlBlocks(page: string): Promise<string[]> {
  const text = await readFile(path.join(import.meta.dirname, '../..', page), 'utf8');
  return [...text.matchAll(/```yaml\n(.*?)```/gsu)].map(([, block]) => block ?? '');
}
