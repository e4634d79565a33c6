import { ColonnadeError } from '@colonnade/contracts';
import { type Logger, type Metrics, sumCounter } from '@colonnade/service-kit';
import { logUnlessOutage } from '@colonnade/service-kit/jobs';
import { createRateLimiter } from '@colonnade/service-kit/rate-limiter';
import type { StreamViolation } from './bridge/functions.ts';
import type { EntryOutcome } from './bridge/handle-entry.ts';
import type { BridgeEntry } from './bridge/messages.ts';
import type { SaltBoxOutcome, SaltBoxRequest } from './salt-box/handle-message.ts';
import type { DropReason } from './salt-box/listener.ts';

/** The events that an operator may want to see. Each function writes a log line and updates metrics. */
export type Telemetry = ReturnType<typeof createTelemetry>;

/** Codes that indicate a problem in Colonnade rather than in the request. */
const SERVER_ERROR_CODES: ReadonlySet<string> = new Set([
  'unavailable',
  'kms_unavailable',
  'kms_refused',
  'internal',
  'lost',
]);

/** Codes for a request that was rightly refused. Any other failure counts against the master's merges. */
const REFUSAL_CODES: ReadonlySet<string> = new Set([
  'bad_request',
  'forbidden',
  'unknown_minion',
  'unknown_secret',
  'stale_inventory',
]);

const WARN_INTERVAL_MS = 1000;

export function createTelemetry(logger: Logger, metrics: Metrics) {
  const counters = createRequestMetrics(metrics);
  return {
    ...createRequestTelemetry(logger, metrics, counters),
    flow: metrics.flow,
    countRequests: () => sumCounter(counters.requests),
    ...createSealTelemetry(metrics),
    ...createRedisTelemetry(logger, metrics),
    ...createEstateTelemetry(metrics),
    saltBox: createSaltBoxTelemetry(logger, metrics, counters),
    outcomeDropped: () =>
      metrics.flow('outcomes').recordDrops(1, 'pillar-api has not taken the earlier ones'),
    outcomesWaiting: (count: number) => metrics.flow('outcomes').setQueueLength(count),
    jobFailed: (job: string, error: unknown) => logUnlessOutage(logger, job, error),
  };
}

type RequestMetrics = ReturnType<typeof createRequestMetrics>;

/** The metrics that the bridge and Salt.Box's channel share, so that the same alerts cover both. */
function createRequestMetrics(metrics: Metrics) {
  const requests = metrics.counter('merger_requests_total', 'Requests from masters, by result.', ['code']);
  const seconds = metrics.histogram(
    'merger_request_seconds',
    'Time from reading a request to sending its reply.',
    ['code'],
  );
  const claimed = metrics.counter('merger_claimed_total', 'Requests taken over from another merger.', []);
  const recordFailure = (master: string, code: string, error: ColonnadeError | undefined): void => {
    if (REFUSAL_CODES.has(code)) return;
    const reason = error?.message ?? 'the master had stopped waiting';
    metrics
      .flow('merges', master)
      .recordFailure(
        new ColonnadeError(error?.code ?? 'unavailable', `${reason} (${code})`, { cause: error }),
      );
  };
  return { requests, seconds, claimed, recordFailure };
}

