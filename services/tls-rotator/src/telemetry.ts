import type { ColonnadeError, ExpiryAlertTimes } from '@colonnade/contracts';
import type { Logger, Metrics } from '@colonnade/service-kit';
import type { ReflectorTelemetry } from './kube/reflector.ts';
import { type SyncTelemetry, TARGET_OUTCOMES } from './secrets/sync.ts';
import { CONDITION_TYPES, type IngressTlsStatus } from './status.ts';

/** The events that an operator may want to see. Each function writes a log line and updates a metric. */
export type Telemetry = ReturnType<typeof createTelemetry>;

/** The longest back-offs, during which a failed watch or pass still counts as failing. */
const WATCH_RETRY_MS = 30_000;
const PASS_RETRY_MS = 60_000;

export function createTelemetry(logger: Logger, metrics: Metrics) {
  return {
    ...createWatchTelemetry(logger, metrics),
    ...createSecretTelemetry(logger, metrics),
    ...createNodeTelemetry(logger, metrics),
    ...createSpoolTelemetry(logger, metrics),
    ...createPassTelemetry(logger, metrics),
    ...createBusTelemetry(metrics),
  };
}

function createWatchTelemetry(
  logger: Logger,
  metrics: Metrics,
): ReflectorTelemetry & {
  leadershipChanged(isLeader: boolean): void;
  leaseFailed(error: ColonnadeError): void;
} {
  const relists = metrics.counter('tls_relists_total', 'Full lists of Kubernetes objects requested.', []);
  const brokenWatches = metrics.counter('tls_watches_broken_total', 'Watches that failed or went silent.', [
    'why',
  ]);
  const leader = metrics.gauge('tls_leader', 'Whether this replica is the leader.', []);
  return {
    relisted: () => relists.inc(),
    watchSilent(path) {
      brokenWatches.inc({ why: 'silent' });
      logger.warn({ path }, 'watch fell silent');
    },
    watchFailed(path, error) {
      brokenWatches.inc({ why: error.code });
      metrics.flow('job', 'watchKubernetes').recordFailure(error, WATCH_RETRY_MS);
      logger.warn({ path, code: error.code, err: error }, 'watch failed');
    },
    leadershipChanged(isLeader) {
      leader.set(isLeader ? 1 : 0);
      logger.info({ leader: isLeader }, 'leadership');
    },
    leaseFailed: (error) => logger.warn({ code: error.code, err: error }, 'lease not renewed'),
  };
}

function createSecretTelemetry(logger: Logger, metrics: Metrics): SyncTelemetry {
  const writes = metrics.counter('tls_secret_writes_total', 'Attempts to write a Secret, by outcome.', [
    'outcome',
  ]);
  return {
    targetMissing: (fields) => logger.debug(fields, 'target missing'),
    targetWritten(fields) {
      writes.inc({ outcome: fields.outcome });
      logger.info(fields, 'target written');
    },
    targetFailed(fields) {
      writes.inc({ outcome: 'failed' });
      logger.warn(fields, 'target failed');
    },
    targetContested(fields) {
      writes.inc({ outcome: 'contested' });
      logger.warn(fields, 'target contested');
    },
  };
}

function createNodeTelemetry(logger: Logger, metrics: Metrics) {
  const steps = metrics.counter(
    'tls_node_steps_total',
    'Steps on control-plane nodes, by step and outcome.',
    ['step', 'outcome'],
  );
  return {
    nodeStep(fields: { node: string; step: string; ms: number }) {
      steps.inc({ step: fields.step, outcome: 'ok' });
      logger.info(fields, 'node step');
    },
    nodeStepFailed(fields: { node: string; step: string; error: ColonnadeError }) {
      const { node, step, error } = fields;
      steps.inc({ step, outcome: error.code });
      logger.warn({ node, step, code: error.code, err: error }, 'node step failed');
    },
    rollingBack: (fields: { node: string; reason: string }) => logger.warn(fields, 'rolling back'),
    rolloutStopped: (fields: { ingresstls: string; node: string; step: string; output: string }) =>
      logger.error(fields, 'rollout stopped'),
  };
}

function createSpoolTelemetry(logger: Logger, metrics: Metrics) {
  const pendingGauge = metrics.gauge(
    'tls_spool_pending',
    'Audit records and events that NATS has not accepted yet.',
    [],
  );
  const lostCounter = metrics.counter('tls_spool_lost_total', 'Audit records and events dropped.', []);
  const spool = metrics.flow('audit_queue');
  let isBusDown = false;
  return {
    pending(count: number) {
      pendingGauge.set(count);
      spool.setQueueLength(count);
      if (count === 0) isBusDown = false;
    },
    lost(count: number, error?: unknown) {
      lostCounter.inc(count);
      spool.recordDrops(count, 'the spool was full');
      if (error !== undefined) spool.recordFailure(error);
      logger.error({ count, err: error }, 'could not save a record to the spool');
    },
    publishFailed(error: ColonnadeError) {
      if (!isBusDown) logger.warn({ code: error.code, err: error }, 'records are waiting for NATS');
      isBusDown = true;
    },
    busUnreachable: (error: unknown) =>
      logger.warn({ err: error }, 'NATS is unreachable: keeping records and events until it is back'),
    servingFailed: (error: unknown) => logger.error({ err: error }, 'cannot serve requests'),
    recordingFailed: (what: string, error: unknown) =>
      logger.warn({ what, err: error }, 'could not record an event or audit entry'),
  };
}

