import type { ColonnadeError } from '@colonnade/contracts';
import type { Logger, Metrics } from '@colonnade/service-kit';
import { createRateLimiter } from '@colonnade/service-kit/rate-limiter';
import type { Pause } from './generation/retry-delays.ts';
import type { Stopwatch } from './generation/step-times.ts';
import type { HookEventName } from './run/hook-events.ts';
import type { HookResult, RunResult, RunWatch } from './run/run-hooks.ts';
import type { Again, GenerationRecord } from './store/generation-store.ts';

/** Everything that happens here and that an operator may want to see: one function each, its log line and its metric. */
export type Telemetry = ReturnType<typeof createTelemetry>;

/** A line of the log names this many items of a list, and their number. The history has all of them. */
const NAMED_MOST = 20;
const HOOK_SECONDS = [0.005, 0.025, 0.1, 0.5, 1, 2, 5, 20, 30, 60, 120, 300];

export function createTelemetry(logger: Logger, metrics: Metrics, generationLevel?: string) {
  return {
    ...hookEvents(logger, metrics),
    ...generationEvents(
      generationLevel === undefined ? logger : logger.child({}, { level: generationLevel }),
      metrics,
    ),
    ...serviceEvents(logger, metrics),
  };
}

function hookEvents(logger: Logger, metrics: Metrics) {
  const runs = metrics.counter('hook_runs_total', 'Runs of the hooks of an event.', ['event', 'status']);
  const hooks = metrics.counter('hooks_total', 'Hooks, by outcome.', ['event', 'status']);
  const seconds = metrics.histogram('hook_seconds', 'Time a hook took.', ['event'], HOOK_SECONDS);
  const slow = metrics.counter('hooks_slow_total', 'Hooks over their warn timeout.', ['event']);
  const dropped = metrics.counter('hook_output_dropped_bytes_total', 'Output over the limit.', ['event']);
  return {
    /** What happens during one run. */
    watchOf(event: HookEventName, run: string): RunWatch {
      const about = (hook: string) => ({ event, hook, run });
      return {
        onIgnored(ignored) {
          for (const { name, why } of ignored) logger.debug({ ...about(name), why }, 'no hook');
        },
        onHeadFault: (hook, fault) => logger.warn({ ...about(hook), fault }, 'hook has an invalid timeout'),
        onUnsafe: (hook, why) => logger.warn({ ...about(hook), why }, 'hook is unsafe'),
        onLine: (hook, stream, line) => logger.info({ ...about(hook), stream, line }, 'hook says'),
        onSlow(hook, warnMs) {
          slow.inc({ event });
          logger.warn({ ...about(hook), warnMs }, 'hook runs longer than its warn timeout');
        },
        onEnd(result) {
          hooks.inc({ event, status: result.status });
          seconds.observe({ event }, result.durationMs / 1000);
          if (result.droppedBytes > 0) dropped.inc({ event }, result.droppedBytes);
          logger[levelOf(result)]({ ...about(result.hook), ...factsOf(result) }, 'hook ended');
        },
      };
    },
    hadNoHooks: (event: HookEventName) => runs.inc({ event, status: 'ok' }),
    ran(event: HookEventName, run: string, subject: string, result: RunResult) {
      runs.inc({ event, status: result.status });
      if (result.results.length === 0 && result.fault === undefined) return;
      const { status, notRun, fault } = result;
      const facts = {
        event,
        run,
        subject,
        status,
        hooks: result.results.length,
        notRun,
        fault: fault?.message,
      };
      logger[status === 'ok' ? 'info' : status === 'warning' ? 'warn' : 'error'](facts, 'hooks ended');
    },
  };
}

/** A debug line for success, a warning for a warning, an error for everything else. */
function levelOf({ status }: HookResult): 'debug' | 'warn' | 'error' {
  if (status === 'ok') return 'debug';
  return status === 'warning' ? 'warn' : 'error';
}

