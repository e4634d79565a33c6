import { type Auditor, beginMergeAuditSpan, openAuditor } from '@colonnade/audit';
import { type Bus, connectService, createBusFitnessChecks, createBusRoute } from '@colonnade/bus';
import {
  estateGenerateMinionValues,
  estateRecordRequestOutcomes,
  estateRegisterMinion,
  hooksGetAcceptedPillar,
  kmsDecryptForMerger,
  kmsJwks,
  LIMITS,
  mergerCompile,
  mergerExplain,
  mergerRequestMinionRefresh,
  type ServiceVitals,
} from '@colonnade/contracts';
import { createExtendedTokenCheck, type EstateReader, openEstateReader } from '@colonnade/estate-store';
import { getEstateLocation } from '@colonnade/estate-store/settings';
import { createKmsPublicKeyCache, type KmsPublicKeyCache } from '@colonnade/identity';
import {
  createMetrics,
  createOpsServer,
  createReadinessTracker,
  type Logger,
  type RunningService,
} from '@colonnade/service-kit';
import { type FitnessMonitor, startFitnessMonitor } from '@colonnade/service-kit/fitness';
import { startJobs } from '@colonnade/service-kit/jobs';
import { VERSION } from '@colonnade/service-kit/version';
import { withReadinessVitals } from '@colonnade/service-kit/vitals';
import { checkCaFile, checkKeyPair, monitorFileValidity } from '@colonnade/service-kit/watch-files';
import { createRefusalRecorder, type RefusalRecorder } from './audit-records.ts';
import { type Bridge, createBridge } from './bridge/bridge.ts';
import { createRedisMemberWatch } from './bridge/members.ts';
import type { RedisConnectionConfig } from './bridge/redis.ts';
import { createRefusedMasterWatch } from './bridge/redis-refusals.ts';
import { createSealOpener, readBridgeKeys } from './bridge/seals.ts';
import { createUnregisteredMasterWatch } from './bridge/unregistered-masters.ts';
import { createBundledSecretDecryptor } from './bundles/open.ts';
import { createByteBudget } from './byte-budget.ts';
import { compilePillars } from './compile.ts';
import { listConfigWarnings, type MergerConfig } from './config.ts';
import { createEstateCache, createMasterListWatch, type EstateCache } from './estate-cache.ts';
import { explainMerge } from './explain.ts';
import { createForeignStoreWatch, type ForeignStoreWatch } from './foreign-store.ts';
import { createMasterStatusForwarder, type ForwardMasterStatus } from './forward-status.ts';
import { handleMergeWithRetry, type MergeDeps, registerMinion } from './handle-merge.ts';
import { withHedgedRequests } from './hedged-requests.ts';
import { mergerJobs, saltBoxJobs } from './jobs.ts';
import { createKmsBreaker } from './kms-breaker.ts';
import { withUseTracking } from './lookups/track-use.ts';
import { createUseReporter, type UseReporter } from './lookups/use-reporter.ts';
import { createLowPriorityQueue } from './low-priority-queue.ts';
import type { MergeHandler } from './merge-handler.ts';
import {
  createOutcomeReporter,
  type OutcomeReporter,
  withBridgeOutcomeRecording,
  withSaltBoxOutcomeRecording,
} from './outcomes.ts';
import { createTokenRelister } from './relist-token.ts';
import { createSaltBoxListener } from './salt-box/listener.ts';
import { createTelemetry, type Telemetry } from './telemetry.ts';
import { createTrialMerger, type TrialMerger } from './trial-merge.ts';
import { createMasterTokenVerifier } from './verify-token.ts';
import { createMergerVitalsTracker, type MergerVitalsTracker } from './vitals.ts';

export type Merger = RunningService & { url: string };

const STORE_TIMEOUT_MS = 1500;
/** The share of `CACHE_BYTES` used for bundles. The estate cache gets the rest. */
const BUNDLES_SHARE = 1 / 4;

/**
 * Starts a merger. Redis, the store and the other services may start later, and the merger is not ready until they do.
 * @throws ColonnadeError `bus_unavailable`
 */
