import type { ColonnadeError, DeadLetterReason } from '@colonnade/contracts';
import type { RewrapProgress } from '@colonnade/estate-store';
import type { LoggedClaims } from '@colonnade/identity';
import { type Logger, type Metrics, sumCounter } from '@colonnade/service-kit';
import { logUnlessOutage } from '@colonnade/service-kit/jobs';
import { createRateLimiter } from '@colonnade/service-kit/rate-limiter';
import { createDeliveryTelemetry } from './delivery-telemetry.ts';
import { createHealthTelemetry } from './health-telemetry.ts';

/** One function per event, which writes both its log line and its metric. Keep the cardinality of labels low. */
export type Telemetry = ReturnType<typeof createTelemetry>;

export function createTelemetry(logger: Logger, metrics: Metrics) {
  const labels = ['method', 'route', 'status'] as const;
  const requests = metrics.counter('api_http_requests_total', 'HTTP requests answered', labels);
  const requestSeconds = metrics.histogram('api_http_request_seconds', 'Time to answer a request', [
    'method',
    'route',
  ]);
  const busRequests = metrics.counter('api_bus_requests_total', 'Requests on the bus', ['endpoint', 'code']);
  const suppressedDenials = metrics.counter(
    'api_denials_suppressed_total',
    'Denied requests beyond the rate limit, which get no audit record of their own',
    ['kind'],
  );
  const trimmedVersions = metrics.counter('api_history_trimmed_total', 'Old versions removed', []);
  const rewraps = metrics.counter('api_rewrap_values_total', 'Stored values rewrapped', ['outcome']);
  const rewrapLeft = metrics.gauge(
    'api_rewrap_left',
    'Values encrypted with older keys, at the last count',
    [],
  );
  const failedInventories = metrics.counter('api_inventories_failed_total', 'Inventories refused', [
    'outcome',
  ]);
  const tokenExpiry = metrics.gauge(
    'api_token_expiry_seconds',
    'Unix time at which a token expires, for tokens that expire within 14 days',
    ['token'],
  );
  const relay = createRelayTelemetry(logger, metrics);
  return {
    ...relay,
    ...createPublishTelemetry(logger, metrics),
    healthChecked: createHealthTelemetry(metrics),
    delivery: createDeliveryTelemetry(logger, metrics),
    countRequests: () => sumCounter(requests),
    requestAnswered(fields: {
      method: string;
      route: string;
      status: number;
      durationMs: number;
      requestId: string;
    }): void {
      const { method, route, status, durationMs, requestId } = fields;
      requests.inc({ method, route, status: String(status) });
      requestSeconds.observe({ method, route }, durationMs / 1000);
      const level = status >= 500 ? 'warn' : 'debug';
      logger[level](
        { method, route, status, durationMs: Math.round(durationMs), requestId },
        'request answered',
      );
    },
    serverError: (error: ColonnadeError) => metrics.flow('http').recordFailure(error),
    membershipsRepaired(changed: number): void {
      if (changed > 0) logger.info({ changed }, 'repaired rule-based memberships');
    },
    denialSuppressed(fields: { kind: 'address' | 'user' }): void {
      suppressedDenials.inc(fields);
    },
    suppressionAuditFailed(fields: { total: number; error: unknown }): void {
      logger.error(
        { total: fields.total, err: fields.error },
        'could not write the audit record for suppressed denials',
      );
    },
    inventoryFailed(outcome: 'told' | 'suppressed'): void {
      failedInventories.inc({ outcome });
    },
    changesFailed(error: unknown): void {
      logger.warn({ err: error }, 'cannot read changes from the store');
    },
    taskStatesFailed(error: unknown): void {
      logger.warn({ err: error }, 'the list of active tasks could not be published');
    },
    taskWithoutIdentity(fields: { task: string; code: string }): void {
      logger.info(fields, 'a task was created without an identity');
    },
    requestFailed(fields: { requestId: string; error: unknown }): void {
      logger.error({ requestId: fields.requestId, err: fields.error }, 'request failed');
    },
    busRequestHandled(fields: { endpoint: string; code: string; durationMs: number }): void {
      busRequests.inc({ endpoint: fields.endpoint, code: fields.code });
    },
    historyTrimmed(fields: { removed: number; finished: boolean }): void {
      trimmedVersions.inc({}, fields.removed);
      if (fields.removed > 0) logger.info(fields, 'old versions removed');
    },
    rewrapped(fields: { swapped: number; failed: number }): void {
      rewraps.inc({ outcome: 'ok' }, fields.swapped);
      rewraps.inc({ outcome: 'failed' }, fields.failed);
    },
    rewrapValueFailed(fields: { pid: string; code: string; kid: string }): void {
      logger.warn(fields, 'a stored value cannot be decrypted, so it was not rewrapped');
    },
    rewrapLeft(fields: { left: number }): void {
      rewrapLeft.set(fields.left);
    },
    rewrapEnded({ kid, rewrapped, failed, left }: RewrapProgress): void {
      logger.info({ kid, rewrapped, failed, left }, 'stored values rewrapped');
    },
    rewrapFailed(fields: { error: { code: string } }): void {
      logger.warn({ err: fields.error }, 'stored values could not be rewrapped; retrying');
    },
    barredKeyInUse(fields: { error: { code: string } }): void {
      logger.warn(
        { err: fields.error },
        'values are stored under a barred key version: lower the minimum version',
      );
    },
    historyTrimFailed(fields: { error: { code: string } }): void {
      logger.warn({ err: fields.error }, 'old versions could not be removed');
    },
    bootstrapped(fields: { tokenId: string }): void {
      logger.info(fields, 'first admin token registered');
    },
    tokensExpiringSoon(expiries: readonly { id: string; atMs: number }[]): void {
      tokenExpiry.reset();
      for (const { id, atMs } of expiries) tokenExpiry.set({ token: id }, atMs / 1000);
    },
    jobFailed: (job: string, error: unknown) => logUnlessOutage(logger, job, error),
    issuerFailed(reason: string): void {
      logger.warn({ why: reason }, 'a sign-in failed at the issuer');
    },
    signInFailed(
      fields: LoggedClaims & { requestId: string | undefined; rule: string | undefined; why: string },
    ): void {
      logger.warn(fields, 'a sign-in failed');
    },
    importsSwept(fields: { swept: number }): void {
      logger.info(fields, 'unfinished imports removed');
    },
    minionRegistered(fields: { master: string; minionId: string }): void {
      logger.info(fields, 'minion registered on its first request');
    },
  };
}