function createBusTelemetry(metrics: Metrics) {
  const requests = metrics.counter('tls_requests_total', 'Requests over the bus, by endpoint and outcome.', [
    'endpoint',
    'code',
  ]);
  return {
    handled: ({ endpoint, code }: { endpoint: string; code: string }) => requests.inc({ endpoint, code }),
  };
}

function createPassTelemetry(logger: Logger, metrics: Metrics) {
  const passes = metrics.counter('tls_passes_total', 'Passes over an IngressTLS, by outcome.', ['outcome']);
  const seconds = metrics.histogram('tls_pass_seconds', 'Duration of a pass.', []);
  const targets = metrics.gauge('tls_targets', 'Secrets of an IngressTLS after its last pass.', [
    'ingresstls',
    'state',
  ]);
  const expiry = metrics.gauge(
    'tls_certificate_expiry_seconds',
    "Earliest expiry of the source's certificates, in seconds since 1970.",
    ['ingresstls'],
  );
  const warning = metrics.gauge(
    'tls_certificate_warning_seconds',
    'Unix time at which the renewal of the source is overdue.',
    ['ingresstls'],
  );
  const urgent = metrics.gauge(
    'tls_certificate_urgent_seconds',
    'Unix time at which `ExpiresSoon` becomes critical, while that is the reason for `Degraded`.',
    ['ingresstls'],
  );
  /** The stages of each IngressTLS's last accepted source. */
  const acceptedStages = new Map<string, ExpiryAlertTimes>();
  const condition = metrics.gauge('tls_condition', '1 if the condition is True.', ['ingresstls', 'type']);
  return {
    passTimed: (ms: number) => seconds.observe(ms / 1000),
    passEnded(name: string) {
      passes.inc({ outcome: 'ok' });
      metrics.flow('rotations', name).recordRecovery();
    },
    recordStatus({
      name,
      status,
      stages,
    }: {
      name: string;
      status: IngressTlsStatus;
      stages: ExpiryAlertTimes | undefined;
    }) {
      for (const [state, count] of Object.entries(status.targets ?? {}))
        targets.set({ ingresstls: name, state }, count);
      for (const { type, status: conditionStatus } of status.conditions ?? [])
        condition.set({ ingresstls: name, type }, conditionStatus === 'True' ? 1 : 0);
      const isExpiring = status.conditions?.some(({ reason }) => reason === 'ExpiresSoon');
      if (stages !== undefined && isExpiring) urgent.set({ ingresstls: name }, stages.urgentAtMs / 1000);
      else urgent.remove({ ingresstls: name });
      if (status.source === undefined) return;
      expiry.set({ ingresstls: name }, Date.parse(status.source.notAfter) / 1000);
      if (stages === undefined) return;
      acceptedStages.set(name, stages);
      warning.set({ ingresstls: name }, stages.warnAtMs / 1000);
      if (stages.warnAtMs <= Date.now())
        logger.warn({ ingresstls: name, notAfter: status.source.notAfter }, 'source expires soon');
    },
    listExpiryStages: () =>
      Array.from(acceptedStages, ([name, stages]) => ({
        name,
        warn_at_ms: stages.warnAtMs,
        urgent_at_ms: stages.urgentAtMs,
      })),
    deletionBlocked: (fields: { name: string; message: string }) =>
      logger.warn(fields, 'deletion is waiting for work on a node to finish'),
    passFailed({ name, error }: { name: string; error: ColonnadeError }) {
      passes.inc({ outcome: error.code });
      metrics.flow('rotations', name).recordFailure(error, PASS_RETRY_MS);
      logger.warn({ ingresstls: name, code: error.code, err: error }, 'pass failed');
    },
    /** Clears the gauges that this process set as leader, so that stale values do not trigger alerts. */
    resetLeaderGauges() {
      for (const gauge of [targets, expiry, warning, urgent, condition]) gauge.reset();
      acceptedStages.clear();
    },
    ingressDeleted(name: string) {
      acceptedStages.delete(name);
      for (const gauge of [expiry, warning, urgent]) gauge.remove({ ingresstls: name });
      for (const state of TARGET_OUTCOMES) targets.remove({ ingresstls: name, state });
      for (const type of CONDITION_TYPES) condition.remove({ ingresstls: name, type });
      logger.info({ ingresstls: name }, 'ingresstls gone');
    },
  };
}
