import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { after, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { findOnPath } from '@colonnade/embedded/servers';
import { getCliPath } from '@colonnade/test-support/bundles';
import { createExchangeTestClient } from '@colonnade/test-support/exchange-client';
import { startFakeWebhook, writeKubeconfig } from '@colonnade/test-support/fake-webhook';
import { createHealthClient } from '@colonnade/test-support/health';
import { startTestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { browserSkipReason, launchBrowser, openTab } from '../console/browser.ts';

const run = promisify(execFile);
const ALERTS = path.join(import.meta.dirname, '../../infra/monitoring/alerts.yaml');
const promtoolSkipReason =
  findOnPath('promtool', process.env).length === 0 && 'install promtool, which comes with Prometheus';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const { path: dir } = resources.use(await tempDir('flows'));
const receiver = resources.use(await startFakeWebhook());
const shop = { status: 500, missing: new Set<unknown>() };
const shopServer = resources.use(
  createServer((request, response) => {
    const webhookId = request.headers['webhook-id'];
    if (shop.status === 200) shop.missing.delete(webhookId);
    else shop.missing.add(webhookId);
    request.resume();
    response.writeHead(shop.status, { connection: 'close' }).end();
  }),
);
await once(shopServer.listen(0, '127.0.0.1'), 'listening');
const shopUrl = `http://127.0.0.1:${(shopServer.address() as AddressInfo).port}`;
const auditPolicyFile = path.join(dir, 'policy.yaml');
const writePolicy = (level: string) =>
  writeFile(auditPolicyFile, `apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: ${level}}]\n`);
await writePolicy('Metadata');
const auditWebhookFile = await writeKubeconfig(dir, { server: `${receiver.url}/hunter2` });
const world = resources.use(
  await startTestStack({
    auditPolicyFile,
    auditWebhookFile,
    exchangePort: 0,
    env: {
      AUDIT_WEBHOOK_BATCH_MAX_WAIT_MS: '100',
      AUDIT_WEBHOOK_INITIAL_BACKOFF_MS: '1000',
      WEBHOOK_ORIGINS: shopUrl,
      DELIVERY_ATTEMPTS_S: '3600,3600',
    },
  }),
);
const { stack } = world;
const { adminToken } = stack.secrets;
const { admin, register } = createExchangeTestClient(stack);
await register('shop', { subscription: { events: ['pillar.*'], webhook: shopUrl } });
const { fetchProblemText, fetchWarningText, waitForFinding } = createHealthClient(stack.api.url, adminToken);
const waitUntilPasses = (description: string, assertion: () => Promise<unknown>) =>
  waitFor(description, () => assertion().then(() => true), { limitMs: 180_000, everyMs: 1000 });
const waitUntilCleared = (line: RegExp) =>
  waitUntilPasses(`no ${line}`, async () => assert.doesNotMatch(await fetchProblemText(), line));

/** Runs a command that has no API token, and returns its result whatever the exit code. */
function runCli(...args: string[]): Promise<{ code?: number; stdout: string; stderr: string }> {
  const env = {
    HOME: dir,
    COLONNADE_NATS_URL: stack.nats.url,
    COLONNADE_NATS_NKEY_FILE: stack.secrets.busNkeyFiles.operator,
  };
  return run(process.execPath, [getCliPath(), ...args], { env }).catch((error) => error);
}

/** Returns everything that `status` prints when it must run the health checks itself. */
async function readStatus(): Promise<string> {
  const { stdout, stderr } = await runCli('status');
  assert.match(stdout, /audit-sink/u);
  return stdout + stderr;
}

/** Has Prometheus evaluate the shipped rules as if pillar-api's current metrics had lasted for three minutes. */
async function assertWebhookAlerts(count: 0 | 1): Promise<void> {
  const response = await fetch(`${stack.api.url}/metrics`, {
    headers: { authorization: `Bearer ${adminToken}` },
  });
  const input_series = [
    ...(await response.text()).matchAll(/^(colonnade_health_problem\{.*\}) (\S+)$/gmu),
  ].map(([, series, value]) => ({ series, values: `${value}+0x5` }));
  const expr = 'count(ALERTS{alertstate="firing",severity="critical",about=~".*webhook"}) or vector(0)';
  const promql_expr_test = [{ expr, eval_time: '3m', exp_samples: [{ labels: '{}', value: count }] }];
  const file = path.join(dir, 'rules.json');
  const tests = [{ interval: '1m', input_series, promql_expr_test }];
  await writeFile(file, JSON.stringify({ rule_files: [ALERTS], tests }));
  await run('promtool', ['test', 'rules', file]);
}

describe('flows', { concurrency: true }, () => {
  /** No service can start while the audit policy is invalid. */
  const repaired = Promise.withResolvers<void>();

  test('a stopped audit receiver is reported everywhere with its last error, until it has the records', async (t) => {
    const problem = /Writes to the audit webhook keep failing/u;
    const withError = new RegExp(`${problem.source}.*127\\.0\\.0\\.1:\\d+ failed: ECONNREFUSED`, 'u');
    await receiver.stop();
    const written = await admin('POST /pillars', { tgt_type: 'root', name: 'motd', value: 'hello' });
    await waitForFinding('failing', withError);
    assert.doesNotMatch(await fetchProblemText(), /hunter2/u);
    await waitUntilPasses('status to report it and fail', async () => {
      const { code, stderr } = await runCli('status');
      assert.match(stderr, withError);
      assert.equal(code, 8);
    });
    await t.test('Prometheus alerts', { skip: promtoolSkipReason }, async () => {
      await waitUntilPasses('the alert', () => fetchProblemText().then(() => assertWebhookAlerts(1)));
    });
    await using browser = browserSkipReason ? undefined : await launchBrowser();
    const tab = browser && (await openTab(browser, stack.api.url));
    await t.test('the console shows it', { skip: browserSkipReason }, async () => {
      await tab?.signIn(adminToken, 'health');
      await tab?.waitForText(problem);
      await tab?.waitForText(/ECONNREFUSED/u);
    });

    await receiver.start();
    await waitUntilPasses('delivery', async () =>
      assert.ok(receiver.ids().includes(written.headers.get('audit-id'))),
    );
    await waitUntilCleared(/webhook/u);
    await waitUntilPasses('status to clear', async () => assert.doesNotMatch(await readStatus(), problem));
    await t.test('the alert ends', { skip: promtoolSkipReason }, async () => {
      await waitUntilPasses('no alert', () => fetchProblemText().then(() => assertWebhookAlerts(0)));
    });
    await t.test('the console clears', { skip: browserSkipReason }, async () => {
      await tab?.page.getByText(problem).first().waitFor({ state: 'detached' });
    });
  });

  test('merges and HTTP requests that keep failing are reported, and clear without more traffic', async () => {
    const bridge = world.bridge(await world.addMaster('salt'));
    const strictBridge = world.bridge(await world.addMaster('strict'));
    await waitUntilPasses('a merge', async () =>
      assert.ok((await bridge.requestPillar({ minionId: 'web-1', pillarenv: 'base' })).ok),
    );
    const secret = { tgt_type: 'root', name: 'db', is_secret: true, value: 'hunter2' };
    await admin('POST /pillars', secret);
    await stack.kms.kill('SIGKILL');
    await waitUntilPasses('both problems', async () => {
      const [, refused] = await Promise.all([
        bridge.requestPillar({ minionId: 'web-1', pillarenv: 'base' }),
        strictBridge.requestPillar({ minionId: 'not/a minion', pillarenv: 'base' }),
        admin('POST /pillars', { ...secret, name: 'other' }),
      ]);
      assert.equal(refused.ok || refused.error.code, 'bad_request');
      const healthText = await fetchProblemText();
      assert.match(healthText, /Merges for the master salt keep failing.*crypto-kms/u);
      assert.match(healthText, /HTTP requests keep failing.*POST \/pillars: .*crypto-kms/u);
    });
    assert.doesNotMatch(await fetchProblemText(), /master strict keep failing|hunter2/u);
    await repaired.promise;
    await stack.kms.restart();
    await waitUntilCleared(/(master salt|HTTP requests) keep failing/u);
  });

  test('files that a service cannot reload are reported until they are repaired', async (t) => {
    t.after(() => repaired.resolve());
    const kubeconfig = await readFile(auditWebhookFile);
    await writePolicy('Requestt');
    await writeFile(auditWebhookFile, 'clusters: [');
    await waitForFinding(
      'failing',
      /reload \S*policy\.yaml keep failing.*rules\[0\]\.level.*pillar-api, pillar-merger/u,
    );
    await waitForFinding('failing', /reload \S*kubeconfig keep failing.*Reported by audit-sink/u);
    await writePolicy('Metadata');
    await writeFile(auditWebhookFile, kubeconfig);
    await waitUntilCleared(/reload/u);
  });

  test("a subscriber's repaired webhook gets its events long before their next attempt", async () => {
    for (const name of ['first', 'second'])
      await admin('POST /pillars', { tgt_type: 'root', name, value: 1 });
    await waitUntilPasses('two refusals', async () => assert.ok(shop.missing.size >= 2));
    shop.status = 200;
    await waitUntilPasses('an empty inbox', async () => {
      const { waiting, unacknowledged } = await admin('GET /services/shop/subscription');
      assert.deepEqual([shop.missing.size, waiting, unacknowledged], [0, 0, 0]);
    });
  });

  test('a hook that hangs is reported before it is killed, and its reader still counts as active', async () => {
    const hook = path.join(stack.hooksDir, 'pillar-changed', '10-hangs');
    const releaseFile = path.join(dir, 'end');
    await mkdir(path.dirname(hook), { recursive: true });
    const script = `#!/bin/sh\n# HOOK_WARN_TIMEOUT = 1 ms\nuntil [ -e ${releaseFile} ]; do sleep 1; done\n`;
    await writeFile(hook, script, { mode: 0o755 });
    await admin('POST /pillars', { tgt_type: 'root', name: 'hooked', value: 1 });
    await waitForFinding('waiting', /held up by the hook pillar-changed\/10-hangs have waited/u, 'warnings');
    // This event answers the reader's last open pull.
    await admin('POST /pillars', { tgt_type: 'root', name: 'behind', value: 1 });
    await waitUntilPasses('an active reader', async () =>
      assert.doesNotMatch(await readStatus(), /EVENTS\S* has no active reader/u),
    );
    await writeFile(releaseFile, '');
    await waitUntilPasses('no warning', async () =>
      assert.doesNotMatch(await fetchWarningText(), /10-hangs/u),
    );
    await waitUntilCleared(/10-hangs/u);
  });
});

test('a removed audit log is reported with the command that shows the gap, and no longer verifies', async () => {
  const verify = () => runCli('audit', 'verify', '--log', stack.auditLog);
  await waitUntilPasses('an anchor', async () =>
    assert.match((await verify()).stdout, /anchors that agree +[1-9]/u),
  );
  // A rename removes all the files at once.
  await rename(path.dirname(stack.auditLog), `${path.dirname(stack.auditLog)}.gone`);
  await waitForFinding('dropping', /audit records? dropped.*"colonnade audit find --verb gap"/u);
  assert.doesNotMatch(await fetchProblemText(), /audit dead/u);
  const { code, stdout } = await verify();
  assert.equal(code, 8, stdout);
  assert.match(stdout, /first fault +(beginning|anchor)_missing/u);
});
