import { AUDIT_BACKENDS, type AuditGap, type ColonnadeError, GAP_REASONS } from '@colonnade/contracts';
import { type Logger, type Metrics, sumCounter } from '@colonnade/service-kit';

/** The service's log messages and metrics. */
export type Telemetry = ReturnType<typeof createTelemetry>;

const OUTCOMES = ['taken', 'again', 'filtered', 'dead'] as const;

type Outcome = (typeof OUTCOMES)[number];

/** Codes whose counters start at zero. Other codes appear when they first occur. */
const CODES = ['unavailable', 'bus_unavailable', 'internal'] as const;

/**
 * Buckets for the time in seconds between storing a record and a backend's acknowledgement. A webhook may be hours
 * behind.
 */
const DELAY_BUCKETS = [0.001, 0.005, 0.025, 0.1, 0.5, 1, 5, 30, 120, 600, 3600, 86_400];
/** The longest time between two failures of a backend: the webhook's longest back-off, and a request's timeout. */
const RETRY_MS = 400_000;
const SIZE_BUCKETS = [1, 4, 16, 64, 256, 400, 1024, 4096];

export function createTelemetry(logger: Logger, metrics: Metrics) {
  const eventsTotal = metrics.counter('audit_sink_events_total', 'Events, by backend and outcome.', [
    'backend',
    'outcome',
  ]);
  const errors = metrics.counter('audit_sink_errors_total', 'Batches that failed and will be retried.', [
    'backend',
    'code',
  ]);
  const dropped = metrics.counter(
    'audit_sink_dropped_total',
    'Events that a backend has permanently missed.',
    ['backend', 'reason'],
  );
  const gaps = metrics.counter('audit_sink_gaps_total', 'Gap records written.', ['backend', 'reason']);
  const lag = metrics.gauge('audit_sink_lag', 'Events in the stream that are waiting for a backend.', [
    'backend',
  ]);
  const backlog = metrics.gauge('audit_sink_backlog_ratio', 'The backlog as a fraction of its limit.', [
    'backend',
  ]);
  const sizes = metrics.histogram('audit_sink_batch_events', 'Events in a batch.', ['backend'], SIZE_BUCKETS);
  const delays = metrics.histogram(
    'audit_sink_delay_seconds',
    'Delay from the stream to the backend, for the oldest event of a batch.',
    ['backend'],
    DELAY_BUCKETS,
  );
  const failing = metrics.gauge('audit_sink_failing', '1 while a backend is not accepting events.', [
    'backend',
  ]);
  const writer = metrics.gauge('audit_sink_file_writer', '1 on the replica that writes the file.', []);
  const rotations = metrics.counter('audit_sink_rotations_total', 'Rotations of the file.', []);
  const requests = metrics.counter(
    'audit_sink_webhook_requests_total',
    'Requests to the webhook, by response.',
    ['answer'],
  );
  const ingested = metrics.counter('audit_sink_ingest_requests_total', 'EventLists received, by response.', [
    'code',
  ]);
  const getFlow = (backend: string) => metrics.flow('audit_backend', backend);
  // A backend retries within its batch, so its reader never sees these failures.
  const retrying = new Set<string>();
  const markRecovered = (backend: string) => {
    retrying.delete(backend);
    getFlow(backend).recordRecovery();
  };
  return {
    /** Initializes the counters that alerts depend on, because a series that begins at 1 shows no increase. */
    initCounters(backends: readonly string[]) {
      for (const backend of AUDIT_BACKENDS.filter((name) => backends.includes(name))) {
        for (const outcome of OUTCOMES) eventsTotal.inc({ backend, outcome }, 0);
        for (const code of CODES) errors.inc({ backend, code }, 0);
        for (const reason of GAP_REASONS[backend]) {
          gaps.inc({ backend, reason }, 0);
          dropped.inc({ backend, reason }, 0);
        }
        failing.set({ backend }, 0);
      }
    },
    batchProcessed(backend: string, count: number, delayMs: number) {
      sizes.observe({ backend }, count);
      delays.observe({ backend }, Math.max(0, delayMs) / 1000);
    },
    countWebhookRecords: () => sumCounter(eventsTotal, { backend: 'webhook', outcome: 'taken' }),
    countEvents(backend: string, outcome: Outcome, count: number) {
      if (count > 0) eventsTotal.inc({ backend, outcome }, count);
    },
    countBatchFailure: (backend: string, { code }: ColonnadeError) => errors.inc({ backend, code }),
    batchFailed(backend: string, error: ColonnadeError, attempt: number) {
      if (retrying.has(backend)) getFlow(backend).recordFailure(error, RETRY_MS);
      logger.warn({ backend, code: error.code, attempt, err: error }, 'a batch failed and will be retried');
    },
    backendFailing(backend: string, error: unknown) {
      failing.set({ backend }, 1);
      errors.inc({ backend, code: 'unavailable' });
      retrying.add(backend);
      getFlow(backend).recordFailure(error, RETRY_MS);
      logger.error({ backend, err: error }, 'the backend is not accepting events');
    },
    retryFailed: (backend: string, error: unknown) => getFlow(backend).recordFailure(error, RETRY_MS),
    backendRecovered(backend: string) {
      markRecovered(backend);
      failing.set({ backend }, 0);
      logger.info({ backend }, 'the backend is accepting events again');
    },
    gapWritten(gap: AuditGap) {
      gaps.inc({ backend: gap.backend, reason: gap.reason });
      dropped.inc({ backend: gap.backend, reason: gap.reason }, gap.count);
      const cause = `a gap record takes their place (${gap.reason}), which "colonnade audit find --verb gap" shows`;
      getFlow(gap.backend).recordDrops(gap.count, cause);
      logger.error({ ...gap }, 'gap record written');
    },
    gapRefused(gap: Pick<AuditGap, 'backend' | 'from' | 'to'>) {
      failing.set({ backend: gap.backend }, 1);
      const reason = `records ${gap.from} to ${gap.to} are gone; set AUDIT_LOG_ACCEPT_GAP_TO to continue`;
      getFlow(gap.backend).recordFailure(reason, Number.POSITIVE_INFINITY);
      logger.error(
        { ...gap },
        'records missing from this file are no longer in the stream; set AUDIT_LOG_ACCEPT_GAP_TO to continue',
      );
    },
    deadLetter(backend: string, seq: number, reason: string, detail: string) {
      eventsTotal.inc({ backend, outcome: 'dead' });
      getFlow(backend).recordDrops(
        1,
        `it became a dead letter (${reason}), which "colonnade audit dead" lists`,
      );
      logger.error({ backend, seq, reason, detail }, 'dead letter stored');
    },
    becameWriter(file: string, found: string, seq: number) {
      writer.set(1);
      markRecovered('file');
      failing.set({ backend: 'file' }, 0);
      logger.info({ file, found, seq }, 'writing the file');
    },
    waitingForLock(file: string) {
      writer.set(0);
      markRecovered('file');
      logger.info({ file }, 'another replica is writing the file');
    },
    lockLost: (file: string) =>
      logger.error({ file }, 'the lock file was removed; audit-sink cannot write without it'),
    fileRotated(file: string) {
      rotations.inc();
      logger.info({ file }, 'file rotated');
    },
    fileReplaced: (how: string) => logger.warn({ how }, 'another program changed the file'),
    filesRemoved: (files: readonly string[]) => {
      if (files.length > 0) logger.info({ files }, 'rotated files removed');
    },
    pruneFailed: (error: unknown) =>
      logger.warn({ err: error }, 'rotated files could not be compressed or removed'),
    anchorFailed: (error: unknown) =>
      logger.warn({ err: error }, 'the anchor of the hash chain could not be stored in NATS'),
    setLag(backend: string, count: number, ratio: number) {
      lag.set({ backend }, count);
      backlog.set({ backend }, ratio);
    },
    backlogAlert(backend: string, waiting: number, ratio: number) {
      logger.error({ backend, waiting, ratio }, 'the backlog is near its limit');
    },
    alertPublishFailed: (error: unknown) =>
      logger.warn({ err: error }, 'an alert cannot be published; trying again'),
    kubeconfigInvalid: (error: unknown) =>
      logger.error({ err: error }, "the webhook's kubeconfig cannot be used"),
    credentialsUnencrypted: () =>
      logger.warn({}, "the webhook's credentials are sent without TLS: use https:// in its kubeconfig"),
    lagUnknown: (error: unknown) => logger.warn({ err: error }, 'the state of the stream is unknown'),
    webhookResponded: (answer: string) => requests.inc({ answer }),
    webhookExplainedError: (status: number, response: string) =>
      logger.warn({ status, response }, 'the webhook answered with an error'),
    ingestResponded: (code: number) => ingested.inc({ code: String(code) }),
    ingestTlsRefused: (error: unknown) =>
      logger.error(
        { err: error },
        "the ingest endpoint's TLS files were refused; the previous ones stay in use",
      ),
    ingestAborted(cluster: string) {
      ingested.inc({ code: 'aborted' });
      logger.warn({ cluster }, 'the sender aborted its request');
    },
    ingestFailed(error: unknown, status: number) {
      if (status >= 500) metrics.flow('http').recordFailure(error);
      logger.warn({ err: error }, 'an EventList was refused');
    },
  };
}
