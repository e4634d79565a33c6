import { randomUUID } from 'node:crypto';
import { openAuditor } from '@colonnade/audit';
import { type Bus, connectService, type Route, route, type ServedService } from '@colonnade/bus';
import {
  hooksConsumer,
  hooksGenerate,
  hooksProgress,
  hooksRun,
  serviceHooksConsumer,
} from '@colonnade/contracts';
import {
  createHealth,
  createMetrics,
  createOpsServer,
  type Logger,
  type Running,
} from '@colonnade/service-kit';
import { createRunAnswerer } from './answer-run.ts';
import type { HookRunnerConfig } from './config.ts';
import { copyHistory } from './copy-history.ts';
import { startGenerations } from './generation/loop.ts';
import { type Progress, viewProgress } from './generation/progress.ts';
import { publishGenerationEnds } from './generation/publish-ends.ts';
import { keepTidy } from './keep-tidy.ts';
import { leadUntil } from './lead.ts';
import { checkSubject, planExternalRun, planRun } from './plan-run.ts';
import { prepareFolders } from './prepare-folders.ts';
import { tellRefreshes } from './refresh-queue.ts';
import { eventRetryInMs, retryEvents, retryRoute } from './retry-events.ts';
import { createRunner, type RunnerDeps } from './runner.ts';
import type { RunStore } from './store/run-store.ts';
import type { Touch } from './store/touches.ts';
import { type EventSource, takeEvents, takeTouches } from './take-events.ts';
import { createTelemetry, type Telemetry } from './telemetry.ts';
import { acceptedRoutes } from './views/accepted.ts';
import { viewRoutes } from './views/routes.ts';

export type HookRunner = Running & { url: string };

/** Hooks under way at the end may take this long; then they are ended, and count as unknown. */
const LAST_HOOKS_MS = 3000;

/**
 * Starts the runner: of all on one state folder one leads and runs hooks, the others stand by.
 * @param deps.env what hooks are given of, the environment of the process
 * @throws ColonnadeError `misconfigured`, `bus_unavailable`
 */
export async function createHookRunner(
  config: HookRunnerConfig,
  deps: { logger: Logger; env: Readonly<Record<string, string | undefined>> },
): Promise<HookRunner> {
  const { logger, env } = deps;
  const metrics = createMetrics('hook-runner');
  const telemetry = createTelemetry(logger, metrics, config.generationLogLevel);
  await using started = new AsyncDisposableStack();
  const bus = started.use(await connectService('hook-runner', config, logger));
  const { auditor } = started.use(openAuditor({ bus, service: 'hook-runner', config, logger, metrics }));
  const health = createHealth();
  const { opsHost: host, opsPort: port } = config;
  const ops = started.use(await createOpsServer({ host, port, health, metrics, logger }));
  await prepareFolders(config.hooksDir).then(
    (made) => made.length > 0 && telemetry.foldersMade(made),
    (error) => telemetry.foldersFailed(error),
  );

  const taking = new AbortController();
  const hooks = new AbortController();
  const stop = { taking: taking.signal, hooks: hooks.signal };
  const work = async (store: RunStore, lost: AbortSignal) => {
    await using _copy = config.historyCopy ? await copyHistory(bus, store, telemetry) : undefined;
    await runHooksOf(config, bus, { store, auditor, telemetry, env }, stopWith(stop, lost));
  };
  const leading = leadUntil(config, telemetry, work, taking.signal);
  started.defer(async () => {
    taking.abort();
    const late = setTimeout(() => hooks.abort(), LAST_HOOKS_MS);
    await leading;
    clearTimeout(late);
  });
  health.addCheck('nats', () => bus.ping());
  started.defer(() => health.setDraining());
  const running = started.move();
  return {
    url: ops.url,
    announce: { url: ops.url },
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}

type Stop = { taking: AbortSignal; hooks: AbortSignal };

/** Who has lost the lead ends its hooks at once: the next leader may run others. */
function stopWith({ taking, hooks }: Stop, lost: AbortSignal): Stop {
  return { taking: AbortSignal.any([taking, lost]), hooks: AbortSignal.any([hooks, lost]) };
}

/** What the leader does, until it is told to stop or has lost the lead. */
async function runHooksOf(config: HookRunnerConfig, bus: Bus, deps: RunnerDeps, stop: Stop): Promise<void> {
  const { telemetry } = deps;
  const runner = createRunner(config, deps);
  const { generations, retries } = deps.store;
  const running = new Set<Progress>();
  await using generating = startGenerations(config, {
    bus,
    store: generations,
    runner,
    telemetry,
    stop,
    running,
  });
  const note = (touched: readonly Touch[], how: { rewrite?: boolean; gone?: boolean } = {}) => {
    generations.touch(touched, how);
    generating.wake();
  };
  using _tidy = keepTidy(config, deps.store, telemetry);
  const routes = [
    route(hooksRun, createRunAnswerer(runner, stop.hooks, randomUUID)),
    route(hooksGenerate, async ({ all }, { user = 'a user' }) => {
      note([{ kind: 'all', cause: `asked for by ${user}` }], { rewrite: all });
      return {};
    }),
    ...acceptedRoutes(config.stateDir, bus, generations),
    route(hooksProgress, async () => viewProgress([...running][0], generations)),
    retryRoute(retries),
    ...viewRoutes(config, { ...deps, runner }, stop.hooks),
  ];
  await using _served = await serve(bus, routes, telemetry);
  const ending = new AbortController();
  const telling = tellRefreshes(
    { config, bus, store: generations, telemetry },
    AbortSignal.any([stop.taking, ending.signal]),
  );
  try {
    const take = (from: EventSource) => takeEvents(bus, from, runner, config.concurrency, telemetry, stop);
    await Promise.all([
      takeTouches(bus, checkSubject, note, telemetry, stop.taking),
      take({
        consumer: hooksConsumer,
        check: checkSubject,
        plan: planRun,
        noteGone: (minion) =>
          note([{ kind: 'minion', ...minion, cause: 'removal of deleted minions' }], { gone: true }),
      }),
      take({
        consumer: serviceHooksConsumer,
        plan: planExternalRun,
        hasHooks: () => runner.hasHooks('external-event'),
        noteFailed: ({ id: run }, { subject, seq, payload }) =>
          retries.add({ run, subject, seq, payload }, eventRetryInMs(1)),
      }),
      publishGenerationEnds(bus, generations, telemetry, AbortSignal.any([stop.taking, ending.signal])),
      retryEvents(config, { bus, retries, runner, telemetry }, stop),
    ]);
  } finally {
    ending.abort();
    await telling;
  }
}

function serve(bus: Bus, routes: readonly Route[], telemetry: Telemetry): Promise<ServedService> {
  const description = 'Compiles policies, and runs the executables of hooks.d.';
  return bus.serve(
    { name: 'hook-runner', version: '0.1.0', description, onHandled: telemetry.handled },
    routes,
  );
}
