import type { ColonnadeError, DeadLetterReason } from '@colonnade/contracts';
import type { RewrapProgress } from '@colonnade/estate-store';
import type { SeenClaims } from '@colonnade/identity';
import { type Logger, type Metrics, totalOf } from '@colonnade/service-kit';
import { logUnlessOutage } from '@colonnade/service-kit/jobs';
import { createRateLimiter } from '@colonnade/service-kit/rate-limiter';
import { createDeliveryTelemetry } from './delivery-telemetry.ts';
import { createHealthTelemetry } from './health-telemetry.ts';

/** One function per event, which writes both its log line and its metric. Keep the cardinality of labels low. */
export type Events = ReturnType<typeof createEvents>;

export function createEvents(logger: Logger, metrics: Metrics) {
  const labels = ['method', 'route', 'status'] as const;
  const requests = metrics.counter('api_http_requests_total', 'HTTP requests answered', labels);
  const seconds = metrics.histogram('api_http_request_seconds', 'Time to answer a request', [
    'method',
    'route',
  ]);
  const bus = metrics.counter('api_bus_requests_total', 'Requests on the bus', ['endpoint', 'code']);
  const suppressed = metrics.counter(
    'api_denials_suppressed_total',
    'Denied requests beyond the rate limit, which get no audit record of their own',
    ['kind'],
  );
  const trimmed = metrics.counter('api_history_trimmed_total', 'Old versions removed', []);
  const rewraps = metrics.counter('api_rewrap_values_total', 'Stored values rewrapped', ['outcome']);
  const rewrapLeft = metrics.gauge(
    'api_rewrap_left',
    'Values encrypted with older keys, at the last count',
    [],
  );
  const inventories = metrics.counter('api_inventories_failed_total', 'Inventories refused', ['outcome']);
  const tokenEnds = metrics.gauge(
    'api_token_expiry_seconds',
    'Unix time at which a token expires, for tokens that expire within 14 days',
    ['token'],
  );
  const relay = createRelayEvents(logger, metrics);
  return {
    ...relay,
    ...createPublishEvents(logger, metrics),
    examined: createHealthTelemetry(metrics),
    delivery: createDeliveryTelemetry(logger, metrics),
    countRequests: () => totalOf(requests),
    answered(e: {
      method: string;
      route: string;
      status: number;
      durationMs: number;
      requestId: string;
    }): void {
      const { method, route, status, durationMs, requestId } = e;
      requests.inc({ method, route, status: String(status) });
      seconds.observe({ method, route }, durationMs / 1000);
      const level = status >= 500 ? 'warn' : 'debug';
      logger[level](
        { method, route, status, durationMs: Math.round(durationMs), requestId },
        'request answered',
      );
    },
    serverError: (error: ColonnadeError) => metrics.flow('http').failed(error),
    membershipsSettled(changed: number): void {
      if (changed > 0) logger.info({ changed }, 'repaired rule-based memberships');
    },
    denialSuppressed(e: { kind: 'address' | 'user' }): void {
      suppressed.inc(e);
    },
    suppressedUnrecorded(e: { total: number; error: unknown }): void {
      logger.error(
        { total: e.total, err: e.error },
        'could not write the audit record for suppressed denials',
      );
    },
    inventoryFailed(outcome: 'told' | 'suppressed'): void {
      inventories.inc({ outcome });
    },
    changesFailed(error: unknown): void {
      logger.warn({ err: error }, 'cannot read changes from the store');
    },
    taskStatesFailed(error: unknown): void {
      logger.warn({ err: error }, 'the list of active tasks could not be published');
    },
    taskWithoutIdentity(e: { task: string; code: string }): void {
      logger.info(e, 'a task was created without an identity');
    },
    faulted(e: { requestId: string; error: unknown }): void {
      logger.error({ requestId: e.requestId, err: e.error }, 'request failed');
    },
    busHandled(e: { endpoint: string; code: string; durationMs: number }): void {
      bus.inc({ endpoint: e.endpoint, code: e.code });
    },
    historyTrimmed(e: { removed: number; finished: boolean }): void {
      trimmed.inc({}, e.removed);
      if (e.removed > 0) logger.info(e, 'old versions removed');
    },
    rewrapped(e: { swapped: number; failed: number }): void {
      rewraps.inc({ outcome: 'ok' }, e.swapped);
      rewraps.inc({ outcome: 'failed' }, e.failed);
    },
    rewrapFaulty(e: { pid: string; code: string; kid: string }): void {
      logger.warn(e, 'a stored value cannot be decrypted, so it was not rewrapped');
    },
    rewrapLeft(e: { left: number }): void {
      rewrapLeft.set(e.left);
    },
    rewrapEnded({ kid, rewrapped, failed, left }: RewrapProgress): void {
      logger.info({ kid, rewrapped, failed, left }, 'stored values rewrapped');
    },
    rewrapFailed(e: { error: { code: string } }): void {
      logger.warn({ err: e.error }, 'stored values could not be rewrapped; retrying');
    },
    keysReopened(e: { error: { code: string } }): void {
      logger.warn(
        { err: e.error },
        'values are stored under a barred key version: lower the minimum version',
      );
    },
    historyTrimFailed(e: { error: { code: string } }): void {
      logger.warn({ err: e.error }, 'old versions could not be removed');
    },
    bootstrapped(e: { tokenId: string }): void {
      logger.info(e, 'first admin token registered');
    },
    tokensEndSoon(ends: readonly { id: string; atMs: number }[]): void {
      tokenEnds.reset();
      for (const { id, atMs } of ends) tokenEnds.set({ token: id }, atMs / 1000);
    },
    jobFailed: (job: string, error: unknown) => logUnlessOutage(logger, job, error),
    issuerFailed(why: string): void {
      logger.warn({ why }, 'a sign-in failed at the issuer');
    },
    signInFailed(
      e: SeenClaims & { requestId: string | undefined; rule: string | undefined; why: string },
    ): void {
      logger.warn(e, 'a sign-in failed');
    },
    importsSwept(e: { swept: number }): void {
      logger.info(e, 'unfinished imports removed');
    },
    minionRegistered(e: { master: string; minionId: string }): void {
      logger.info(e, 'minion registered on its first request');
    },
  };
}

