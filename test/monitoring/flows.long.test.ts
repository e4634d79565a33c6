import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { findOnPath } from '@colonnade/embedded/servers';
import { launchBrowser, openTab, withoutBrowser } from '../console/browser.ts';
import { outsideOf } from '../events/world.ts';
import { cliProgram } from '../support/bundles.ts';
import { startWebhook, writeKubeconfig } from '../support/fake-webhook.ts';
import { watchHealth } from '../support/health.ts';
import { stackForTests } from '../support/stack.ts';
import { tempDir } from '../support/temp.ts';
import { waitFor } from '../support/wait-for.ts';

const run = promisify(execFile);
const ALERTS = path.join(import.meta.dirname, '../../infra/monitoring/alerts.yaml');
const withoutPromtool =
  findOnPath('promtool', process.env).length === 0 && 'install promtool, which comes with Prometheus';

const owned = new AsyncDisposableStack();
after(() => owned.disposeAsync());
const { path: dir } = owned.use(await tempDir('flows'));
const receiver = owned.use(await startWebhook());
const world = owned.use(
  await stackForTests({
    auditWebhookFile: await writeKubeconfig(dir, { server: `${receiver.url}/hunter2` }),
    env: { AUDIT_WEBHOOK_BATCH_MAX_WAIT_MS: '100', AUDIT_WEBHOOK_INITIAL_BACKOFF_MS: '1000' },
  }),
);
const { stack } = world;
const { adminToken } = stack.secrets;
const { admin } = outsideOf(stack);
const { lines, untilNamed } = watchHealth(stack.api.url, adminToken);
const until = (what: string, holds: () => Promise<unknown>) =>
  waitFor(what, () => holds().then(() => true), { limitMs: 180_000, everyMs: 1000 });
const untilGone = (line: RegExp) => until(`no ${line}`, async () => assert.doesNotMatch(await lines(), line));

/** Returns everything that `status` prints, whatever its exit code. It has no API token, so it must judge by itself. */
async function readStatus(): Promise<string> {
  const env = {
    HOME: dir,
    COLONNADE_NATS_URL: stack.nats.url,
    COLONNADE_NATS_NKEY_FILE: stack.secrets.busNkeyFiles.operator,
  };
  const { stdout, stderr } = await run(process.execPath, [cliProgram(), 'status'], { env }).catch(
    (ended) => ended,
  );
  assert.match(stdout, /audit-sink/u);
  return stdout + stderr;
}

/** Has Prometheus evaluate the shipped rules as if pillar-api's current metrics had lasted for three minutes. */
async function assertWebhookAlerts(count: 0 | 1): Promise<void> {
  const answer = await fetch(`${stack.api.url}/metrics`, {
    headers: { authorization: `Bearer ${adminToken}` },
  });
  const input_series = [...(await answer.text()).matchAll(/^(colonnade_health_problem\{.*\}) (\S+)$/gmu)].map(
    ([, series, value]) => ({ series, values: `${value}+0x5` }),
  );
  const expr = 'count(ALERTS{alertstate="firing",severity="critical",about=~".*webhook"}) or vector(0)';
  const promql_expr_test = [{ expr, eval_time: '3m', exp_samples: [{ labels: '{}', value: count }] }];
  const file = path.join(dir, 'rules.json');
  const tests = [{ interval: '1m', input_series, promql_expr_test }];
  await writeFile(file, JSON.stringify({ rule_files: [ALERTS], tests }));
  await run('promtool', ['test', 'rules', file]);
}

describe('flows', { concurrency: true }, () => {
  test('a stopped audit receiver is reported everywhere with its last error, until it has the records', async (t) => {
    const problem = /Writes to the audit webhook keep failing/u;
    const withError = new RegExp(`${problem.source}.*127\\.0\\.0\\.1:\\d+ failed: ECONNREFUSED`, 'u');
    await receiver.stop();
    const written = await admin('POST /pillars', { tgt_type: 'root', name: 'motd', value: 'hello' });
    await untilNamed('failing', withError);
    assert.doesNotMatch(await lines(), /hunter2/u);
    await until('status to report it', async () => assert.match(await readStatus(), withError));
    await t.test('Prometheus alerts', { skip: withoutPromtool }, async () => {
      await until('the alert', () => lines().then(() => assertWebhookAlerts(1)));
    });
    await using browser = withoutBrowser ? undefined : await launchBrowser();
    const tab = browser && (await openTab(browser, stack.api.url));
    await t.test('the console shows it', { skip: withoutBrowser }, async () => {
      await tab?.signIn(adminToken, 'health');
      await tab?.sees(problem);
      await tab?.sees(/ECONNREFUSED/u);
    });

    await receiver.start();
    await until('delivery', async () => assert.ok(receiver.ids().includes(written.headers.get('audit-id'))));
    await untilGone(/webhook/u);
    await until('status to clear', async () => assert.doesNotMatch(await readStatus(), problem));
    await t.test('the alert ends', { skip: withoutPromtool }, async () => {
      await until('no alert', () => lines().then(() => assertWebhookAlerts(0)));
    });
    await t.test('the console clears', { skip: withoutBrowser }, async () => {
      await tab?.page.getByText(problem).first().waitFor({ state: 'detached' });
    });
  });

  test('merges and HTTP requests that keep failing are reported, and clear without more traffic', async () => {
    const [bridge, stranger] = [
      world.bridge(await world.addMaster('salt')),
      world.bridge(await world.addMaster('strict')),
    ];
    await until('a merge', async () =>
      assert.ok((await bridge.ask({ minionId: 'web-1', pillarenv: 'base' })).ok),
    );
    const secret = { tgt_type: 'root', name: 'db', is_secret: true, value: 'hunter2' };
    await admin('POST /pillars', secret);
    await stack.kms.kill('SIGKILL');
    await until('both problems', async () => {
      const [, refused] = await Promise.all([
        bridge.ask({ minionId: 'web-1', pillarenv: 'base' }),
        stranger.ask({ minionId: 'not/a minion', pillarenv: 'base' }),
        admin('POST /pillars', { ...secret, name: 'other' }),
      ]);
      assert.equal(refused.ok || refused.error.code, 'bad_request');
      const said = await lines();
      assert.match(said, /Merges for the master salt keep failing.*crypto-kms/u);
      assert.match(said, /HTTP requests keep failing.*POST \/pillars: .*crypto-kms/u);
    });
    assert.doesNotMatch(await lines(), /master strict keep failing|hunter2/u);
    await stack.kms.restart();
    await untilGone(/(master salt|HTTP requests) keep failing/u);
  });
});