export async function createMerger(config: MergerConfig, deps: { logger: Logger }): Promise<Merger> {
  const { logger } = deps;
  const metrics = createMetrics('pillar-merger');
  const telemetry = createTelemetry(logger, metrics);
  const health = createReadinessTracker();
  const warn = (warning: string): void => logger.warn({}, warning);
  listConfigWarnings(config).forEach(warn);

  await using resources = new AsyncDisposableStack();
  const bus = resources.use(await connectService('pillar-merger', config, logger, metrics));
  resources.use(
    monitorFileValidity(metrics, [
      [config.redisCaFile, checkCaFile],
      [config.redisCertFile, (file) => checkKeyPair(file, config.redisKeyFile)],
      [config.saltBoxRedisCaFile, checkCaFile],
      [config.storeCaFile, checkCaFile],
      [config.storeCertificateKeyFile, checkKeyPair],
    ]),
  );
  const reader = resources.use(await openEstateReader(getEstateLocation(config), warn));
  const masters = createMasterListWatch();
  const estate = createEstateCache({
    reader,
    mode: config.cache,
    maxBytes: config.cacheBytes * (1 - BUNDLES_SHARE),
    readTimeoutMs: STORE_TIMEOUT_MS,
    onMastersChanged: masters.markChanged,
    onRead: telemetry.estateRead,
  });
  const { auditor } = resources.use(openAuditor({ bus, service: 'pillar-merger', config, logger, metrics }));
  const keys = createKmsPublicKeyCache({
    fetchKeys: (call) => withHedgedRequests(bus).request(kmsJwks, {}, call),
  });
  const trial = createTrialMerger({ bus, auditor, reader, estate, keys, policy: config.pillarenvPolicy });
  const refusals = resources.use(createRefusalRecorder({ auditor, onError: telemetry.recordFailed }));
  const members = createRedisMemberWatch(toRedisAddress(config));
  const redisRefusals = createRefusedMasterWatch(
    toRedisAddress(config),
    () => bridge.recovery.streams.masters,
  );
  const unregisteredMasters = createUnregisteredMasterWatch(toRedisAddress(config), () =>
    reader.listMasters(),
  );
  const storeWatch = createForeignStoreWatch(bus, estate);
  const outcomes = createOutcomeReporter({
    sendReport: (report, call) => bus.request(estateRecordRequestOutcomes, report, call),
    onDropped: telemetry.outcomeDropped,
    onWaiting: telemetry.outcomesWaiting,
  });
  const uses: UseReporter = createUseReporter(bus, reader, () => bridge.backlogMarks);
  const readChannelVitals = (): ServiceVitals => ({
    members: members.list(),
    bridge_fault: bridge.session.getLastingFailure(),
    redis_refusals: redisRefusals.list(),
    unregistered_masters: unregisteredMasters.list(),
    ...saltBox?.vitals(),
  });
  const vitals = createMergerVitalsTracker(config, readChannelVitals);
  const handlers = createRequestHandlers(config, {
    bus,
    auditor,
    reader,
    estate,
    refusals,
    telemetry,
    vitals,
    uses,
    keys,
    trial,
  });
  const wakeSession = (): void => jobs.beat.wake();
  const isStandingDown = (): boolean => fitness.isStandingDown();
  const bridge: Bridge = resources.use(
    openBridge(config, handlers, { reader, telemetry, outcomes, vitals, uses, wakeSession, isStandingDown }),
  );
  const fitness = resources.use(
    startFitnessMonitor({
      service: 'pillar-merger',
      hostName: config.hostName,
      channel: bus.peers,
      checks: { store: () => reader.ping(), redis: bridge.ping, ...createBusFitnessChecks(bus) },
      fallbackRegistry: bridge.fallbackRegistry,
      health,
      logger,
    }),
  );
  const saltBox = listenToSaltBox(config, handlers, { telemetry, outcomes, isStandingDown }, resources);
  const jobDeps = {
    bridge,
    members,
    redisRefusals,
    unregisteredMasters,
    storeWatch,
    estate,
    masters,
    refusals,
    outcomes,
    uses,
    trial,
    telemetry,
  };
  const jobs = resources.use(startJobs(mergerJobs(jobDeps), metrics));
  // The other jobs keep running during the drain, so that no other merger claims the requests that are being answered.
  resources.defer(async () => void (await Promise.all([jobs.beat.stop(), bridge.drain(), saltBox?.drain()])));
  const readVitals = withReadinessVitals(health, async () => ({
    ...(await vitals.read()),
    requests: await telemetry.countRequests(),
    installation_fault: storeWatch.getFault(),
    merge_fault: trial.getFault(),
    is_store_corrupt: reader.isCorrupt?.(),
  }));
  resources.use(
    await serveBus(config, { bus, reader, estate, telemetry, readVitals, fitness, storeWatch }, bridge),
  );
  health.addCheck('nats', () => bus.ping());
  health.addCheck('store', () => reader.ping());
  health.addCheck('bridge', () => bridge.check());
  health.addCheck('merge', trial.check);
  // Startup and rollouts wait for readiness, which must not depend on a Redis that the bridge doesn't need.
  if (saltBox !== undefined) health.addCheck('salt-box', saltBox.check, { isOptional: true });
  const { opsHost: host, opsPort: port } = config;
  const ops = await createOpsServer({ host, port, health, metrics, logger });
  const running = resources.move();
  return {
    url: ops.url,
    announce: { url: ops.url },
    async [Symbol.asyncDispose]() {
      // Keep serving health and metrics until the last request has been answered.
      health.setDraining();
      await running.disposeAsync();
      await ops[Symbol.asyncDispose]();
    },
  };
}