function createPublishTelemetry(logger: Logger, metrics: Metrics) {
  const serviceEvents = metrics.counter('api_service_events_total', 'Events published by services', [
    'outcome',
  ]);
  const published = metrics.counter('api_events_published_total', 'Events stored for each service', [
    'publisher',
  ]);
  const refused = metrics.counter('api_events_refused_total', 'Events refused for each service', [
    'publisher',
    'reason',
  ]);
  const dropLogLimiter = createRateLimiter({ burst: 1, perMinute: 6 });
  const eventsRefused = (
    publisher: string,
    count: number,
    refusal: Pick<ColonnadeError, 'code'> & { reason?: string | undefined },
  ): void => refused.inc({ publisher, reason: refusal.reason ?? refusal.code }, count);
  return {
    eventPublished: (publisher: string): void => published.inc({ publisher }),
    eventsRefused,
    serviceEvent(outcome: 'stored' | 'duplicate' | 'stream_full' | DeadLetterReason): void {
      serviceEvents.inc({ outcome });
    },
    publishesDropped(sender: string, count: number, error: ColonnadeError): void {
      eventsRefused(sender, count, error);
      metrics.flow('publish', sender).recordDrops(count, error);
      if (count > 1 || dropLogLimiter.take(sender).allowed)
        logger.warn({ sender, count, code: error.code, why: error.message }, 'dropping plain NATS publishes');
    },
  };
}

function createRelayTelemetry(logger: Logger, metrics: Metrics) {
  const published = metrics.counter('api_relay_published_total', 'Events acknowledged by the stream', [
    'duplicate',
  ]);
  const failures = metrics.counter('api_relay_failures_total', 'Failed attempts to publish the outbox', [
    'code',
  ]);
  const leading = metrics.gauge('api_relay_leading', '1 on the process that publishes the outbox', []);
  const rows = metrics.gauge('api_outbox_rows', 'Events waiting in the outbox, counted up to 1000', []);
  const age = metrics.gauge('api_outbox_oldest_age_seconds', 'Age of the oldest event in the outbox', []);
  return {
    relayed(fields: { duplicate: boolean }): void {
      published.inc({ duplicate: String(fields.duplicate) });
    },
    countRelayFailure({ code }: { code: string }): void {
      failures.inc({ code });
    },
    relayFailed(fields: { error: { code: string }; retryInMs: number }): void {
      logger.warn({ err: fields.error, retryInMs: fields.retryInMs }, 'the outbox could not be published');
    },
    relayLeaseChanged(fields: { fence: number | undefined }): void {
      leading.set(fields.fence === undefined ? 0 : 1);
      logger.info(fields, fields.fence === undefined ? 'relay lease given up' : 'relay lease taken');
    },
    outboxMeasured(fields: { rows: number; oldestAgeMs: number }): void {
      rows.set(fields.rows);
      age.set(fields.oldestAgeMs / 1000);
    },
  };
}