function createPublishEvents(logger: Logger, metrics: Metrics) {
  const ofServices = metrics.counter('api_service_events_total', 'Events published by services', ['outcome']);
  const published = metrics.counter('api_events_published_total', 'Events stored for each service', [
    'publisher',
  ]);
  const refused = metrics.counter('api_events_refused_total', 'Events refused for each service', [
    'publisher',
    'reason',
  ]);
  const dropLines = createRateLimiter({ burst: 1, perMinute: 6 });
  const eventsRefused = (
    publisher: string,
    count: number,
    why: Pick<ColonnadeError, 'code'> & { reason?: string | undefined },
  ): void => refused.inc({ publisher, reason: why.reason ?? why.code }, count);
  return {
    eventPublished: (publisher: string): void => published.inc({ publisher }),
    eventsRefused,
    serviceEvent(outcome: 'stored' | 'duplicate' | 'stream_full' | DeadLetterReason): void {
      ofServices.inc({ outcome });
    },
    publishesDropped(sender: string, count: number, error: ColonnadeError): void {
      eventsRefused(sender, count, error);
      metrics.flow('publish', sender).dropped(count, error);
      if (count > 1 || dropLines.take(sender).allowed)
        logger.warn({ sender, count, code: error.code, why: error.message }, 'dropping plain NATS publishes');
    },
  };
}

function createRelayEvents(logger: Logger, metrics: Metrics) {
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
    relayed(e: { duplicate: boolean }): void {
      published.inc({ duplicate: String(e.duplicate) });
    },
    countRelayFailure({ code }: { code: string }): void {
      failures.inc({ code });
    },
    relayFailed(e: { error: { code: string }; retryInMs: number }): void {
      logger.warn({ err: e.error, retryInMs: e.retryInMs }, 'the outbox could not be published');
    },
    relayLeads(e: { fence: number | undefined }): void {
      leading.set(e.fence === undefined ? 0 : 1);
      logger.info(e, e.fence === undefined ? 'relay lease given up' : 'relay lease taken');
    },
    outboxSeen(e: { rows: number; oldestAgeMs: number }): void {
      rows.set(e.rows);
      age.set(e.oldestAgeMs / 1000);
    },
  };
}