type BridgeDeps = {
  bus: Bus;
  auditor: Auditor;
  reader: EstateReader;
  estate: EstateCache;
  telemetry: Telemetry;
  refusals: RefusalRecorder;
  outcomes: OutcomeReporter;
  vitals: MergerVitalsTracker;
  wakeSession(): void;
  isStandingDown(): boolean;
};

type MergeHandlerDeps = Omit<BridgeDeps, 'outcomes' | 'wakeSession' | 'isStandingDown'> & {
  uses: UseReporter;
  keys: KmsPublicKeyCache;
  trial: Pick<TrialMerger, 'watchAudit'>;
};

type BridgeHandlers = MergeHandler & { forwardStatus: ForwardMasterStatus };

function createRequestHandlers(config: MergerConfig, deps: MergeHandlerDeps): BridgeHandlers {
  const mergeDeps = createMergeDeps(config, deps);
  const merge = withUseTracking(handleMergeWithRetry, {
    readUse: async (minion) => (await deps.reader.getSecretUses([minion]))[0],
    reporter: deps.uses,
  });
  const forwardStatus = createMasterStatusForwarder({
    ...mergeDeps,
    send: (status, call) =>
      deps.bus.request(estateRecordRequestOutcomes, { outcomes: [], served: [], status }, call),
  });
  const withRelisting = createTokenRelister((request, call) =>
    deps.bus.request(estateRegisterMinion, request, call),
  );
  return {
    budget: createByteBudget(LIMITS.mergerWorkBytes),
    merge: (request, call, { reserve }) =>
      withRelisting(request, call, () => merge(request, { ...mergeDeps, reserve }, call)),
    forwardStatus: (report, call) => withRelisting(report.status, call, () => forwardStatus(report, call)),
    async recordRefusal(refusal) {
      deps.telemetry.mergeRefused(refusal.code);
      await deps.trial.watchAudit(deps.refusals.record(refusal));
    },
  };
}

/**
 * Returns undefined unless Salt.Box's channel is configured. The listener and its jobs are disposed along with `resources`.
 */
function listenToSaltBox(
  config: MergerConfig,
  handlers: MergeHandler,
  { telemetry, outcomes, isStandingDown }: Pick<BridgeDeps, 'telemetry' | 'outcomes' | 'isStandingDown'>,
  resources: AsyncDisposableStack,
) {
  const { saltBoxRedisUrl: url, saltBoxTokensDir: tokensDir } = config;
  if (url === undefined || tokensDir === undefined) return undefined;
  telemetry.saltBox.enabled();
  const { saltBoxRedisUser: user, saltBoxRedisPassword: password, saltBoxRedisCaFile: caFile } = config;
  const listener = resources.use(
    createSaltBoxListener({
      ...handlers,
      redis: { url, user, password: password?.reveal(), caFile, serverName: config.saltBoxRedisServerName },
      tokensDir,
      isStandingDown,
      concurrency: config.concurrency,
      claimIdleMs: config.claimIdleMs,
      wake: (): void => jobs.subscribe.wake(),
      telemetry: withSaltBoxOutcomeRecording(telemetry.saltBox, outcomes),
    }),
  );
  const jobs = resources.use(startJobs(saltBoxJobs(listener), telemetry));
  return listener;
}

function toRedisAddress(config: MergerConfig): RedisConnectionConfig {
  const {
    redisUrl: url,
    redisUser: user,
    redisCaFile: caFile,
    redisCertFile: certFile,
    redisKeyFile: keyFile,
  } = config;
  const sentinels = config.redisSentinels && {
    hosts: config.redisSentinels,
    name: config.redisSentinelName,
    user: config.redisSentinelUser,
    password: config.redisSentinelPassword?.reveal(),
  };
  return { url, user, password: config.redisPassword?.reveal(), caFile, certFile, keyFile, sentinels };
}

