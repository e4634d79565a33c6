import assert from 'node:assert/strict';
import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { startFakeWebhook, writeKubeconfig } from '@colonnade/test-support/fake-webhook';
import { startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain } from '@colonnade/value';

const LONG_WAIT = { limitMs: 60_000 };
/** Well above the number of records written at startup, all of which may be waiting on a busy machine. */
const BACKLOG = 100;

describe('hooks for real key and audit events', () => {
  const resources = new AsyncDisposableStack();
  let world: TestStack;
  let webhook: Awaited<ReturnType<typeof startFakeWebhook>>;
  let outputFile: string;
  before(async () => {
    const dir = resources.use(await tempDir('own-hooks')).path;
    outputFile = path.join(dir, 'out');
    webhook = resources.use(await startFakeWebhook());
    const auditWebhookFile = await writeKubeconfig(dir, { server: webhook.url });
    // Install the hooks before startup, because an alert that no hook saw is not repeated for two minutes.
    const hooksDir = path.join(dir, 'hooks.d');
    const script =
      '#!/bin/sh\nprintf "%s %s %s\\n" "$COLONNADE_EVENT_TYPE" "$COLONNADE_EVENT_SUBJECT" "$COLONNADE_EVENT_DATA"';
    for (const event of ['key-changed', 'audit-alert']) {
      const file = path.join(hooksDir, event, '20-tell');
      await mkdir(path.dirname(file), { recursive: true });
      await writeFile(file, `${script} >> ${outputFile}\n`);
      await chmod(file, 0o755);
    }
    const env = async ({ name }: { name: string }): Promise<Record<string, string>> => {
      if (name === 'crypto-kms') return { KMS_KEY_PREPUBLISH_S: '1', KMS_IDENTITY_KEY_MAX_AGE_S: '5' };
      if (name === 'hook-runner') return { HOOKS_DIR: hooksDir };
      if (name !== 'audit-sink') return {};
      return {
        AUDIT_WEBHOOK_MAX_BACKLOG: String(BACKLOG),
        AUDIT_WEBHOOK_INITIAL_BACKOFF_MS: '50',
        AUDIT_WEBHOOK_BATCH_MAX_WAIT_MS: '50',
      };
    };
    world = resources.use(await startTestStack({ env, auditWebhookFile }));
  });
  after(() => resources.disposeAsync());
  const readHookRuns = async () =>
    (await readFile(outputFile, 'utf8').catch(() => '')).split('\n').slice(0, -1);
  const waitForHookRun = (pattern: RegExp) =>
    waitFor(
      String(pattern),
      async () => (await readHookRuns()).find((line) => pattern.test(line)),
      LONG_WAIT,
    );

  test('a key that is rotated manually and becomes active', async () => {
    await world.api.call('POST', '/keys/pillars/rotate');
    await waitForHookRun(/^colonnade\.key\.rotated\.v1 \/keys\/pillars \{.*"version":2\}/u);
    await waitForHookRun(/^colonnade\.key\.activated\.v1 \/keys\/pillars \{.*"version":2\}/u);
    await waitForHookRun(/^colonnade\.key\.retired\.v1 \/keys\/pillars \{.*"version":1\}/u);
  });

  test('a key that is rotated by age', async () => {
    await waitForHookRun(/^colonnade\.key\.rotated\.v1 \/keys\/identity /u);
  });

  test('an audit webhook that accepts nothing until its backlog is near the limit', async () => {
    await webhook.stop();
    for (let i = 0; i < BACKLOG; i += 1)
      await world.api.call('POST', '/collections', fromPlain({ id: `c${i}`, name: `c${i}` }));
    await waitForHookRun(/^colonnade\.audit\.alert\.v1 \/audit\/webhook \{"alert":"backend_failing"/u);
    await waitForHookRun(/^colonnade\.audit\.alert\.v1 \/audit\/webhook \{"alert":"backlog".*"percent":\d+/u);
    const alerts = (await readHookRuns()).filter((line) => line.includes('"alert":"backlog"'));
    assert.equal(alerts.length, 1);
  });
});
