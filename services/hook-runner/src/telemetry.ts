import type { ColonnadeError } from '@colonnade/contracts';
import type { Logger, Metrics } from '@colonnade/service-kit';
import { createRateLimiter } from '@colonnade/service-kit/rate-limiter';
import type { GenerationBackoff } from './generation/retry-delays.ts';
import type { Stopwatch } from './generation/step-times.ts';
import type { HookEventName } from './run/hook-events.ts';
import type { HookResult, RunListener, RunResult } from './run/run-hooks.ts';
import type { GenerationRecord, MinionRetry } from './store/generation-store.ts';

/** The events that an operator may want to see. Each function writes a log line and updates a metric. */
export type Telemetry = ReturnType<typeof createTelemetry>;

/** A log line shows at most this many items of a list, plus the total. The history has the full list. */
const MAX_LOGGED_ITEMS = 20;
/** How long an interrupted generation still counts as failing while it waits to be retried. */
const INTERRUPTED_RETRY_MS = 30_000;
const DURATION_BUCKETS = [0.005, 0.025, 0.1, 0.5, 1, 2, 5, 20, 30, 60, 120, 300];

export function createTelemetry(logger: Logger, metrics: Metrics, generationLevel?: string) {
  return {
    flow: metrics.flow,
    ...createHookTelemetry(logger, metrics),
    ...createGenerationTelemetry(
      generationLevel === undefined ? logger : logger.child({}, { level: generationLevel }),
      metrics,
    ),
    ...createStandbyTelemetry(logger),
    ...createServiceTelemetry(logger, metrics),
  };
}

function createHookTelemetry(logger: Logger, metrics: Metrics) {
  const runs = metrics.counter('hook_runs_total', 'Hook runs, by event and status.', ['event', 'status']);
  const hooks = metrics.counter('hooks_total', 'Hooks, by outcome.', ['event', 'status']);
  const seconds = metrics.histogram('hook_seconds', 'Duration of each hook.', ['event'], DURATION_BUCKETS);
  const slow = metrics.counter('hooks_slow_total', 'Hooks that exceeded their warning timeout.', ['event']);
  const dropped = metrics.counter(
    'hook_output_dropped_bytes_total',
    'Bytes of hook output dropped for exceeding the limit.',
    ['event'],
  );
  /** For each hook, the number of runs that are past their warning timeout. */
  const overdue = new Map<string, number>();
  const countOverdue = (name: string, change: 1 | -1) => {
    const count = (overdue.get(name) ?? 0) + change;
    overdue.set(name, count);
    metrics.flow('hook', name).setQueueLength(count);
  };
  return {
    /** Returns the callbacks that log and measure one run. Dispose of them when the run has ended. */
    createRunListener(event: HookEventName, run: string): RunListener & Disposable {
      const logFields = (hook: string) => ({ event, hook, run });
      let slowHook: string | undefined;
      const endWait = () => {
        if (slowHook !== undefined) countOverdue(slowHook, -1);
        slowHook = undefined;
      };
      return {
        [Symbol.dispose]: endWait,
        onIgnored(ignored) {
          for (const { name, why } of ignored)
            logger.debug({ ...logFields(name), why }, 'ignoring a file that is not a hook');
        },
        onHeaderProblem: (hook, fault) =>
          logger.warn({ ...logFields(hook), fault }, 'hook has an invalid header'),
        onUnsafe: (hook, reason) => logger.warn({ ...logFields(hook), why: reason }, 'hook is unsafe'),
        onLine: (hook, stream, line) => logger.info({ ...logFields(hook), stream, line }, 'hook output'),
        onSlow(hook, warnMs) {
          slow.inc({ event });
          slowHook = `${event}/${hook}`;
          countOverdue(slowHook, 1);
          logger.warn({ ...logFields(hook), warnMs }, 'hook has exceeded its warning timeout');
        },
        onEnd(result) {
          endWait();
          hooks.inc({ event, status: result.status });
          seconds.observe({ event }, result.durationMs / 1000);
          if (result.droppedBytes > 0) dropped.inc({ event }, result.droppedBytes);
          logger[getLogLevel(result)]({ ...logFields(result.hook), ...toLogFields(result) }, 'hook ended');
        },
      };
    },
    hadNoHooks: (event: HookEventName) => runs.inc({ event, status: 'ok' }),
    runEnded(event: HookEventName, run: string, subject: string, result: RunResult) {
      runs.inc({ event, status: result.status });
      if (result.results.length === 0 && result.fault === undefined) return;
      const { status, notRun, fault } = result;
      const fields = {
        event,
        run,
        subject,
        status,
        hooks: result.results.length,
        notRun,
        fault: fault?.message,
      };
      logger[status === 'ok' ? 'info' : status === 'warning' ? 'warn' : 'error'](fields, 'hooks ended');
    },
  };
}