function createRequestTelemetry(
  logger: Logger,
  metrics: Metrics,
  { requests, seconds, claimed, recordFailure }: RequestMetrics,
) {
  const backlog = metrics.gauge(
    'merger_backlog_seconds',
    'Longest recent wait of a request, in Redis and then for memory.',
    [],
  );
  const reserved = metrics.gauge('merger_reserved_bytes', 'Memory reserved by the merges in progress.', []);
  const refusals = metrics.counter('merger_refusals_total', 'Refused merges submitted to the audit log.', [
    'code',
  ]);
  const busRequests = metrics.counter('merger_bus_requests_total', 'Requests on the bus.', [
    'endpoint',
    'code',
  ]);
  return {
    outcome({ entry, code, durationMs, error, wasAnswered }: EntryOutcome) {
      requests.inc({ code });
      seconds.observe({ code }, durationMs / 1000);
      if (code === 'ok') return;
      const { master, id, deliveries } = entry;
      if (!wasAnswered) recordFailure(master, code, error);
      const fields = {
        code,
        master,
        entry: id,
        deliveries,
        durationMs: Math.round(durationMs),
        reason: error?.message,
      };
      if (code === 'internal') logger.error({ ...fields, err: error }, 'request failed');
      else if (SERVER_ERROR_CODES.has(code)) logger.warn({ ...fields, err: error }, 'request failed');
      else logger.info(fields, 'request refused');
    },
    statusFailed(master: string, { code, message: reason }: ColonnadeError) {
      logger.warn({ code, master, reason }, "master's report failed");
    },
    claimed({ master, id, deliveries }: BridgeEntry) {
      claimed.inc();
      logger.info({ master, entry: id, deliveries }, 'request taken over');
    },
    loadMeasured(longestWaitMs: number, reservedBytes: number) {
      backlog.set(longestWaitMs / 1000);
      reserved.set(reservedBytes);
    },
    mergeRefused: (code: string) => refusals.inc({ code }),
    recordFailed: (error: unknown) => logger.error({ err: error }, 'refusals could not be recorded'),
    handled({ endpoint, code }: { endpoint: string; code: string }) {
      busRequests.inc({ endpoint, code });
    },
  };
}

function createSealTelemetry(metrics: Metrics) {
  const plainRequests = metrics.counter(
    'merger_plain_requests_total',
    'Requests on the bridge that were not sealed.',
    ['master'],
  );
  // `colonnade doctor` reads the metrics only once, so it needs a timestamp to tell whether plain requests are still
  // arriving.
  const lastPlainRequest = metrics.gauge(
    'merger_last_plain_request_timestamp_seconds',
    'Time of the last request that was not sealed.',
    ['master'],
  );
  return {
    plainRequest(master: string) {
      plainRequests.inc({ master });
      lastPlainRequest.setToCurrentTime({ master });
    },
  };
}

const DROP_MESSAGES: Readonly<Record<DropReason, string>> = {
  unreadable: 'it is too long, or has no valid master or reply_to',
  no_token: 'its master has no token',
  overloaded: 'too many requests are open',
};

function createSaltBoxTelemetry(
  logger: Logger,
  metrics: Metrics,
  { requests, seconds, claimed, recordFailure }: RequestMetrics,
) {
  const messages = metrics.counter(
    'merger_salt_box_messages_total',
    "Messages on Salt.Box's channel: `handled`, left to an `other_merger`, or dropped as `unreadable`, `no_token` or `overloaded`.",
    ['outcome'],
  );
  const enabled = metrics.gauge(
    'merger_salt_box_enabled',
    "1 if the merger answers on Salt.Box's channel, which is never encrypted.",
    [],
  );
  // Anyone with access to that Redis can send messages, so each kind of log line is rate limited. The metrics count
  // them all.
  const limiter = createRateLimiter({ perMinute: 6, burst: 10 });
  const getRateLimitedLogger = (kind: string) => (limiter.take(kind).allowed ? logger : undefined);
  return {
    enabled: () => enabled.set(1),
    subscribed: () => getRateLimitedLogger('subscribed')?.info({}, 'Salt.Box channel works'),
    unusable: (reason: string) =>
      getRateLimitedLogger('unusable')?.warn({ reason }, 'Salt.Box channel is not working'),
    countFailed: (reason: string) =>
      getRateLimitedLogger('uncounted')?.warn(
        { reason },
        "cannot check whether Salt.Box still answers: the merger's Redis user needs +pubsub|numsub",
      ),
    dropped(reason: DropReason, fields: object) {
      messages.inc({ outcome: reason });
      // A missing token is not a drop, because another merger may have it. An unreadable message is not a request.
      if (reason === 'overloaded') metrics.flow('salt_box').recordDrops(1, DROP_MESSAGES[reason]);
      if (reason === 'no_token') metrics.flow('salt_box').recordFailure(DROP_MESSAGES[reason]);
      getRateLimitedLogger(`dropped ${reason}`)?.warn(
        fields,
        `Salt.Box request dropped: ${DROP_MESSAGES[reason]}`,
      );
    },
    takenOver({ master }: Pick<SaltBoxRequest, 'master'>) {
      claimed.inc();
      getRateLimitedLogger('taken over')?.info({ master }, 'Salt.Box request taken over');
    },
    ended(
      { master, startedMs }: Pick<SaltBoxRequest, 'master' | 'startedMs'>,
      { code, error }: SaltBoxOutcome,
    ) {
      messages.inc({ outcome: code === 'other_merger' ? code : 'handled' });
      if (code === 'other_merger') return;
      const durationMs = performance.now() - startedMs;
      requests.inc({ code });
      seconds.observe({ code }, durationMs / 1000);
      if (code === 'ok') return;
      recordFailure(master, code, error);
      const fields = { code, master, durationMs: Math.round(durationMs), reason: error?.message };
      if (code === 'internal')
        getRateLimitedLogger(code)?.error({ ...fields, err: error }, 'Salt.Box request failed');
      else if (SERVER_ERROR_CODES.has(code))
        getRateLimitedLogger(code)?.warn({ ...fields, err: error }, 'Salt.Box request failed');
      else getRateLimitedLogger(code)?.info(fields, 'Salt.Box request refused');
    },
  };
}

