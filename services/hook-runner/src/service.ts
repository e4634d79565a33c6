import { randomUUID } from 'node:crypto';
import { addAbortListener } from 'node:events';
import { openAuditor } from '@colonnade/audit';
import {
  type Bus,
  type BusRoute,
  connectService,
  createBusRoute,
  type RunningBusService,
  watchFolderOwner,
} from '@colonnade/bus';
import { hooksGenerationProgress, hooksRequestGeneration, hooksRunVetoEvent } from '@colonnade/contracts';
import {
  createMetrics,
  createOpsServer,
  createReadinessTracker,
  type Logger,
  type RunningService,
  waitForAbort,
} from '@colonnade/service-kit';
import {
  createFolderDateStore,
  type ExtendedDateGuard,
  startDateGuard,
} from '@colonnade/service-kit/date-guard';
import { checkWritable, startFitnessMonitor } from '@colonnade/service-kit/fitness';
import { startJob, startJobs } from '@colonnade/service-kit/jobs';
import { VERSION } from '@colonnade/service-kit/version';
import { withReadinessVitals } from '@colonnade/service-kit/vitals';
import type { HookRunnerConfig } from './config.ts';
import { findFolderFault, onlyWithOwnFolder } from './foreign-folder.ts';
import { type RunningGeneration, viewProgress } from './generation/progress.ts';
import { findOldKeyUse } from './generation/rewrap-accepted.ts';
import { createScheduler } from './generation/scheduler.ts';
import {
  createVetoHookReporter,
  createVetoHookWatch,
  VETO_HOOK_EVENT,
  type VetoHookWatch,
} from './generation/veto-hook.ts';
import {
  type LeaderJobDeps,
  leaderJobs,
  leaderTermJob,
  offerHookSlotsJob,
  watchVetoHookJob,
} from './jobs.ts';
import type { LeadershipDeps, RunnerLeadership } from './leadership/leadership.ts';
import { leaseLostError } from './leadership/lease.ts';
import { prepareHookFolders } from './prepare-folders.ts';
import { retryRoute } from './retry-events.ts';
import { findMisplacedHooks } from './run/misplaced-hooks.ts';
import { createVetoHookHandler } from './run-handler.ts';
import { createRunner, type Runner, type RunnerDeps } from './runner.ts';
import { openDispatcher } from './standbys/dispatcher.ts';
import { openStandbyWorker } from './standbys/standby-worker.ts';
import { toMinionTarget } from './store/touched-targets.ts';
import { createTelemetry } from './telemetry.ts';
import { acceptedPolicyRoutes } from './views/accepted.ts';
import { hookInspectionBusRoutes } from './views/routes.ts';
import { createRunnerVitalsReader, type ReadVitals } from './vitals.ts';

export type HookRunner = RunningService & { url: string };

/** At shutdown, running hooks get this long to finish. After that they are terminated and count as unknown. */
const SHUTDOWN_GRACE_MS = 3000;

/**
 * Starts the runner. One process is the leader and runs hooks, while the others stand by.
 * @param deps.env the process environment, part of which is passed to hooks
 * @throws ColonnadeError `misconfigured`, `bus_unavailable`
 */
