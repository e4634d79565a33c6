import assert from 'node:assert/strict';
import { rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import {
  type CloudEvent,
  decode,
  EVENTS_STREAM,
  getExpectedEventSubject,
  zCloudEvent,
} from '@colonnade/contracts';
import { type PreparedSink, prepareSink, publishMany, readStream } from '@colonnade/test-support/audit/sink';
import { startFakeWebhook, writeKubeconfig } from '@colonnade/test-support/fake-webhook';
import { mountSmallDisk, skipWithoutMount } from '@colonnade/test-support/small-disk';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain } from '@colonnade/value';

const WAIT_OPTIONS = { limitMs: 20_000 };
const WEBHOOK_ENV = {
  AUDIT_WEBHOOK_INITIAL_BACKOFF_MS: '20',
  AUDIT_WEBHOOK_BATCH_MAX_WAIT_MS: '50',
  AUDIT_WEBHOOK_MAX_BACKLOG: '100',
};

describe('alerts on the bus', () => {
  let sink: PreparedSink;
  let kubeconfig: string;
  const resources = new AsyncDisposableStack();
  before(async () => {
    sink = resources.use(await prepareSink({ auditWebhook: true }));
    const webhook = resources.use(await startFakeWebhook());
    await webhook.stop();
    kubeconfig = await writeKubeconfig(sink.dir, { server: webhook.url });
  });
  after(() => resources.disposeAsync());
  const readEvents = async (): Promise<CloudEvent[]> =>
    (await readStream(sink.bus, EVENTS_STREAM)).map((bytes) => decode(zCloudEvent, bytes));
  const readAlerts = async () =>
    (await readEvents()).map(({ subject, data }) => `${(data as { alert: string }).alert} ${subject}`);
  const waitForAlert = (alert: string) =>
    waitFor(alert, async () => (await readAlerts()).includes(alert), WAIT_OPTIONS);

  test('one alert each for a dead webhook and its backlog, across records and replicas, even if EVENTS was missing', async () => {
    const observer = await sink.bus.connectObserver();
    await observer.request(`$JS.API.STREAM.DELETE.${EVENTS_STREAM}`);
    const overrides = { ...WEBHOOK_ENV, AUDIT_WEBHOOK_CONFIG_FILE: kubeconfig };
    await using _first = await sink.start(overrides);
    await using _second = await sink.start(overrides);
    await publishMany(sink.publisher, 'event', 80);
    const publishFailureMessage = 'an alert cannot be published';
    await waitFor(
      'the faults',
      () => sink.logLines.filter((line) => line.includes(publishFailureMessage)).length >= 2,
      WAIT_OPTIONS,
    );
    await waitFor(
      'the alert',
      () => sink.logLines.some((line) => line.includes('backlog is near')),
      WAIT_OPTIONS,
    );
    const MIB = 1024 * 1024;
    const provisioner = await sink.bus.connectAs('provisioner');
    await provisioner.provisionStreams({
      maxEventsBytes: 16 * MIB,
      maxAuditBytes: 16 * MIB,
      replicas: 1,
      auditWebhook: true,
    });
    await waitForAlert('backend_failing /audit/webhook');
    await waitForAlert('backlog /audit/webhook');
    await publishMany(sink.publisher, 'more', 15);
    const countFailureLines = () => sink.logLines.filter((line) => line.includes('a batch failed')).length;
    const before = countFailureLines();
    await waitFor('more failures', () => countFailureLines() > before + 3, WAIT_OPTIONS);
    assert.deepEqual((await readAlerts()).sort(), [
      'backend_failing /audit/webhook',
      'backlog /audit/webhook',
    ]);
    for (const event of await readEvents())
      assert.equal(getExpectedEventSubject(event), 'colonnade.events.v1.audit.alert');
    const backlog = (await readEvents()).find(({ data }) => (data as { alert: string }).alert === 'backlog');
    const { details } = toPlain(backlog?.data ?? null) as { details: { waiting: number; percent: number } };
    assert.ok(details.waiting >= 70 && details.percent >= 70, JSON.stringify(details));
    await observer.close();
  });

  test('an alert while the log cannot be opened', async () => {
    const folder = path.join(sink.dir, 'in-the-way');
    await writeFile(folder, '');
    await using running = await sink.start({ AUDIT_LOG_PATH: path.join(folder, 'audit.log') });
    await waitForAlert('backend_failing /audit/file');
    const readFailingGauge = async () =>
      /audit_sink_failing\{backend="file"[^}]*\} (\d)/u.exec(
        await (await fetch(`${running.url}/metrics`)).text(),
      )?.[1];
    assert.equal(await readFailingGauge(), '1');
    await rm(folder);
    await waitFor('the log to be written', async () => (await readFailingGauge()) === '0', WAIT_OPTIONS);
  });

  test("an alert when the log's disk is full", { skip: skipWithoutMount() }, async () => {
    await using isolatedSink = await prepareSink();
    await using disk = await mountSmallDisk(2);
    await using _sink = await isolatedSink.start({ AUDIT_LOG_PATH: path.join(disk.path, 'audit.log') });
    await publishMany(isolatedSink.publisher, 'event', 40, 'x'.repeat(100_000));
    const alert = await waitFor(
      'the alert',
      async () =>
        (await readStream(isolatedSink.bus, EVENTS_STREAM)).map((message) => decode(zCloudEvent, message))[0],
      WAIT_OPTIONS,
    );
    assert.deepEqual(toPlain(alert.data), {
      alert: 'backend_failing',
      backend: 'file',
      details: { code: 'ENOSPC' },
    });
  });
});
