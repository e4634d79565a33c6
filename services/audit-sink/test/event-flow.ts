import assert from 'node:assert/strict';
import path from 'node:path';
import { verifyLog } from '@colonnade/audit-log';
import { type ServiceProcess, startService } from '@colonnade/embedded';
import {
  buildAuditEvent,
  type PreparedSink,
  prepareSink,
  publish,
  readIds,
} from '@colonnade/test-support/audit/sink';
import { startFakeWebhook, writeKubeconfig } from '@colonnade/test-support/fake-webhook';
import { waitFor } from '@colonnade/test-support/wait-for';

/** The minimum file size is 1 MB, so with this padding the log rotates every few hundred events. */
const PADDING = 'p'.repeat(3000);
const WAIT_OPTIONS = { limitMs: 30_000, everyMs: 200 };

/** Publishes steadily until it is stopped. Only records that the stream acknowledged count. */
export function startEventFlow(sink: PreparedSink, prefix: string, concurrency = 8) {
  const acknowledged: string[] = [];
  let running = true;
  let number = 0;
  const work = async () => {
    while (running) {
      number += 1;
      const id = `${prefix}-${number}`;
      // An unacknowledged record may or may not be stored, so the next attempt uses a new one.
      const stored = await publish(sink.publisher, buildAuditEvent(id, { userAgent: PADDING })).catch(
        () => undefined,
      );
      if (stored !== undefined) acknowledged.push(id);
      await new Promise((resolve) => setTimeout(resolve, 8));
    }
  };
  const workers = Array.from({ length: concurrency }, work);
  const stop = async () => {
    running = false;
    await Promise.all(workers);
    return acknowledged;
  };
  return {
    acknowledged,
    stop,
    /** Resolves once `count` more records are acknowledged. */
    async waitForMore(count: number) {
      const before = acknowledged.length;
      await waitFor('some more', () => acknowledged.length > before + count, { limitMs: 30_000 });
    },
    async [Symbol.asyncDispose]() {
      await stop();
    },
  };
}

export type FlowSink = PreparedSink & {
  service: ServiceProcess;
  webhook: Awaited<ReturnType<typeof startFakeWebhook>>;
  /**
   * Waits until these records have reached the file and the webhook, then asserts that each appears in the file once
   * and that the chain is intact.
   * @param restoreLogs restores log files that the test moved or deleted. It may be called repeatedly
   */
  assertAllDelivered(expectedIds: readonly string[], restoreLogs?: () => Promise<void>): Promise<void>;
};

/**
 * Starts a sink in its own process on a real bus. It writes to a webhook and to a log that is rotated and compressed.
 */
export async function startFlowSink(overrides: Record<string, string> = {}): Promise<FlowSink> {
  const stack = new AsyncDisposableStack();
  const sink = stack.use(
    await prepareSink({
      auditWebhook: true,
      maxAuditBytes: 256 * 1024 * 1024,
      maxFileBytes: 512 * 1024 * 1024,
    }),
  );
  const webhook = stack.use(await startFakeWebhook());
  const env: Record<string, string> = {
    ...sink.env,
    AUDIT_LOG_MAXSIZE: '1',
    AUDIT_LOG_MAXBACKUP: '0',
    AUDIT_LOG_COMPRESS: 'true',
    AUDIT_ANCHOR_MS: '200',
    AUDIT_WEBHOOK_CONFIG_FILE: await writeKubeconfig(sink.dir, { server: webhook.url }),
    AUDIT_WEBHOOK_INITIAL_BACKOFF_MS: '50',
    AUDIT_WEBHOOK_BATCH_MAX_WAIT_MS: '200',
    AUDIT_WEBHOOK_BATCH_THROTTLE_QPS: '1000',
    ...overrides,
  };
  const logFile = path.join(sink.dir, 'sink.log');
  const service = stack.use(
    await startService({ name: 'audit-sink', portVariable: 'OPS_PORT', logFile, env }),
  );
  const logPath = env.AUDIT_LOG_PATH ?? sink.logPath;
  return {
    ...sink,
    logPath,
    service,
    webhook,
    async assertAllDelivered(expectedIds, restoreLogs = async () => {}) {
      const hasAll = (ids: readonly string[]) => {
        const presentIds = new Set(ids);
        return expectedIds.every((id) => presentIds.has(id));
      };
      const last = expectedIds.at(-1) as string;
      await waitFor(`${last} in the file`, async () => (await readIds(logPath)).includes(last), WAIT_OPTIONS);
      const ids = await waitFor(
        'all in the file',
        async () => {
          await restoreLogs();
          const currentIds = await readIds(logPath);
          return hasAll(currentIds) ? currentIds : undefined;
        },
        WAIT_OPTIONS,
      );
      assert.equal(new Set(ids).size, ids.length, 'a record appears in the file twice');
      await waitFor('all at the webhook', () => hasAll(webhook.ids()), WAIT_OPTIONS);
      const verified = await verifyLog(logPath, await sink.anchors());
      assert.equal(verified.fault, undefined);
      assert.equal(verified.lines, (await readIds(logPath)).length);
      assert.ok(verified.anchors > 0);
      assert.deepEqual(await sink.deadLetters(), []);
    },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}
