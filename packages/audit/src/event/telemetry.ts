import { AUDIT_STAGES, type AuditStage } from '@colonnade/contracts';
import type { Logger, Metrics } from '@colonnade/service-kit';
import type { AuditLevel } from '../policy/types.ts';

/**
 * Observes everything that happens to audit records. Services use `createAuditTelemetry`, so that they all log and count it
 * the same way.
 */
export type AuditTelemetry = {
  /** The stream acknowledged a record `ms` milliseconds after it was sent. */
  stored(fields: { stage: AuditStage; level: AuditLevel; ms: number }): void;
  storedInBatch(fields: { count: number; ms: number }): void;
  failed(fields: { stage: AuditStage | 'batch'; error: unknown }): void;
  /** Records were lost permanently, because the backlog was full or the process had to exit. */
  dropped(fields: { count: number }): void;
  /** Reports how many records are waiting to be sent in the background. */
  waiting(fields: { count: number }): void;
  /** A request was refused, or its response withheld, because its record could not be stored. */
  rejected(fields: { auditID: string; error: unknown }): void;
  policyLoaded(fields: { rules: number; warnings: readonly string[] }): void;
  /** A policy was invalid, so the previous one stays in use. */
  policyRefused(fields: { error: unknown }): void;
};

export const noopAuditTelemetry: AuditTelemetry = {
  stored() {},
  storedInBatch() {},
  failed() {},
  dropped() {},
  waiting() {},
  rejected() {},
  policyLoaded() {},
  policyRefused() {},
};

/** Updates the `colonnade_audit_*` metrics and logs every problem. */
export function createAuditTelemetry(logger: Logger, metrics: Metrics): AuditTelemetry {
  const storedRecords = metrics.counter('audit_events_total', 'Audit records stored', ['stage', 'level']);
  const seconds = metrics.histogram('audit_store_seconds', 'Time until a record is acknowledged', []);
  const batches = metrics.histogram(
    'audit_batch_records',
    'Records stored with one acknowledgement',
    [],
    BATCH_SIZE_BUCKETS,
  );
  const failures = metrics.counter('audit_failures_total', 'Audit records not acknowledged', ['stage']);
  const droppedRecords = metrics.counter('audit_dropped_total', 'Audit records dropped', []);
  const waiting = metrics.gauge('audit_waiting', 'Audit records waiting to be sent', []);
  const rejectedRequests = metrics.counter(
    'audit_rejected_total',
    'Requests refused because their audit record could not be stored',
    [],
  );
  const reloads = metrics.counter('audit_policy_loads_total', 'Audit policies read', ['outcome']);
  const flow = metrics.flow('audit');
  // Initialize the counters that alerts use, because a series that first appears with the value 1 shows no increase.
  for (const stage of [...AUDIT_STAGES, 'batch']) failures.inc({ stage }, 0);
  for (const outcome of ['loaded', 'refused']) reloads.inc({ outcome }, 0);
  return {
    stored({ stage, level, ms }) {
      storedRecords.inc({ stage, level });
      seconds.observe(ms / 1000);
    },
    storedInBatch({ count, ms }) {
      batches.observe(count);
      seconds.observe(ms / 1000);
    },
    failed({ stage, error }) {
      failures.inc({ stage });
      flow.recordFailure(error);
      logger.warn({ stage, err: error }, 'audit record not acknowledged');
    },
    dropped({ count }) {
      droppedRecords.inc(count);
      flow.recordDrops(count, 'too many records were waiting, or NATS refused them');
      logger.error({ count }, 'audit records dropped');
    },
    waiting({ count }) {
      waiting.set(count);
      flow.setQueueLength(count);
    },
    rejected({ auditID, error }) {
      rejectedRequests.inc();
      logger.error({ auditID, err: error }, 'request refused: its audit record could not be stored');
    },
    policyLoaded({ rules, warnings }) {
      reloads.inc({ outcome: 'loaded' });
      logger[warnings.length === 0 ? 'info' : 'warn']({ rules, warnings }, 'audit policy loaded');
    },
    policyRefused({ error }) {
      reloads.inc({ outcome: 'refused' });
      logger.error({ err: error }, 'audit policy refused; the previous policy stays in use');
    },
  };
}

const BATCH_SIZE_BUCKETS = [1, 2, 5, 10, 20, 50, 100, 200, 500];