function openBridge(
  config: MergerConfig,
  handlers: BridgeHandlers,
  {
    reader,
    telemetry,
    outcomes,
    vitals,
    uses,
    wakeSession,
    isStandingDown,
  }: Omit<BridgeDeps, 'bus' | 'auditor' | 'estate' | 'refusals'> & { uses: UseReporter },
): Bridge {
  return createBridge({
    redis: toRedisAddress(config),
    requireSealed: config.requireSealed,
    concurrency: config.concurrency,
    claimIdleMs: config.claimIdleMs,
    backlogMs: config.backlogMs,
    listMasters: async () => (await reader.listMasters()).map(({ id }) => id),
    ...handlers,
    openSeal: createSealOpener({
      keys: readBridgeKeys(config.bridgeKeyFiles ?? []),
      requireSealed: config.requireSealed,
      onPlain(master) {
        telemetry.plainRequest(master);
        vitals.recordPlainRequest(master);
      },
      onKey: vitals.recordKeyUse,
    }),
    wakeSession,
    // The job `watchLostUses` tries again, and logs the error.
    onConnected: () => uses.reportLoss().catch(() => {}),
    isStandingDown,
    telemetry: withBridgeOutcomeRecording(telemetry, outcomes),
  });
}

function createMergeDeps(
  config: MergerConfig,
  { bus, auditor, reader, estate, vitals, keys, trial }: MergeHandlerDeps,
): MergeDeps {
  const kms = withHedgedRequests(bus);
  return {
    estate,
    verifyToken: createMasterTokenVerifier(
      keys,
      Date.now,
      vitals.recordTokenUse,
      createExtendedTokenCheck(reader),
    ),
    openFromBundles: createBundledSecretDecryptor(kms, config.cacheBytes * BUNDLES_SHARE),
    requestDecryption: (request, call) => kms.request(kmsDecryptForMerger, request, call),
    kmsBreaker: createKmsBreaker(),
    fetchAcceptedPillar: (minion, call) => bus.request(hooksGetAcceptedPillar, minion, call),
    async readMinionState(incarnation, minion, withUse) {
      const [[state], uses] = await Promise.all([
        reader.getMinionStates(incarnation, [minion]),
        // An unmigrated store has no such records.
        withUse ? reader.getSecretUses([minion]).catch(() => []) : [],
      ]);
      return state && { ...state, use: uses[0] };
    },
    requestGeneratedValues: (request, call) => bus.request(estateGenerateMinionValues, request, call),
    registerMinion: (request, call) =>
      registerMinion(
        request,
        (message, attemptCall) => bus.request(estateRegisterMinion, message, attemptCall),
        call,
      ),
    policy: config.pillarenvPolicy,
    beginRecord(request) {
      const span = beginMergeAuditSpan(auditor, request);
      return { store: (details) => trial.watchAudit(span.store(details)) };
    },
  };
}

function serveBus(
  config: MergerConfig,
  {
    bus,
    reader,
    estate,
    telemetry,
    readVitals,
    fitness,
    storeWatch,
  }: Pick<BridgeDeps, 'bus' | 'reader' | 'estate' | 'telemetry'> & {
    readVitals(): Promise<ServiceVitals>;
    fitness: FitnessMonitor;
    storeWatch: ForeignStoreWatch;
  },
  bridge: Pick<Bridge, 'addRefresh'>,
) {
  const deps = { estate, policy: config.pillarenvPolicy, getSecretUses: reader.getSecretUses };
  const queueCompile = createLowPriorityQueue();
  const queueExplanation = createLowPriorityQueue();
  return bus.serve(
    {
      name: 'pillar-merger',
      version: VERSION,
      description: 'Merges pillars, explains a merge, and tells masters whom to refresh.',
      readVitals,
      fitness,
      onHandled: telemetry.handled,
    },
    [
      createBusRoute(mergerExplain, (request, call) =>
        queueExplanation(call, () => explainMerge(request, deps, call)),
      ),
      createBusRoute(mergerCompile, (request, call) =>
        queueCompile(call, () => compilePillars(request, { ...deps, estate: storeWatch }, call)),
      ),
      createBusRoute(mergerRequestMinionRefresh, async (request) => ({
        entry: await bridge.addRefresh(request),
      })),
    ],
  );
}