function factsOf({ status, reason, durationMs, slow, droppedBytes }: HookResult) {
  return { status, reason, durationMs: Math.round(durationMs), slow, droppedBytes };
}

/** As Rudder logs them: namespaces `policy.generation` and `policy.generation.timing`. */
function generationEvents(logger: Logger, metrics: Metrics) {
  const generations = metrics.counter('generations_total', 'Generations, by how they ended.', ['status']);
  const steps = metrics.histogram(
    'generation_step_seconds',
    'Duration of each step of a generation.',
    ['step'],
    HOOK_SECONDS,
  );
  const minions = metrics.counter('generation_minions_total', 'Minions of generations.', ['outcome']);
  const general = logger.child({ namespace: 'policy.generation' });
  const timing = logger.child({ namespace: 'policy.generation.timing' });
  return {
    generationBegan: (
      generation: string,
      touched: number,
      causes: readonly string[],
      totals: object | undefined,
    ) => general.info({ generation, ...totals, touched, causes }, 'Start policy generation'),
    generationPlanned: (generation: string, nodes: number) =>
      general.info({ generation, nodes }, 'Touched nodes will be compiled'),
    /** `nodesSoFar` is the total of the generation when `uncompared` is 0. */
    generationWrites: (generation: string, nodes: number, nodesSoFar: number, uncompared: number) =>
      general.info({ generation, nodes, nodesSoFar, uncompared }, 'Changed nodes will be written'),
    generationUnpublished: (err: unknown) =>
      general.warn({ err }, 'The event of a generation waits for NATS'),
    generationEnded(record: GenerationRecord, times: ReturnType<Stopwatch['steps']>) {
      const { id: generation, status, updated, failed, endedAt, reason } = record;
      generations.inc({ status });
      minions.inc({ outcome: 'updated' }, updated.length);
      minions.inc({ outcome: 'failed' }, failed.length);
      for (const [step, ms] of times.steps) {
        steps.observe({ step }, ms / 1000);
        timing.info({ generation, step, ms: Math.round(ms) }, 'Timing summary');
      }
      timing.info(
        { generation, updated: updated.length, ms: Math.round(times.totalMs) },
        'Timing summary, in all',
      );
      const some = { failed: failed.slice(0, NAMED_MOST), failedCount: failed.length };
      const facts = { generation, endedAt, updated: updated.length, ...some, reason };
      if (status === 'finished') general.info(facts, 'Successful policy update');
      else general.error(facts, 'Policy update failed');
    },
    policiesChecked: (checked: number, of: number, ms: number) =>
      general.info({ checked, of, ms: Math.round(ms) }, 'policies on disk compared with the database'),
    policiesUnusable: (minion: string, error: unknown) =>
      general.error({ minion, err: error }, 'folder of policies cannot be repaired'),
    policiesDiffer: (minions: readonly string[]) =>
      general.warn(
        { minions: minions.slice(0, NAMED_MOST), count: minions.length },
        'policies on disk differ from the database, and are generated again',
      ),
    generationWaits: (generation: string, { atMostMs, failures }: Pause) =>
      general.warn(
        { generation, failures, ms: Math.round(atMostMs) },
        'Policy generation is tried again after a pause',
      ),
    minionsWait: (generation: string, again: readonly Again[]) =>
      general.info(
        { generation, minions: again.length, ms: Math.round(Math.min(...again.map(({ inMs }) => inMs))) },
        'minions are tried again after a pause',
      ),
    generationBroken(generation: string, error: unknown) {
      generations.inc({ status: 'broken' });
      general.error({ generation, err: error }, 'Policy generation broken off, and tried again');
    },
    generationsFailed: (error: unknown) =>
      general.error({ err: error }, 'Generations cannot go on; trying again'),
  };
}