function getLogLevel({ status }: HookResult): 'debug' | 'warn' | 'error' {
  if (status === 'ok') return 'debug';
  return status === 'warning' ? 'warn' : 'error';
}

function toLogFields({ status, reason, durationMs, slow, droppedBytes }: HookResult) {
  return { status, reason, durationMs: Math.round(durationMs), slow, droppedBytes };
}

/** Uses the same log namespaces as Rudder: `policy.generation` and `policy.generation.timing`. */
function createGenerationTelemetry(logger: Logger, metrics: Metrics) {
  const generations = metrics.counter('generations_total', 'Generations, by outcome.', ['status']);
  const steps = metrics.histogram(
    'generation_step_seconds',
    'Duration of each step of a generation.',
    ['step'],
    DURATION_BUCKETS,
  );
  const minions = metrics.counter(
    'generation_minions_total',
    'Minions that generations updated or failed to update.',
    ['outcome'],
  );
  const flow = metrics.flow('generations');
  const generationLogger = logger.child({ namespace: 'policy.generation' });
  const timingLogger = logger.child({ namespace: 'policy.generation.timing' });
  return {
    setChangesPending: (isWaiting: boolean) => flow.setQueueLength(Number(isWaiting)),
    generationStarted: (
      generation: string,
      touched: number,
      causes: readonly string[],
      totals: object | undefined,
    ) => generationLogger.info({ generation, ...totals, touched, causes }, 'Start policy generation'),
    generationPlanned: (generation: string, nodes: number) =>
      generationLogger.info({ generation, nodes }, 'Touched nodes will be compiled'),
    /** When `uncompared` is 0, `nodesSoFar` is the total for the generation. */
    writingPolicies: (generation: string, nodes: number, nodesSoFar: number, uncompared: number) =>
      generationLogger.info({ generation, nodes, nodesSoFar, uncompared }, 'Changed nodes will be written'),
    minionReportFailed: (generation: string, err: unknown) =>
      generationLogger.warn(
        { generation, err },
        "Cannot report the minions' states; pillar-api will ask for them",
      ),
    vetoHookReportFailed: (err: unknown) =>
      generationLogger.warn({ err }, 'Cannot report the node-ready hook; waiting for pillar-api'),
    generationPublishFailed: (err: unknown) =>
      generationLogger.warn({ err }, 'Cannot publish the generation event; waiting for NATS'),
    generationEnded(record: GenerationRecord, times: ReturnType<Stopwatch['steps']>) {
      const { id: generation, status, updated, failed, endedAt, reason } = record;
      generations.inc({ status });
      flow.recordRecovery();
      minions.inc({ outcome: 'updated' }, updated.length);
      minions.inc({ outcome: 'failed' }, failed.length);
      for (const [step, ms] of times.steps) {
        steps.observe({ step }, ms / 1000);
        timingLogger.info({ generation, step, ms: Math.round(ms) }, 'Timing summary');
      }
      timingLogger.info(
        { generation, updated: updated.length, ms: Math.round(times.totalMs) },
        'Timing summary, total',
      );
      const failureSample = { failed: failed.slice(0, MAX_LOGGED_ITEMS), failedCount: failed.length };
      const fields = { generation, endedAt, updated: updated.length, ...failureSample, reason };
      if (status === 'finished') generationLogger.info(fields, 'Successful policy update');
      else generationLogger.error(fields, 'Policy update failed');
    },
    policiesChecked: (checked: number, total: number, ms: number) =>
      generationLogger.info(
        { checked, of: total, ms: Math.round(ms) },
        'policies on disk compared with the database',
      ),
    policiesUnusable: (minion: string, error: unknown) =>
      generationLogger.error({ minion, err: error }, 'cannot repair the policy folder'),
    policiesDiffer: (minions: readonly string[]) =>
      generationLogger.warn(
        { minions: minions.slice(0, MAX_LOGGED_ITEMS), count: minions.length },
        'policies on disk differ from the database; regenerating them',
      ),
    generationRetryScheduled: (generation: string, { atMostMs, failures }: GenerationBackoff) =>
      generationLogger.warn(
        { generation, failures, ms: Math.round(atMostMs) },
        'Policy generation will be retried after a delay',
      ),
    minionRetriesScheduled: (generation: string, retries: readonly MinionRetry[]) =>
      generationLogger.info(
        {
          generation,
          minions: retries.length,
          ms: Math.round(Math.min(...retries.map(({ delayMs }) => delayMs))),
        },
        'failed minions will be retried after a delay',
      ),
    generationInterrupted(generation: string, error: unknown) {
      generations.inc({ status: 'broken' });
      flow.recordFailure(error, INTERRUPTED_RETRY_MS);
      generationLogger.error(
        { generation, err: error },
        'Policy generation was interrupted and will be retried',
      );
    },
    generationsFailed: (error: unknown) =>
      generationLogger.error({ err: error }, 'Cannot run generations; trying again'),
  };
}

