// audit-sink's background jobs. packages/service-kit/README.md explains the fields.
import type { Bus } from '@colonnade/bus';
import type { Job, JobTable } from '@colonnade/service-kit/jobs';
import type { AlertQueue } from './alerts.ts';
import { createBackendJob, type SinkBackend } from './backends/backend.ts';
import type { LogBackend } from './backends/file.ts';
import type { BacklogMonitor } from './backlog.ts';
import type { Telemetry } from './telemetry.ts';

type Deps = {
  bus: Bus;
  file: LogBackend;
  webhook: SinkBackend | undefined;
  backlog: Pick<BacklogMonitor, 'measure'>;
  alerts: Pick<AlertQueue, 'publish'>;
  anchorMs: number;
  telemetry: Telemetry;
  /** False while the streams are another installation's. */
  mayPull(): Promise<boolean>;
};

export function auditSinkJobs({ bus, file, webhook, backlog, alerts, anchorMs, telemetry, mayPull }: Deps) {
  const backendJob = (backend: SinkBackend): Job => ({
    everyMs: 0,
    backoff: { firstMs: 1000 },
    ...createBackendJob(backend, bus, telemetry),
  });
  return {
    // Each run waits for `audit.log.lock`, then writes until the lock is lost.
    writeLog: backendJob(file),
    ...(webhook && { sendToWebhook: backendJob(webhook) }),
    // Woken when the log is opened, because a new log looks forged until it has an anchor of its own.
    anchorChain: {
      everyMs: anchorMs,
      waitsFirst: true,
      when: mayPull,
      run: () => file.housekeeping?.anchor(),
      logFailure: telemetry.anchorFailed,
    },
    // Woken when the log is opened or rotated.
    pruneLogs: {
      run: ({ signal }) => file.housekeeping?.prune(signal),
      backoff: { firstMs: 1000, maxMs: 600_000 },
      logFailure: telemetry.pruneFailed,
    },
    measureBacklog: {
      everyMs: 1000,
      waitsFirst: true,
      run: backlog.measure,
      logFailure: telemetry.lagUnknown,
    },
    // Woken by each alert.
    publishAlerts: {
      run: alerts.publish,
      logFailure: telemetry.alertPublishFailed,
      logsOnce: true,
      stopsLast: true,
    },
  } satisfies JobTable;
}