function serviceEvents(logger: Logger, metrics: Metrics) {
  const leads = metrics.gauge('hook_runner_leads', '1 on the replica that runs hooks.', []);
  const taken = metrics.counter('hook_events_total', 'Events taken from the stream.', ['outcome']);
  const failures = metrics.counter('hook_failures_total', 'Events that failed and are retried.', ['code']);
  const refreshes = metrics.counter('refresh_minions_total', 'Minions to be refreshed.', ['outcome']);
  const requests = metrics.counter('hook_requests_total', 'Requests on the bus.', ['endpoint', 'code']);
  const shortenedLines = createRateLimiter({ burst: 1, perMinute: 1 });
  return {
    leads(file: string) {
      leads.set(1);
      logger.info({ file }, 'this runner leads');
    },
    leadEnded: () => leads.set(0),
    standsBy(file: string) {
      leads.set(0);
      logger.info({ file }, 'another runner leads');
    },
    follows(host: string) {
      leads.set(0);
      logger.info({ leader: host }, 'standing by for a runner with another state folder');
    },
    leadLost(file: string, isLeaseLost: boolean) {
      leads.set(0);
      const why = isLeaseLost
        ? 'the lease in NATS could not be renewed'
        : 'another hook-runner took over, or the state files were removed or replaced';
      logger.error({ file }, `no longer the leader: ${why}`);
    },
    historyShortened: () =>
      shortenedLines.take('log').allowed &&
      logger.warn(
        'the oldest history was removed to make room in its copy: raise streams.hook_history_mib to keep more',
      ),
    policiesNotShared: (minions: number) =>
      logger.error(
        { minions },
        'no standby can take over, because the accepted policies do not fit into their copy: raise streams.hook_history_mib, and restart hook-runner',
      ),
    leadFailed: (error: unknown) => logger.error({ err: error }, 'cannot become the leader; trying again'),
    historyRestored: (rows: number) => logger.info({ rows }, 'history restored from its copy'),
    copyFailed: (error: unknown) => logger.warn({ err: error }, 'the history cannot be copied; trying again'),
    orphanEnded: (pid: number) => logger.warn({ pid }, 'hook of an earlier runner ended'),
    foldersMade: (made: readonly string[]) => logger.info({ made }, 'folders of hooks made'),
    foldersFailed: (error: unknown) => logger.warn({ err: error }, 'folders of hooks cannot be made'),
    taken: (outcome: 'run' | 'known' | 'no hooks', count = 1) => taken.inc({ outcome }, count),
    unreadable(seq: number, error: unknown) {
      taken.inc({ outcome: 'unreadable' });
      logger.error({ seq, err: error }, 'event cannot be read, and is left out');
    },
    failed(error: ColonnadeError, attempt: number) {
      failures.inc({ code: error.code });
      logger.error({ code: error.code, attempt, err: error }, 'event failed and is retried');
    },
    eventDeadLettered: (run: string, tries: number) =>
      logger.error({ run, tries }, 'hooks of an event failed for too long: it is a dead letter'),
    retriesFailed: (error: unknown) =>
      logger.error({ err: error }, 'an event whose hooks failed cannot be tried again now'),
    refreshTold(generation: string, masters: number, minions: number) {
      refreshes.inc({ outcome: 'told' }, minions);
      logger.info({ generation, masters, minions }, 'refresh sent to the masters');
    },
    refreshDropped(generation: string, minions: number) {
      refreshes.inc({ outcome: 'dropped' }, minions);
      logger.error({ generation, minions }, 'refresh dropped: it could not be sent to the masters in time');
    },
    refreshUnreadable: (generation: string, lines: number) =>
      logger.error({ generation, lines }, 'lines of a list of refreshes cannot be read, and are left out'),
    refreshFailed: (error: unknown) => logger.warn({ err: error }, 'a refresh cannot be sent to the masters'),
    pruneFailed: (error: unknown) => logger.warn({ err: error }, 'old history cannot be removed'),
    handled: ({ endpoint, code }: { endpoint: string; code: string }) => requests.inc({ endpoint, code }),
  };
}
