import { openAuditor } from '@colonnade/audit';
import { type Bus, busChecks, connectService, type ServedService } from '@colonnade/bus';
import { LIMITS } from '@colonnade/contracts';
import { type EstateStore, findSqliteFault, openEstateStore } from '@colonnade/estate-store';
import { placeOf } from '@colonnade/estate-store/settings';
import { createKeySet, isBootstrapRetired, withIssuerVitals } from '@colonnade/identity';
import {
  createHealth,
  createMetrics,
  type Health,
  type Logger,
  opsRoutes,
  type Running,
} from '@colonnade/service-kit';
import { startFitness } from '@colonnade/service-kit/fitness';
import { startJobs } from '@colonnade/service-kit/jobs';
import { createRateLimiter } from '@colonnade/service-kit/rate-limiter';
import { VERSION } from '@colonnade/service-kit/version';
import { withReadiness } from '@colonnade/service-kit/vitals';
import { checkCaFile, checkKeyPair, watchFiles } from '@colonnade/service-kit/watch-files';
import { findStuckProtections } from './approvals/approvers.ts';
import { createEmergencySearch } from './approvals/emergencies.ts';
import { createGate } from './approvals/gate.ts';
import { removeEnded } from './approvals/upkeep.ts';
import { readOidc } from './auth/oidc.ts';
import { listSignInRoles } from './auth/sign-in-roles.ts';
import { readSignInSetup } from './auth/sign-in-setup.ts';
import { createTokenUse } from './auth/token-use.ts';
import { createWorkloads } from './auth/workload.ts';
import type { PillarApiConfig } from './config.ts';
import { serveCookie } from './console/cookie-routes.ts';
import { serveConsole } from './console/serve.ts';
import { createReferenceCache } from './effects/reference-cache.ts';
import { createChanges } from './estate/live-feed/changes.ts';
import { createRelay } from './estate/outbox-relay.ts';
import { createRetention } from './estate/retention.ts';
import { totalsRoute } from './estate/totals.ts';
import { createOlderApiCheck } from './estate/upgraded.ts';
import { generateRoute } from './generated/generate-route.ts';
import { createGenerator } from './generated/generator.ts';
import { createExaminer } from './health/examine.ts';
import { createOwnVitals } from './health/own-vitals.ts';
import { watchWrites } from './health/store-writes.ts';
import { createApp } from './http/app.ts';
import { createAudit, recordSuppressed } from './http/audit.ts';
import { createDenialLimit } from './http/denials.ts';
import { createIdempotency } from './http/idempotency.ts';
import { registerFirstAdmin, registerNewAdmin } from './identity/bootstrap-token.ts';
import { discoveryRoutes } from './identity/discovery.ts';
import { recordRetired, retireBootstrapTokens } from './identity/retired-token.ts';
import { declineLeases, leasesOf, pillarApiJobs } from './jobs.ts';
import { createKms } from './kms/kms.ts';
import { createLifecycle } from './minions/lifecycle.ts';
import { listTouchedRoute } from './minions/list-touched.ts';
import { createMembershipRepair } from './minions/membership/repair.ts';
import { registerMinionRoute } from './minions/register-minion.ts';
import { watchEvidence } from './minions/states/evidence.ts';
import { reportRoutes } from './minions/states/record.ts';
import { openApiRoutes } from './openapi/serve.ts';
import { createSyntaxCheck } from './pipeline/checks/syntax.ts';
import { createEstate } from './pipeline/submit.ts';
import { allRoutes } from './routes/index.generated.ts';
import { describeWrite } from './routes/write-outcome.ts';
import { createSchemas } from './schemas/schemas.ts';
import { createRewrap } from './secrets/rewrap/worker.ts';
import { createRoom, type Room } from './service-events/room.ts';
import { createSubscriptions } from './subscriptions/exchange.ts';
import { createTaskIdentities } from './tasks/task-identities.ts';
import { createTaskStates } from './tasks/task-states.ts';
import { createEvents } from './telemetry.ts';

const SERVICE = { name: 'pillar-api', version: VERSION, description: 'Owns the estate; HTTP' } as const;

function openStore(config: PillarApiConfig, logger: Logger): Promise<EstateStore> {
  const place = placeOf(config);
  const fault = place.kind === 'sqlite' ? findSqliteFault() : undefined;
  if (fault !== undefined) logger.warn({}, fault);
  return openEstateStore(place, {
    newIncarnation: config.storeRestored,
    onMigrate: (schema) => logger.info({ schema }, 'migrating the store'),
    onWarning: (warning) => logger.warn({}, warning),
  });
}

/**
 * Starts pillar-api: the store, bus, relay and HTTP server. Disposing of it stops accepting requests, finishes those in
 * progress and drains the bus.
 */
