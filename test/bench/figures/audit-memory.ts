import { randomUUID } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { startService } from '@colonnade/embedded';
import { buildAuditEvent, publish } from '@colonnade/test-support/audit/sink';
import { findFreePort } from '@colonnade/test-support/free-port';
import { startRealBus } from '@colonnade/test-support/real-bus';
import { tempDir } from '@colonnade/test-support/temp';
import type { BenchFigure } from '../figure.ts';
import { computeSpread, repeatConcurrently } from '../measure.ts';
import { readResidentMiB } from '../support/memory.ts';

const LARGE_BACKLOG = 1_000_000;
const DEFAULT_BACKLOG = 100_000;
const WARM_UP_RECORDS = 5000;
const CONCURRENCY = 256;

/** Measures audit-sink's memory while its webhook is down and records pile up. */
export const auditMemoryFigure: BenchFigure = {
  name: 'audit-memory',
  about: "audit-sink's memory with the webhook down and 100,000 records waiting (--large: 1,000,000)",
  async measure({ large, report }) {
    await using bus = await startRealBus({
      auditWebhook: true,
      maxAuditBytes: 2 ** 31,
      maxFileBytes: 2 ** 33,
    });
    await using dir = await tempDir('memory');
    const webhook = path.join(dir.path, 'webhook.json');
    await writeFile(webhook, buildKubeconfig(await findFreePort()), { mode: 0o600 });
    await using sink = await startService({
      name: 'audit-sink',
      portVariable: 'OPS_PORT',
      logFile: path.join(dir.path, 'sink.log'),
      env: {
        AUDIT_LOG_PATH: path.join(dir.path, 'audit.log'),
        AUDIT_WEBHOOK_CONFIG_FILE: webhook,
        NATS_URL: bus.nats.url,
        NATS_NKEY_SEED: bus.getNkeySeed('audit-sink'),
        OPS_PORT: '0',
        AUDIT_WEBHOOK_MAX_BACKLOG: String(2 * LARGE_BACKLOG),
      },
    });
    const publisher = await bus.connectAs('pillar-api');
    const backlog = large ? LARGE_BACKLOG : DEFAULT_BACKLOG;
    const peaks: number[] = [];
    const publishUpTo = async (count: number, published: number) => {
      let peak = 0;
      await repeatConcurrently({ count: count - published, concurrency: CONCURRENCY }, async (index) => {
        await publish(publisher, buildAuditEvent(randomUUID()));
        if ((index + 1) % 1000 === 0) peak = Math.max(peak, await readResidentMiB(sink.pid));
      });
      peaks.push(peak);
      report(`${count} waiting, at most ${Math.round(peak)} MiB`);
    };
    await publishUpTo(WARM_UP_RECORDS, 0);
    await publishUpTo(backlog / 2, WARM_UP_RECORDS);
    await publishUpTo(backlog, backlog / 2);
    const [, halfPeak = 0, fullPeak = 0] = peaks;
    return [
      {
        what: `audit-sink, webhook down, ${backlog.toLocaleString('en')} waiting`,
        unit: 'MiB',
        better: 'lower',
        ours: computeSpread([fullPeak]),
        floor: computeSpread([halfPeak]),
        floorIs: 'with half as many waiting',
        goal: { text: 'flat: ≤ 1.2 ×', met: fullPeak <= 1.2 * halfPeak },
      },
    ];
  },
};

/** Returns a kubeconfig that points at a port where nothing is listening. */
function buildKubeconfig(port: number): string {
  return JSON.stringify({
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'c',
    users: [{ name: 'u', user: {} }],
    clusters: [{ name: 'k', cluster: { server: `http://127.0.0.1:${port}/audit` } }],
    contexts: [{ name: 'c', context: { cluster: 'k', user: 'u' } }],
  });
}
