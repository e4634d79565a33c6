import assert from 'node:assert/strict';
import { after, describe, test } from 'node:test';
import { AUDIT_STREAM, type AuditEvent } from '@colonnade/contracts';
import {
  buildAuditEvent,
  type PreparedSink,
  prepareSink,
  publish,
  publishMany,
  readIds,
  readLines,
} from '@colonnade/test-support/audit/sink';
import { startFakeWebhook, writeKubeconfig } from '@colonnade/test-support/fake-webhook';
import { soakTest } from '@colonnade/test-support/soak-test';
import { waitFor } from '@colonnade/test-support/wait-for';

const FAST_WEBHOOK_ENV = {
  AUDIT_WEBHOOK_INITIAL_BACKOFF_MS: '20',
  AUDIT_WEBHOOK_BATCH_MAX_WAIT_MS: '50',
  AUDIT_WEBHOOK_BATCH_THROTTLE_QPS: '1000',
};
const WAIT_OPTIONS = { limitMs: 30_000 };

async function readGaps(logPath: string): Promise<{ from: number; to: number; count: number }[]> {
  const events = (await readLines(logPath)).map((line) => JSON.parse(line) as AuditEvent);
  return events
    .filter((event) => event.verb === 'gap')
    .map(({ annotations = {} }) => ({
      from: Number(annotations['colonnade/gap-from']),
      to: Number(annotations['colonnade/gap-to']),
      count: Number(annotations['colonnade/gap-count']),
    }));
}

describe('a webhook that stays dead', () => {
  const resources: AsyncDisposable[] = [];
  after(async () => {
    for (const resource of resources.reverse()) await resource[Symbol.asyncDispose]();
  });
  const prepare = async (options: Parameters<typeof prepareSink>[0]) => {
    const sink: PreparedSink = await prepareSink({ auditWebhook: true, ...options });
    const webhook = await startFakeWebhook();
    resources.push(sink, webhook);
    await webhook.stop();
    const kubeconfig = await writeKubeconfig(sink.dir, { server: webhook.url });
    const start = (overrides: Record<string, string>) =>
      sink.start({ ...FAST_WEBHOOK_ENV, AUDIT_WEBHOOK_CONFIG_FILE: kubeconfig, ...overrides });
    return { sink, webhook, start };
  };

  test('skips ahead at its limit, and every record is either delivered or covered by a gap record', async () => {
    const { sink, webhook, start } = await prepare({});
    await using running = await start({ AUDIT_WEBHOOK_MAX_BACKLOG: '400' });
    const seqs = new Map<string, number>();
    for (let i = 0; i < 1000; i += 1)
      seqs.set(`event-${i}`, await publish(sink.publisher, buildAuditEvent(`event-${i}`)));
    const countSkipped = async () =>
      (await readGaps(sink.logPath)).reduce((sum, { count }) => sum + count, 0);
    await waitFor('less than the limit to wait', async () => (await countSkipped()) >= 600, WAIT_OPTIONS);
    const metrics = await (await fetch(`${running.url}/metrics`)).text();
    assert.match(metrics, /audit_sink_dropped_total\{backend="webhook",reason="backlog_limit"[^}]*\} \d+/u);
    assert.ok(sink.logLines.some((line) => line.includes('the backlog is near its limit')));
    await webhook.start();
    await waitFor('the newest', () => webhook.ids().includes('event-999'), WAIT_OPTIONS);
    // During a long outage, a gap record may itself be skipped, in which case a later gap record covers it.
    await waitFor(
      'a gap record at the webhook',
      () => webhook.ids().some((id) => id.startsWith('gap-')),
      WAIT_OPTIONS,
    );
    const { gaps, skipped } = await waitFor(
      'everything, there or on record',
      async () => {
        const currentGaps = await readGaps(sink.logPath);
        const missed = [...seqs].filter(([, seq]) =>
          currentGaps.some(({ from, to }) => seq >= from && seq <= to),
        );
        const accountedIds = new Set([...webhook.ids(), ...missed.map(([id]) => id)]);
        return [...seqs.keys()].every((id) => accountedIds.has(id))
          ? { gaps: currentGaps, skipped: missed }
          : undefined;
      },
      WAIT_OPTIONS,
    );
    assert.ok(gaps.every(({ from, to, count }) => count === to - from + 1));
    assert.ok(skipped.length >= 600, `${skipped.length} skipped`);
    assert.equal((await readIds(sink.logPath)).filter((id) => id.startsWith('event-')).length, 1000);
  });

  soakTest('skips ahead even while a request is hanging', async () => {
    const { sink, webhook, start } = await prepare({});
    await webhook.start();
    let requestCount = 0;
    webhook.setBehavior(() => {
      requestCount += 1;
      return new Promise(() => {});
    });
    await using _running = await start({ AUDIT_WEBHOOK_MAX_BACKLOG: '200' });
    await publishMany(sink.publisher, 'held', 100);
    await waitFor('a request', () => requestCount > 0, WAIT_OPTIONS);
    await publishMany(sink.publisher, 'more', 300);
    // The limit is half the sink's request timeout.
    await waitFor('a gap record', async () => (await readGaps(sink.logPath)).length > 0, { limitMs: 15_000 });
    await webhook.stop();
  });

  test('never blocks a write: the stream has room, and the file has everything', async () => {
    const { sink, start } = await prepare({ maxAuditBytes: 4 * 1024 * 1024 });
    await using running = await start({ AUDIT_WEBHOOK_MAX_STREAM_PERCENT: '50' });
    const expectedIds: string[] = [];
    for (let i = 0; i < 40; i += 1) {
      expectedIds.push(...(await publishMany(sink.publisher, `part-${i}`, 100, 'x'.repeat(2500))));
      // Wait for room, because the stream's headroom only covers what the backlog gains between two measurements.
      await waitFor('room', async () => (await readStreamUsage(sink)) < 0.6, WAIT_OPTIONS);
    }
    assert.equal((await fetch(`${running.url}/readyz`)).status, 200);
    const loggedIds = await waitFor('the file', async () => {
      const ids = new Set(await readIds(sink.logPath));
      return expectedIds.every((id) => ids.has(id)) ? ids : undefined;
    });
    assert.ok(loggedIds.size >= 4000);
    assert.ok((await readGaps(sink.logPath)).length > 0);
  });
});

async function readStreamUsage(sink: PreparedSink): Promise<number> {
  const observer = await sink.bus.connectObserver();
  const info = await observer.request(`$JS.API.STREAM.INFO.${AUDIT_STREAM}`);
  await observer.close();
  const { state, config } = info.json<{ state: { bytes: number }; config: { max_bytes: number } }>();
  return state.bytes / config.max_bytes;
}
