// audit-sink's background jobs. packages/service-kit/README.md explains the fields.
import type { Bus } from '@colonnade/bus';
import type { Job, JobTable } from '@colonnade/service-kit/jobs';
import type { Alerts } from './alerts.ts';
import { type Backend, feedBackend } from './backends/backend.ts';
import type { LogBackend } from './backends/file.ts';
import type { BacklogWatch } from './backlog.ts';
import type { Telemetry } from './telemetry.ts';

type Deps = {
  bus: Bus;
  file: LogBackend;
  webhook: Backend | undefined;
  backlog: Pick<BacklogWatch, 'measure'>;
  alerts: Pick<Alerts, 'publish'>;
  anchorMs: number;
  telemetry: Telemetry;
};

export function auditSinkJobs({ bus, file, webhook, backlog, alerts, anchorMs, telemetry }: Deps) {
  const backendJob = (backend: Backend): Job => ({
    everyMs: 0,
    backoff: { firstMs: 1000 },
    ...feedBackend(backend, bus, telemetry),
  });
  return {
    // Each run waits for `audit.log.lock`, then writes until the lock is lost.
    writeLog: backendJob(file),
    ...(webhook && { sendToWebhook: backendJob(webhook) }),
    anchorChain: {
      everyMs: anchorMs,
      waitsFirst: true,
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
      logFailure: telemetry.alertUnpublished,
      logsOnce: true,
      stopsLast: true,
    },
  } satisfies JobTable;
}