export async function createPillarApi(
  config: PillarApiConfig,
  logger: Logger,
): Promise<Running & { url: string }> {
  await using stack = new AsyncDisposableStack();
  const metrics = createMetrics(SERVICE.name);
  const events = createEvents(logger, metrics);
  const signInSetup = readSignInSetup(config, events.issuerFailed);
  const isRetired = isBootstrapRetired(signInSetup.signInSettings, config.bootstrapTokenFile);
  const store = stack.use(watchWrites(await openStore(config, logger), metrics));
  const retired = isRetired ? await retireBootstrapTokens(store) : [];
  const bootstrap = { store, file: config.bootstrapTokenFile, events };
  await registerFirstAdmin(bootstrap);
  const bus = stack.use(await connectService(SERVICE.name, config, logger, metrics));
  stack.use(
    watchFiles(metrics, [
      [config.exchangeCaFile, checkCaFile],
      [config.storeCaFile, checkCaFile],
      [config.storeCertificateKeyFile, checkKeyPair],
    ]),
  );
  const { auditor, watch } = stack.use(openAuditor({ bus, service: SERVICE.name, config, logger, metrics }));
  const kms = createKms(bus);
  const schemas = stack.use(createSchemas());
  const health = createHealth();
  addChecks(health, store, bus, config.outboxMaxAgeMs);
  const rates = createRateLimiter({ perMinute: config.requestsPerMinute, burst: config.requestsBurst });
  const eventRates = createRateLimiter({ perMinute: config.eventsPerMinute, burst: config.eventsPerMinute });

  const fitness = stack.use(
    startFitness({
      service: SERVICE.name,
      hostName: config.hostName,
      channel: bus.peers,
      checks: { store: () => store.ping(), ...busChecks(bus) },
      canTakeOver: () => served !== undefined,
      health,
      logger,
    }),
  );
  // Without NATS, a process cannot hear of a fit sibling, but it has no use for a lease either.
  const jobStore = declineLeases(
    store,
    () => fitness.standsDown() || (fitness.isUnfit() && !bus.isConnected()),
  );
  const relay = createRelay({ store, bus, events, lease: leasesOf(jobStore, config).relay });
  const taskStates = createTaskStates({ store, bus, onFault: events.taskStatesFailed });
  const changes = createChanges(store);
  const retention = createRetention(
    {
      keepVersions: config.historyKeepVersions,
      keepDays: config.historyKeepDays,
      runMs: config.historyRunMs,
    },
    {
      store,
      auditor,
      events,
      lease: leasesOf(store, config).retention,
      // Only log a failure, because MongoDB's role may predate the right to remove proposals.
      removeProposals: (beforeMs, signal): Promise<void> =>
        removeEnded(estate, beforeMs, signal).catch((error) => events.jobFailed('trimHistory', error)),
    },
  );
  const rewrap = createRewrap(
    { perSecond: config.rewrapPerSecond, runMs: config.rewrapRunMs },
    { store, kms, auditor, events, wake: (): void => jobs.rewrapValues.wake() },
  );
  const room: Room = createRoom({
    bus,
    readInboxes: (ends) => subscriptions.readReaders(ends),
    wake: () => jobs.makeRoom.wake(),
    requestBudgetMs: config.requestBudgetMs,
  });
  const subscriptions = stack.use(
    createSubscriptions(config, {
      store,
      bus,
      room,
      kms,
      schemas,
      rates,
      eventRates,
      events,
      fitness,
      health,
      logger,
    }),
  );
  const denials = stack.use(
    createDenialLimit({
      perMinute: config.denialsPerMinute,
      report: (what) =>
        recordSuppressed(auditor, SERVICE.name, what).catch((error) =>
          events.suppressedUnrecorded({ total: what.total, error }),
        ),
    }),
  );
  const references = createReferenceCache(store);
  const lifecycle = createLifecycle(store, bus, config.deletionHooks);
  const maxBytes = config.store.kind === 'mongodb' ? config.mongodbImportMaxMib * 2 ** 20 : Infinity;
  const oidc = readOidc(config, signInSetup.signInSettings?.people);
  const estate = createEstate({
    store,
    kms,
    schemas,
    references,
    lifecycle,
    compatibility: config.compatibility,
    createGate: (parts) => createGate({ ...parts, config, hasOlderApi: createOlderApiCheck(bus) }),
    listSignInRoles: () => listSignInRoles(signInSetup.signInSettings, oidc?.groupRoles),
    checkSyntax: createSyntaxCheck(bus),
    describeWrite: (change, outcome) =>
      describeWrite(
        { store, references, logFailure: (error) => events.jobFailed('countMinions', error) },
        change,
        outcome,
      ),
    maxMutations: maxBytes / LIMITS.importChangeBytes,
    onUnsettled: (): void => memberships.ask(),
    onChecksFailed: (error) => events.jobFailed('checkEmergency', error),
    onWritten(mutations, isBulk): void {
      if (isBulk) generator.ask();
      generator.notice(mutations);
      jobs.generateValues.wake();
      jobs.relayOutbox.wake();
      // Wake this job only for task changes, because each round ends with a heartbeat that is synced to disk.
      if (mutations.some(({ kind }) => kind.startsWith('task.'))) jobs.publishTaskStates.wake();
      jobs.streamChanges.wake();
    },
  });
  const memberships = createMembershipRepair(estate, events.membershipsSettled);
  const generator = createGenerator(store, { estate, kms, auditor });
  let served: ServedService | undefined;
  const evidence = watchEvidence({ store, bus, isRefused: () => served?.isRefused() ?? false });
  const examine = createExaminer({
    evidence,
    findEmergencies: createEmergencySearch(store),
    findStuckProtections: () =>
      findStuckProtections(store, {
        signInSettings: signInSetup.signInSettings,
        hasBearerTokens: config.oidcIssuer !== undefined,
      }),
    store,
    references,
    bus,
    subscriptions,
    config,
    events,
    generator,
  });
  const wakeDelivery = (): void => jobs.deliverEvents.wake();
  const jobs = stack.use(
    startJobs(
      pillarApiJobs({
        config,
        store: jobStore,
        estate,
        memberships,
        relay,
        taskStates,
        changes,
        retention,
        rewrap,
        generator,
        subscriptions,
        room,
        denials,
        examine,
        evidence,
        events,
        wakeDelivery,
        registerNewAdmin: () => registerNewAdmin({ ...bootstrap, kms, auditor }),
        recordRetired: () => recordRetired(auditor, retired),
      }),
      metrics,
    ),
  );

  const keys = createKeySet({ fetchKeys: (call) => kms.jwks(call) });
  const identities = createTaskIdentities({ store, kms, taskStates, events });
  const { minionsPerMaster, minionsPerMinute } = config;
  const limits = { minionsPerMaster, minionsPerMinute };
  const register = registerMinionRoute({ estate, keys, lifecycle, auditor, events, ...limits });
  const generate = generateRoute({ estate, kms, keys, auditor });
  const readVitals = withIssuerVitals(
    signInSetup.signInSettings,
    withReadiness(health, createOwnVitals(config, store, events.countRequests, generator.lastPass)),
    signInSetup.issuerFaults,
  );
  const busRoutes = [
    register,
    generate,
    listTouchedRoute(store),
    totalsRoute(store),
    ...reportRoutes(store, bus),
  ];
  served = stack.use(
    await bus.serve({ ...SERVICE, readVitals, fitness, onHandled: events.busHandled }, busRoutes),
  );
  const audit = stack.use(createAudit({ auditor, watch, mode: config.auditMode, store }));
  const idempotency = createIdempotency(store, kms);
  const publicUrl = signInSetup.signInSettings?.url;
  const routes = allRoutes({
    ...signInSetup,
    estate,
    kms,
    bus,
    oidc,
    changes,
    config,
    idempotency,
    retention,
    rewrap,
    generator,
    rates,
    eventRates,
    events,
    schemas,
    examine,
    evidence,
    references,
    identities,
    subscriptions,
    room,
  });
  const app = createApp({
    authenticator: {
      store,
      oidc,
      workloads: createWorkloads(store, keys),
      noteUse: createTokenUse(store),
      isBootstrapRetired: isRetired,
    },
    publicUrl,
    rates,
    routes,
    opsRoutes: [...opsRoutes(health, metrics), ...openApiRoutes(), ...discoveryRoutes(keys)],
    metricsAnonymous: config.metricsAnonymous,
    denials,
    audit,
    trustedProxies: config.trustedProxies,
    events,
    requestBudgetMs: config.requestBudgetMs,
  });
  serveConsole(app, config);
  serveCookie(app, { estate, kms }, publicUrl);
  stack.defer(() => app.close());
  // Closing the app waits for open responses, so change streams and requests to the exchange must end first.
  stack.use(changes);
  stack.defer(async () => {
    const stopping = [jobs.connectExchange.stop(), jobs.deliverEvents.stop()];
    await Promise.all([...stopping, subscriptions[Symbol.asyncDispose]()]);
  });
  const url = await app.listen({ host: config.httpHost, port: config.httpPort });
  stack.defer(() => health.setDraining());
  const owned = stack.move();
  return { url, announce: { url }, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}

function addChecks(health: Health, store: EstateStore, bus: Bus, outboxMaxAgeMs: number): void {
  health.addCheck('store', () => store.ping());
  health.addCheck('nats', () => bus.ping());
  health.addCheck('outbox', async () => {
    const [oldest] = await store.readOutbox(1);
    const ageMs = oldest === undefined ? 0 : Date.now() - oldest.timeMs;
    if (ageMs > outboxMaxAgeMs)
      throw new Error(`an event has been waiting for ${Math.round(ageMs / 1000)} s`);
  });
}
