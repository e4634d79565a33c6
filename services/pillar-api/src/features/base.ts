import { openAuditor } from '@colonnade/audit';
import { type Bus, connectService, createBusFitnessChecks, type RunningBusService } from '@colonnade/bus';
import { createEstateDateStore, type EstateStore, openEstateStore } from '@colonnade/estate-store';
import { getEstateLocation } from '@colonnade/estate-store/settings';
import { createKmsPublicKeyCache, isBootstrapRetired } from '@colonnade/identity';
import {
  createMetrics,
  createReadinessTracker,
  type Logger,
  type ReadinessTracker,
} from '@colonnade/service-kit';
import { startDateGuard } from '@colonnade/service-kit/date-guard';
import { startFitnessMonitor } from '@colonnade/service-kit/fitness';
import { createRateLimiter } from '@colonnade/service-kit/rate-limiter';
import { registerNeededFiles } from '@colonnade/service-kit/restart';
import { VERSION } from '@colonnade/service-kit/version';
import { checkCaFile, checkKeyPair, monitorFileValidity } from '@colonnade/service-kit/watch-files';
import { loadOidcVerifier } from '../auth/oidc.ts';
import { readSignInSetup } from '../auth/sign-in-setup.ts';
import type { PillarApiConfig } from '../config.ts';
import { withWriteHealthTracking } from '../health/store-writes.ts';
import { registerFirstAdmin, registerNewAdmin } from '../identity/bootstrap-token.ts';
import { auditRetiredTokens, retireBootstrapTokens } from '../identity/retired-token.ts';
import { getExpectedKid, guardBus } from '../installation/guards.ts';
import { createInstallationMonitor } from '../installation/monitor.ts';
import { declineLeases, identityJobs } from '../jobs.ts';
import { createKmsClient } from '../kms/kms.ts';
import { createTelemetry } from '../telemetry.ts';
import { createJobList } from './job-list.ts';

export const SERVICE = {
  name: 'pillar-api',
  version: VERSION,
  description: 'Owns the estate; HTTP',
} as const;

export type BaseContext = Awaited<ReturnType<typeof openBaseContext>>;

/** Opens the store, the bus and the other things that every role needs. Features add their resources to `stack`. */
export async function openBaseContext(stack: AsyncDisposableStack, config: PillarApiConfig, logger: Logger) {
  const metrics = createMetrics(SERVICE.name);
  const telemetry = createTelemetry(logger, metrics);
  const signInSetup = readSignInSetup(config, telemetry.issuerFailed);
  const isRetired = isBootstrapRetired(signInSetup.signInSettings, config.bootstrapTokenFile);
  const store = stack.use(withWriteHealthTracking(await openStore(config, logger), metrics));
  const dateGuard = stack.use(await startDateGuard(createEstateDateStore(store), logger));
  stack.use(registerNeededFiles(() => (store.file ? [store.file] : [])));
  const retiredTokenIds = isRetired ? await retireBootstrapTokens(store) : [];
  const bootstrap = { store, file: config.bootstrapTokenFile, telemetry };
  await registerFirstAdmin(bootstrap);
  const unguardedBus = stack.use(await connectService(SERVICE.name, config, logger, metrics));
  const installation = createInstallationMonitor({ config, store, bus: unguardedBus, logger });
  await installation.check();
  const bus = guardBus(unguardedBus, installation);
  stack.use(
    monitorFileValidity(metrics, [
      [config.exchangeCaFile, checkCaFile],
      [config.storeCaFile, checkCaFile],
      [config.storeCertificateKeyFile, checkKeyPair],
    ]),
  );
  const { auditor, auditTelemetry } = stack.use(
    openAuditor({ bus: unguardedBus, service: SERVICE.name, config, logger, metrics }),
  );
  const kms = createKmsClient(bus, (call) => getExpectedKid(installation, call));
  const health = createReadinessTracker();
  health.addCheck('store', () => store.ping());
  health.addCheck('nats', () => bus.ping());
  const jobs = createJobList(metrics, installation.getFault);
  jobs.add(
    identityJobs({
      telemetry,
      installation,
      registerNewAdmin: () => registerNewAdmin({ ...bootstrap, kms, auditor, installation }),
      recordRetired: () => auditRetiredTokens(auditor, retiredTokenIds),
    }),
  );
  const resources = {
    stack,
    config,
    logger,
    metrics,
    telemetry,
    store,
    bus,
    auditor,
    auditTelemetry,
    kms,
    health,
    jobs,
  };
  return {
    ...resources,
    ...watchFitness(resources),
    installation,
    dateGuard,
    signInSetup,
    isRetired,
    oidc: loadOidcVerifier(config, signInSetup.signInSettings),
    keys: createKmsPublicKeyCache({ fetchKeys: (call) => kms.jwks(call) }),
    rates: createRateLimiter({ perMinute: config.requestsPerMinute, burst: config.requestsBurst }),
  };
}

function openStore(config: PillarApiConfig, logger: Logger): Promise<EstateStore> {
  return openEstateStore(getEstateLocation(config), {
    newIncarnation: config.storeRestored,
    onMigrate: (schema) => logger.info({ schema }, 'migrating the store'),
    onWarning: (warning) => logger.warn({}, warning),
  });
}

type FitnessDeps = {
  stack: AsyncDisposableStack;
  config: PillarApiConfig;
  logger: Logger;
  store: EstateStore;
  bus: Bus;
  health: ReadinessTracker;
};

function watchFitness({ stack, config, logger, store, bus, health }: FitnessDeps) {
  /** Filled in once the process answers requests on the bus. */
  const busState: { served?: RunningBusService } = {};
  const fitness = stack.use(
    startFitnessMonitor({
      service: SERVICE.name,
      ...(config.apiRole !== 'all' && { role: config.apiRole }),
      hostName: config.hostName,
      channel: bus.peers,
      checks: { store: () => store.ping(), ...createBusFitnessChecks(bus) },
      canTakeOver: () => busState.served !== undefined,
      health,
      logger,
    }),
  );
  // Without NATS, a process cannot hear of a fit sibling, but it has no use for a lease either.
  const jobStore = declineLeases(
    store,
    () => fitness.isStandingDown() || (fitness.isUnfit() && !bus.isConnected()),
  );
  return { fitness, jobStore, busState };
}
