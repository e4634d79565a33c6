// hook-runner's background jobs. packages/service-kit/README.md explains the fields.
import type { Bus } from '@colonnade/bus';
import { hooksConsumer, serviceEventHooksConsumer } from '@colonnade/contracts';
import type { DateGuard } from '@colonnade/service-kit/date-guard';
import type { Job, JobTable } from '@colonnade/service-kit/jobs';
import type { HookRunnerConfig } from './config.ts';
import { consumeEvents, type HookEventSource, recordMinionsTouchedByEvents } from './consume-events.ts';
import { watchExpiredEvents } from './expired-events.ts';
import { mayTouchMinions } from './generation/compile.ts';
import { publishGenerationEnd } from './generation/publish-generation-end.ts';
import { INITIAL_RETRY_MS } from './generation/retry-delays.ts';
import { type GenerationScheduler, SCHEDULER_POLL_MS } from './generation/scheduler.ts';
import type { VetoHookWatch } from './generation/veto-hook.ts';
import { type LeadershipDeps, runLeaderTerm } from './leadership/leadership.ts';
import { LEASE_POLL_MS } from './leadership/leaseless-runners.ts';
import { watchMissedChanges } from './missed-changes.ts';
import {
  assertEventMatchesSubject,
  findHookEventForSubject,
  planExternalEventRun,
  planRun,
} from './plan-run.ts';
import { pruneHistory } from './prune-history.ts';
import { sendRefreshes } from './refresh-queue.ts';
import { computeEventRetryDelayMs, retryEvents } from './retry-events.ts';
import type { Runner } from './runner.ts';
import type { StandbyWorker } from './standbys/standby-worker.ts';
import type { RunStore } from './store/run-store.ts';
import type { TouchedTarget } from './store/touched-targets.ts';
import type { Telemetry } from './telemetry.ts';

const MAX_SPACING_MS = 200;

/**
 * The one job that every process runs. Each round waits until this process is the leader, and ends when it loses
 * leadership. The jobs that maintain the lease are in `leadership/`.
 */
export function leaderTermJob(deps: LeadershipDeps): Job {
  return {
    everyMs: 0,
    run: ({ signal }) => runLeaderTerm(deps, signal),
    backoff: { firstMs: 1000 },
    logFailure: deps.telemetry.leadershipFailed,
    flow: deps.telemetry.flow('job', 'lead'),
  };
}

/** With `HOOKS_ON_STANDBYS`, every process also offers to run hooks for the leader. */
export function offerHookSlotsJob(worker: StandbyWorker, telemetry: Telemetry): Job {
  return { everyMs: LEASE_POLL_MS, run: worker.offer, logFailure: telemetry.sharingFailed };
}

/** A standby must have seen the node-ready hook, in case it is the one that has to report its removal. */
export function watchVetoHookJob(watch: VetoHookWatch, isLeading: () => boolean, telemetry: Telemetry): Job {
  return {
    everyMs: 500,
    run: async () => (isLeading() ? undefined : await watch.lookAsStandby()),
    logFailure: telemetry.vetoHookReportFailed,
  };
}

export type LeaderJobDeps = {
  config: HookRunnerConfig;
  bus: Bus;
  store: RunStore;
  runner: Runner;
  /** Set if standbys run hooks too. Only the first attempt at a service's event uses it. */
  shared: { runner: Runner; getConcurrency(): number } | undefined;
  scheduler: GenerationScheduler;
  dateGuard: DateGuard;
  telemetry: Telemetry;
  /** Stores work for the next generation, and wakes the `generate` job. */
  recordTouched(touched: readonly TouchedTarget[], options?: { rewrite?: boolean; gone?: boolean }): void;
  reportVetoHook(): Promise<void>;
  /** Stops the running hooks. A job's own signal only prevents it from starting new ones. */
  stopHooks: AbortSignal;
};