function createRedisTelemetry(logger: Logger, metrics: Metrics) {
  const usable = metrics.gauge('merger_redis_usable', '1 while the bridge can use its Redis.', []);
  let warnedAtMs = Number.NEGATIVE_INFINITY;
  const redisErrors = metrics.counter('merger_redis_faults_total', 'Errors on the connection to Redis.', []);
  const streamRepairs = metrics.counter(
    'merger_stream_faults_total',
    'Request streams that had to be repaired.',
    ['kind'],
  );
  const dropped = metrics.counter(
    'merger_dropped_total',
    'Entries dropped while repairing request streams.',
    ['kind'],
  );
  return {
    streamRepaired({ master, kind, dropped: entries }: StreamViolation) {
      streamRepairs.inc({ kind });
      dropped.inc({ kind }, entries);
      metrics.flow('merges', master).recordDrops(entries, `its stream in Redis had to be repaired (${kind})`);
      logger.warn({ master, kind, dropped: entries }, 'request stream repaired');
    },
    prepared() {
      usable.set(1);
      logger.info({}, 'bridge works');
    },
    refused(reason: string) {
      usable.set(0);
      logger.error({ reason }, 'bridge does not work with this Redis');
    },
    warned: (reason: string) => logger.warn({ reason }, 'this Redis needs attention'),
    lost(reason: string) {
      usable.set(0);
      logger.warn({ reason }, 'bridge stopped');
    },
    redisFailed(error: Error) {
      redisErrors.inc();
      // An outage produces many identical errors, so limit the logging.
      if (performance.now() - warnedAtMs < WARN_INTERVAL_MS) return;
      warnedAtMs = performance.now();
      logger.warn({ reason: error.message }, 'redis fault');
    },
  };
}

function createEstateTelemetry(metrics: Metrics) {
  const seconds = metrics.histogram('merger_estate_read_seconds', 'Duration of a store read.', []);
  const pieces = metrics.counter(
    'merger_estate_pieces_total',
    'Pieces read from the store rather than the cache.',
    [],
  );
  const cleared = metrics.counter('merger_estate_cleared_total', 'Times the whole cache was dropped.', []);
  return {
    estateRead({
      keys,
      durationMs,
      cleared: wasCleared,
    }: {
      keys: number;
      durationMs: number;
      cleared: boolean;
    }) {
      seconds.observe(durationMs / 1000);
      pieces.inc(keys);
      if (wasCleared) cleared.inc();
    },
  };
}