function createStandbyTelemetry(logger: Logger) {
  const logLimiter = createRateLimiter({ burst: 1, perMinute: 1 });
  const warn = (fields: object, message: string): void => {
    if (logLimiter.take(message).allowed) logger.warn(fields, message);
  };
  return {
    standbyOffered: (standby: string, slots: number) =>
      logger.info({ standby, slots }, 'a standby offers to run hooks'),
    hookDiffers: (hook: string) =>
      warn(
        { hook },
        "a hook is missing here or differs from the leader's: install the same file to run it here",
      ),
    sharingFailed: (err: unknown) => warn({ err }, 'cannot share hooks between runners'),
  };
}

function createServiceTelemetry(logger: Logger, metrics: Metrics) {
  const leaderGauge = metrics.gauge('hook_runner_leads', '1 on the replica that runs hooks.', []);
  const eventsTotal = metrics.counter('hook_events_total', 'Events taken from the stream.', ['outcome']);
  const failures = metrics.counter('hook_failures_total', 'Events that failed and will be retried.', [
    'code',
  ]);
  const refreshes = metrics.counter('refresh_minions_total', 'Minions to be refreshed.', ['outcome']);
  const requests = metrics.counter('hook_requests_total', 'Bus requests, by endpoint and result code.', [
    'endpoint',
    'code',
  ]);
  const shortenedLogLimiter = createRateLimiter({ burst: 1, perMinute: 1 });
  return {
    becameLeader(file: string) {
      leaderGauge.set(1);
      logger.info({ file }, 'this runner is the leader');
    },
    leadershipEnded() {
      leaderGauge.set(0);
      // These queues now belong to the next leader.
      for (const name of ['generations', 'refreshes'] as const) metrics.flow(name).setQueueLength(0);
    },
    waitingForLock(file: string) {
      leaderGauge.set(0);
      logger.info({ file }, 'another runner is the leader');
    },
    followingLeader(host: string) {
      leaderGauge.set(0);
      logger.info({ leader: host }, 'standing by for a runner with another state folder');
    },
    leadershipLost(file: string, isLeaseLost: boolean) {
      leaderGauge.set(0);
      const reason = isLeaseLost
        ? 'the lease in NATS could not be renewed'
        : 'another hook-runner took over, or the state files were removed or replaced';
      logger.error({ file }, `no longer the leader: ${reason}`);
    },
    historyShortened: () =>
      shortenedLogLimiter.take('log').allowed &&
      logger.warn(
        'the oldest history was removed to free space in the stream: raise streams.hook_history_mib to keep more',
      ),
    policiesNotShared: (minions: number) =>
      logger.error(
        { minions },
        'no standby can take over, because the accepted policies do not fit in the history stream: raise streams.hook_history_mib and restart hook-runner',
      ),
    failoverEnded: () =>
      logger.warn(
        'no standby can take over, because the history stream is full: if you need one, raise streams.hook_history_mib and restart hook-runner',
      ),
    policiesNotRead: (minion: string, error: unknown) =>
      logger.error(
        { minion, err: error },
        "no standby can take over, because this minion's accepted policies cannot be read: repair or remove its folder, and restart hook-runner",
      ),
    leadershipFailed: (error: unknown) =>
      logger.error({ err: error }, 'cannot become the leader; trying again'),
    historyRestored: (rows: number) => logger.info({ rows }, 'history restored from its copy'),
    copyFailed: (error: unknown) => logger.warn({ err: error }, 'cannot copy the history; trying again'),
    orphanTerminated: (pid: number) =>
      logger.warn({ pid }, 'terminated a hook left behind by an earlier runner'),
    foldersCreated: (folders: readonly string[]) => logger.info({ made: folders }, 'created hook folders'),
    hookMisplaced: (hook: { file: string; meant: string }) =>
      logger.warn(hook, 'hook never runs, because its folder is not named after an event'),
    foldersFailed: (error: unknown) => logger.warn({ err: error }, 'cannot create the hook folders'),
    eventConsumed: (outcome: 'run' | 'known' | 'no hooks', count = 1) => eventsTotal.inc({ outcome }, count),
    eventUnreadable(seq: number, error: unknown) {
      eventsTotal.inc({ outcome: 'unreadable' });
      metrics
        .flow('reader', 'hook-runner')
        .recordDrops(1, `the event ${seq} is unreadable, so its hooks did not run`);
      logger.error({ seq, err: error }, 'skipping an unreadable event');
    },
    eventsExpired(stream: string, count: number) {
      metrics
        .flow('reader', 'hook-runner')
        .recordDrops(count, `they expired or were removed from ${stream} before their hooks ran`);
      logger.error({ stream, count }, 'events expired or were removed before their hooks ran');
    },
    eventFailed(error: ColonnadeError, attempt: number) {
      failures.inc({ code: error.code });
      logger.error({ code: error.code, attempt, err: error }, 'event failed and will be retried');
    },
    eventDeadLettered: (run: string, tries: number) =>
      logger.error({ run, tries }, "an event's hooks kept failing, so it is now a dead letter"),
    retriesFailed: (error: unknown) =>
      logger.error({ err: error }, 'cannot retry an event whose hooks failed'),
    setRefreshesPending: (lists: number) => metrics.flow('refreshes').setQueueLength(lists),
    refreshSent(generation: string, masters: number, minions: number) {
      refreshes.inc({ outcome: 'told' }, minions);
      logger.info({ generation, masters, minions }, 'refresh sent to the masters');
    },
    refreshDropped(generation: string, minions: number) {
      refreshes.inc({ outcome: 'dropped' }, minions);
      metrics.flow('refreshes').recordDrops(minions, 'the masters could not be told in time');
      logger.error({ generation, minions }, 'refresh dropped: it could not be sent to the masters in time');
    },
    refreshUnreadable: (generation: string, lines: number) =>
      logger.error({ generation, lines }, 'skipping invalid lines in a refresh list'),
    refreshFailed: (error: unknown) => logger.warn({ err: error }, 'cannot send a refresh to the masters'),
    pruneFailed: (error: unknown) => logger.warn({ err: error }, 'cannot remove old history'),
    requestHandled: ({ endpoint, code }: { endpoint: string; code: string }) =>
      requests.inc({ endpoint, code }),
  };
}
