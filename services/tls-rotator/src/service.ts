import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { openAuditor } from '@colonnade/audit';
import {
  createMetrics,
  createOpsServer,
  createReadinessTracker,
  type Logger,
  type Metrics,
  type RunningService,
} from '@colonnade/service-kit';
import { startFitnessMonitor } from '@colonnade/service-kit/fitness';
import { startJobs } from '@colonnade/service-kit/jobs';
import { VERSION } from '@colonnade/service-kit/version';
import { withReadinessVitals } from '@colonnade/service-kit/vitals';
import type { TlsRotatorConfig } from './config.ts';
import { type Controller, startController } from './controller.ts';
import { rotatorJobs } from './jobs.ts';
import { createKubeClient, type KubeClient } from './kube/client.ts';
import { createLeaderElector, type LeaderElector } from './kube/lease.ts';
import { createNodeRoller } from './nodes/roller.ts';
import { createDeferredBus } from './record/deferred-bus.ts';
import { type ActivityRecorder, createActivityRecorder } from './record/recorder.ts';
import { openSpool, type Spool, type SpoolItem } from './record/spool.ts';
import { createStatusBusRoutes } from './routes.ts';
import { createSecretSync } from './secrets/sync.ts';
import type { Allowlist } from './spec.ts';
import { createTelemetry, type Telemetry } from './telemetry.ts';

export type TlsRotator = RunningService & { url: string };
export type TlsRotatorDeps = { logger: Logger };

const LEASE_NAME = 'tls-rotator';
const SERVICE = {
  name: 'tls-rotator',
  version: VERSION,
  description: 'Rotates the TLS material of a Kubernetes ingress.',
  // Keep this low, because each plan inspects every node over SSH.
  maxInFlight: 8,
} as const;

/**
 * Starts the rotator. It waits for the API server if that is down, and spools its messages while NATS is unreachable.
 * @throws ColonnadeError `misconfigured`
 */
export async function createTlsRotator(
  config: TlsRotatorConfig,
  { logger }: TlsRotatorDeps,
): Promise<TlsRotator> {
  const metrics = createMetrics('tls-rotator');
  const telemetry = createTelemetry(logger, metrics);
  await using resources = new AsyncDisposableStack();
  const health = createReadinessTracker();
  const { opsHost: host, opsPort: port } = config;
  const ops = resources.use(await createOpsServer({ host, port, health, metrics, logger }));
  const client = resources.use(createKubeClient(config.kubeconfigFile));
  const bus = resources.use(createDeferredBus(config, logger, metrics));
  const spool: Spool = await openSpool(config.spoolDir, bus.publish, telemetry, () =>
    jobs.publishSpool.wake(),
  );
  const recorder = openRecorder(config, { spool, client, telemetry, logger, metrics, resources });
  const allowed: Allowlist = {
    sourceNamespaces: config.sourceNamespaces,
    pathPrefixes: config.pathPrefixes,
    nodeAddresses: config.nodeAddresses ?? { check: () => false },
  };
  let controller: Controller | undefined;
  const leadership = setUpLeadership(config, client, telemetry, () => controller?.reconcileAll());
  const checkWatches = (): void => {
    if (controller?.isSynced() !== true)
      throw new Error('tls-rotator has not yet loaded its resources from the API server');
  };
  const checks = { watches: checkWatches };
  const fitness = resources.use(
    startFitnessMonitor({
      service: SERVICE.name,
      hostName: config.hostName,
      channel: bus.peers,
      checks,
      health,
      logger,
    }),
  );
  const jobs = resources.use(
    startJobs(rotatorJobs({ leadership, fitness, leaseMs: config.leaseMs, bus, spool, telemetry }), metrics),
  );
  const isLeader = () => leadership.isLeader();
  const { namespace, nodePollMs, resyncMs } = config;
  const roller = resources.use(
    createNodeRoller({
      client,
      allowed,
      telemetry,
      recorder,
      isLeader,
      namespace,
      pollMs: nodePollMs,
      resyncMs,
    }),
  );
  const sync = createSecretSync(client, telemetry, config.writers);
  controller = resources.use(
    startController({
      client,
      allowed,
      telemetry,
      recorder,
      roller,
      isLeader,
      resyncMs,
      sync,
      namespace,
      silenceMs: config.watchSilenceMs,
    }),
  );
  const { watches } = controller;
  const routes = createStatusBusRoutes({
    client,
    watches,
    allowed,
    sync,
    roller,
    getLeader: () => leadership.holder(),
  });
  const readVitals = withReadinessVitals(health, async () => ({
    expiry_stages: telemetry.listExpiryStages(),
  }));
  resources.use(bus.serve({ ...SERVICE, readVitals, fitness, onHandled: telemetry.handled }, routes));
  health.addCheck('watches', checkWatches);
  resources.defer(() => health.setDraining());
  const running = resources.move();
  return { url: ops.url, announce: { url: ops.url }, [Symbol.asyncDispose]: () => running.disposeAsync() };
}

type RecorderDeps = {
  spool: Spool;
  client: KubeClient;
  telemetry: Telemetry;
  logger: Logger;
  metrics: Metrics;
  resources: AsyncDisposableStack;
};

function openRecorder(
  config: TlsRotatorConfig,
  { spool, client, telemetry, logger, metrics, resources }: RecorderDeps,
): ActivityRecorder {
  // A record counts as stored once it is in the spool, which delivers it to NATS later.
  const spoolBus = {
    publishDurable: async (item: SpoolItem) => {
      await spool.put([item]);
      return { seq: 0, duplicate: false };
    },
    isConnected: () => true,
  };
  const { auditor } = resources.use(
    openAuditor({ bus: spoolBus, service: 'tls-rotator', config, logger, metrics }),
  );
  const username = `system:serviceaccount:${config.namespace}:tls-rotator`;
  return createActivityRecorder({ client, spool, auditor, username, onError: telemetry.recordingFailed });
}

function setUpLeadership(
  config: TlsRotatorConfig,
  client: KubeClient,
  telemetry: Telemetry,
  onGained: () => void,
): LeaderElector {
  return createLeaderElector(client, {
    namespace: config.namespace,
    name: LEASE_NAME,
    identity: `${config.identity ?? hostname()}_${randomUUID()}`,
    durationMs: config.leaseMs,
    onGained: () => {
      telemetry.leadershipChanged(true);
      onGained();
    },
    onLost: () => {
      telemetry.leadershipChanged(false);
      telemetry.resetLeaderGauges();
    },
  });
}