export async function createHookRunner(
  config: HookRunnerConfig,
  deps: { logger: Logger; env: Readonly<Record<string, string | undefined>> },
): Promise<HookRunner> {
  const { logger, env } = deps;
  const metrics = createMetrics('hook-runner');
  const telemetry = createTelemetry(logger, metrics, config.generationLogLevel);
  await using resources = new AsyncDisposableStack();
  const connected = resources.use(await connectService('hook-runner', config, logger, metrics));
  const owner = resources.use(
    await watchFolderOwner(connected, { dir: config.stateDir, takesOverFolder: false, logger }),
  );
  const { bus } = owner;
  const { auditor } = resources.use(openAuditor({ bus, service: 'hook-runner', config, logger, metrics }));
  const health = createReadinessTracker();
  const { opsHost: host, opsPort: port } = config;
  const ops = resources.use(await createOpsServer({ host, port, health, metrics, logger }));
  const vetoHook = createVetoHookWatch(config);
  // This comes first, because a folder that has been created again would look as if its hook had been removed.
  await vetoHook.look().catch(telemetry.vetoHookReportFailed);
  await prepareHookFolders(config.hooksDir).then(
    (created) => created.length > 0 && telemetry.foldersCreated(created),
    (error) => telemetry.foldersFailed(error),
  );
  for (const hook of await findMisplacedHooks(config.hooksDir, config)) telemetry.hookMisplaced(hook);

  const intake = new AbortController();
  const hooks = new AbortController();
  const stop = { intake: intake.signal, hooks: hooks.signal };
  const dateGuard = resources.use(await startDateGuard(createFolderDateStore(config.stateDir), logger));
  const readRunnerVitals = withReadinessVitals(health, createRunnerVitalsReader(config, vetoHook));
  const readVitals: ReadVitals = async (...role) => ({
    ...(await readRunnerVitals(...role)),
    ...dateGuard.vitals(),
    installation_fault: findFolderFault(owner),
  });
  let canLead = false;
  const fitness = resources.use(
    startFitnessMonitor({
      service: 'hook-runner',
      hostName: config.hostName,
      channel: bus.peers,
      checks: { nats: () => bus.ping(), disk: () => checkWritable(config.stateDir) },
      // Without the copy, a new leader would not know which hooks have already run.
      canTakeOver: () => canLead && config.historyCopy,
      health,
      logger,
    }),
  );
  let isLeading = false;
  const work: LeadershipDeps['work'] = async ({ store, lost, isHeld }, standDown, term) => {
    isLeading = true;
    // The streams may get their mark only after the term has begun.
    const mayAnswer = () => isHeld() && owner.describeForeignFolder() === undefined;
    const leader = {
      store,
      auditor,
      telemetry,
      env,
      readVitals,
      isHeld: mayAnswer,
      term,
      dateGuard,
      vetoHook,
    };
    await runAsLeader(config, bus, leader, combineStopSignals(stop, lost, standDown)).finally(() => {
      isLeading = false;
    });
  };
  const workerResources = new AsyncDisposableStack();
  if (config.onStandbys) {
    const canAssist = () => !isLeading && !stop.intake.aborted && !fitness.isStandingDown();
    const worker = openStandbyWorker({ config, bus, telemetry, env, canAssist, stopHooks: stop.hooks });
    workerResources.adopt(startJob(offerHookSlotsJob(workerResources.use(worker), telemetry)), (job) =>
      job.stop(),
    );
  }
  workerResources.adopt(startJob(watchVetoHookJob(vetoHook, () => isLeading, telemetry)), (job) =>
    job.stop(),
  );
  const readStandbyVitals = () => readVitals('standby', canLead);
  const setCanLead = (value: boolean): void => {
    canLead = value;
  };
  const leading = startJob(
    onlyWithOwnFolder(
      leaderTermJob({
        config,
        bus,
        telemetry,
        fitness,
        dateGuard,
        readStandbyVitals,
        setCanLead,
        stopHooks: stop.hooks,
        work,
      }),
      owner,
      readStandbyVitals,
    ),
  );
  resources.defer(async () => {
    intake.abort();
    const graceTimer = setTimeout(() => hooks.abort(), SHUTDOWN_GRACE_MS);
    await Promise.all([leading.stop(), workerResources.disposeAsync()]);
    clearTimeout(graceTimer);
  });
  health.addCheck('nats', () => bus.ping());
  resources.defer(() => health.setDraining());
  const running = resources.move();
  return {
    url: ops.url,
    announce: { url: ops.url },
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}

type LeaderDeps = RunnerDeps &
  Pick<RunnerLeadership, 'isHeld'> & {
    dateGuard: ExtendedDateGuard;
    readVitals: ReadVitals;
    term: string | undefined;
    vetoHook: VetoHookWatch;
  };
type StopSignals = { intake: AbortSignal; hooks: AbortSignal };

/**
 * A process that loses leadership stops its hooks immediately, because the next leader may start its own. One that
 * stands down keeps the lease until they have finished.
 */
function combineStopSignals(
  { intake, hooks }: StopSignals,
  lost: AbortSignal,
  standDown: AbortSignal,
): StopSignals {
  return { intake: AbortSignal.any([intake, lost, standDown]), hooks: AbortSignal.any([hooks, lost]) };
}

/** Does the leader's work until the process is told to stop or loses leadership. */
async function runAsLeader(
  config: HookRunnerConfig,
  bus: Bus,
  deps: LeaderDeps,
  stop: StopSignals,
): Promise<void> {
  const { store, telemetry, dateGuard } = deps;
  const { generations, retries } = store;
  const runner = createRunner(config, deps);
  using dispatcher =
    config.onStandbys && deps.term !== undefined
      ? openDispatcher({ config, bus, telemetry }, deps.term, stop)
      : undefined;
  const shared = dispatcher && {
    runner: createRunner(config, deps, dispatcher),
    getConcurrency: dispatcher.capacity,
  };
  const running = new Set<RunningGeneration>();
  const onChanged = (cause: string): void => recordTouched([{ kind: 'all', cause }]);
  const reportVetoHook = createVetoHookReporter({ bus, watch: deps.vetoHook, onChanged });
  const hasHooks: Runner['hasHooks'] = async (event) => {
    // Mergers must know of a new hook by the time that it can reject anything.
    if (event === VETO_HOOK_EVENT) await reportVetoHook().catch(telemetry.vetoHookReportFailed);
    return await runner.hasHooks(event);
  };
  const scheduler = createScheduler(config, {
    bus,
    store: generations,
    runner: { ...runner, hasHooks },
    telemetry,
    running,
    dateGuard,
  });
  const recordTouched: LeaderJobDeps['recordTouched'] = (touched, options = {}) => {
    generations.touch(touched, options);
    scheduler.recordChange();
    jobs.generate.wake();
  };
  await using jobs = startJobs(
    leaderJobs({
      config,
      bus,
      store,
      runner,
      shared,
      scheduler,
      dateGuard,
      telemetry,
      recordTouched,
      reportVetoHook,
      stopHooks: stop.hooks,
    }),
    telemetry,
  );
  // `serve` below can block on NATS, and the jobs must still stop taking work if that happens.
  using _stopping = addAbortListener(stop.intake, () => void jobs[Symbol.asyncDispose]());
  const routes = [
    createBusRoute(hooksRunVetoEvent, createVetoHookHandler(runner, stop.hooks, randomUUID)),
    createBusRoute(hooksRequestGeneration, async ({ all, barring, minions }, { user = 'a user' }) => {
      if (minions !== undefined) {
        recordTouched(
          minions.map((minion) => ({ ...toMinionTarget(minion), cause: 'new or dropped lookups' })),
        );
        return {};
      }
      const use = barring && (await findOldKeyUse(bus, config.stateDir, barring, stop.intake));
      if (use?.isUsed !== false)
        recordTouched([{ kind: 'all', cause: `asked for by ${user}` }], { rewrite: all });
      return use === undefined ? {} : { stranded: use.stranded };
    }),
    ...acceptedPolicyRoutes(config.stateDir, bus, generations),
    createBusRoute(hooksGenerationProgress, async () => viewProgress([...running][0], generations)),
    retryRoute(retries),
    ...hookInspectionBusRoutes(config, { ...deps, runner }, stop.hooks),
  ];
  await using _served = await serve(bus, routes, deps);
  await waitForAbort(stop.intake);
  // Keep serving requests until the last hook has finished.
  await jobs[Symbol.asyncDispose]();
}

function serve(
  bus: Bus,
  routes: readonly BusRoute[],
  { store, telemetry, isHeld, readVitals: readRunnerVitals }: LeaderDeps,
): Promise<RunningBusService> {
  const description = 'Compiles policies, and runs the executables of hooks.d.';
  const readVitals = async () => ({
    ...(await readRunnerVitals(isHeld() ? 'leader' : 'standby', true)),
    failed_events: store.retries.count(),
  });
  return bus.serve(
    { name: 'hook-runner', version: VERSION, description, readVitals, onHandled: telemetry.requestHandled },
    routes.map((leaderRoute) => onlyWhileLeading(leaderRoute, isHeld)),
  );
}

/**
 * Wraps a route so that it only answers while this process is the leader. A leader that was frozen or disconnected may
 * have requests queued, and its answers would be stale.
 */
function onlyWhileLeading({ endpoint, handle }: BusRoute, isHeld: RunnerLeadership['isHeld']): BusRoute {
  return {
    endpoint,
    async handle(message, call) {
      const reply = isHeld() ? await handle(message, call) : undefined;
      if (!isHeld()) throw leaseLostError();
      return reply;
    },
  };
}