/** The leader's jobs, which all stop before its store is closed. */
export function leaderJobs(deps: LeaderJobDeps) {
  const {
    config,
    bus,
    store,
    runner,
    scheduler,
    telemetry,
    dateGuard,
    recordTouched,
    stopHooks: hooks,
  } = deps;
  const { generations, retries } = store;
  const touchSpacingMs = Math.min(config.generationDebounceMs / 5, MAX_SPACING_MS);
  /** A NATS consumer runs as one long round, and retries failed batches on its own. */
  const consumerJob = (consume: (signal: AbortSignal) => Promise<void>): Job => ({
    run: ({ signal }) => consume(signal),
    logFailure: telemetry.leadershipFailed,
  });
  const hooksJob = (
    source: HookEventSource,
    executor = { runner, getConcurrency: () => config.concurrency },
  ): Job =>
    consumerJob(async (intake) => {
      const { consumer } = source;
      const watched = watchExpiredEvents(bus, consumer, (count) =>
        telemetry.eventsExpired(consumer.stream, count),
      );
      await consumeEvents(watched, source, executor.runner, executor.getConcurrency, telemetry, {
        intake,
        hooks,
      });
    });
  const catchUp = () => recordTouched([{ kind: 'all', cause: 'changes that the state folder missed' }]);
  const recordIfMinionsTouched = async (touched: readonly TouchedTarget[]) => {
    const targets = touched.map(({ cause, isVolatile, ...target }) => target);
    if (await mayTouchMinions(bus, targets)) recordTouched(touched);
  };
  return {
    runEstateHooks: hooksJob({
      consumer: hooksConsumer,
      check: assertEventMatchesSubject,
      plan: planRun,
      findHookEvent: findHookEventForSubject,
      onMinionRemoved: (minion) =>
        recordTouched([{ kind: 'minion', ...minion, cause: 'removal of deleted minions' }], { gone: true }),
    }),
    runServiceHooks: hooksJob(
      {
        consumer: serviceEventHooksConsumer,
        plan: planExternalEventRun,
        readFilter: runner.readFilter,
        onHooksFailed: ({ id: run }, { subject, seq, payload, trace }) =>
          retries.add({ run, subject, seq, payload, trace }, computeEventRetryDelayMs(1)),
      },
      deps.shared,
    ),
    retryEvents: {
      everyMs: 1000,
      run: ({ signal }) =>
        retryEvents(config, { bus, retries, runner, telemetry, dateGuard }, { intake: signal, hooks }),
      backoff: { firstMs: 1000, maxMs: 10_000 },
      logFailure: telemetry.retriesFailed,
    },
    noteTouches: consumerJob(async (signal) =>
      recordMinionsTouchedByEvents(
        await watchMissedChanges(bus, config.stateDir, catchUp, signal),
        assertEventMatchesSubject,
        recordIfMinionsTouched,
        telemetry,
        signal,
        touchSpacingMs,
      ),
    ),
    generate: {
      everyMs: SCHEDULER_POLL_MS,
      run: ({ signal }) => scheduler.generateIfDue({ intake: signal, hooks }),
      backoff: { firstMs: INITIAL_RETRY_MS },
      logFailure: telemetry.generationsFailed,
    },
    reportVetoHook: {
      everyMs: 500,
      run: deps.reportVetoHook,
      logFailure: telemetry.vetoHookReportFailed,
    },
    publishGenerationEnds: {
      everyMs: 250,
      run: () => publishGenerationEnd(bus, generations),
      backoff: { firstMs: 10_000 },
      logFailure: telemetry.generationPublishFailed,
    },
    sendRefreshes: {
      everyMs: 500,
      run: ({ signal }) => sendRefreshes({ config, bus, store: generations, telemetry, dateGuard }, signal),
      backoff: { firstMs: 5000 },
      logFailure: telemetry.refreshFailed,
    },
    pruneHistory: {
      everyMs: 3_600_000,
      run: () => pruneHistory(config, store, dateGuard),
      logFailure: telemetry.pruneFailed,
    },
  } satisfies JobTable;
}
