import path from 'node:path';
import { createAuditTelemetry, openReloadingPolicy } from '@colonnade/audit';
import {
  createPolicyFilter,
  type EventLevelFilter,
  getLogFileNames,
  type StretchCache,
} from '@colonnade/audit-log';
import { createReloadingWebhookClient, readKubeconfig } from '@colonnade/audit-webhook';
import { type Bus, connectService, watchFolderOwner } from '@colonnade/bus';
import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import {
  createMetrics,
  createOpsServer,
  createReadinessTracker,
  type Logger,
  type RunningService,
} from '@colonnade/service-kit';
import {
  createFolderDateStore,
  type RunningDateGuard,
  startDateGuard,
} from '@colonnade/service-kit/date-guard';
import { startFitnessMonitor } from '@colonnade/service-kit/fitness';
import { startJobs } from '@colonnade/service-kit/jobs';
import { VERSION } from '@colonnade/service-kit/version';
import { createVitalsReader, withReadinessVitals } from '@colonnade/service-kit/vitals';
import { checkCaFile, checkKeyPair, monitorFileValidity } from '@colonnade/service-kit/watch-files';
import { type AlertQueue, createAlertQueue, withAlerts } from './alerts.ts';
import { createFileBackend, type LogBackend } from './backends/file.ts';
import { createStdoutBackend } from './backends/stdout.ts';
import { createWebhookBackend, type WebhookBackend } from './backends/webhook.ts';
import { createBacklogMonitor } from './backlog.ts';
import type { AuditSinkConfig } from './config.ts';
import { createRecordKeeper, type RecordKeeper } from './file/kept/keeper.ts';
import { readKeptVitals } from './file/kept/vitals.ts';
import { withMissingFiles } from './file/missing-files.ts';
import { readRetentionShortfall } from './file/retention-shortfall.ts';
import { hashToken, type IngestServer, startIngestServer } from './ingest/server.ts';
import { auditSinkJobs } from './jobs.ts';
import { createSearchBusRoute, createStretchCache } from './search.ts';
import { createTelemetry, type Telemetry } from './telemetry.ts';

export type AuditSink = RunningService & { url: string; ingestUrl: string | undefined };

export type AuditSinkDeps = { logger: Logger };

const SERVICE = {
  name: 'audit-sink',
  version: VERSION,
  description: 'Writes the audit stream into a log, and sends it to a webhook.',
} as const;
const MEGABYTE = 1024 * 1024;

/**
 * Starts the sink: each backend reads the audit stream through its own durable consumer.
 * @throws ColonnadeError `misconfigured`, `bus_unavailable`
 */
export async function createAuditSink(config: AuditSinkConfig, deps: AuditSinkDeps): Promise<AuditSink> {
  const { logger } = deps;
  const metrics = createMetrics('audit-sink');
  await using resources = new AsyncDisposableStack();
  const connected = resources.use(await connectService('audit-sink', config, logger, metrics));
  const dir = config.logPath === '-' ? undefined : path.dirname(config.logPath);
  const { bus, mayPull } = resources.use(
    await watchFolderOwner(connected, { dir, takesOverFolder: true, logger }),
  );
  const alerts: AlertQueue = createAlertQueue(bus, () => jobs.publishAlerts.wake());
  const telemetry = withAlerts(createTelemetry(logger, metrics), alerts);
  const dateGuard = resources.use(await startLogDateGuard(config.logPath, logger));
  const stretchCache = createStretchCache();
  const routes = [createSearchBusRoute(config, stretchCache, bus)];
  const keeper = createRecordKeeper(config.logPath, {
    isEnabled: config.keepsRecords,
    maxBytes: config.logKeptMaxSizeMb * MEGABYTE,
    maxAgeDays: config.logMaxAgeDays,
  });
  const health = createReadinessTracker();
  const readHostVitals = createVitalsReader({
    folders: dir === undefined ? [] : [dir],
    certificateFiles: [config.ingestCertFile, config.ingestClientCaFile],
  });
  const readVitals = withReadinessVitals(health, async () => ({
    ...dateGuard?.vitals(),
    ...(await withMissingFiles(config.logPath, await readHostVitals())),
    webhook_records: await telemetry.countWebhookRecords(),
    ...(await readRetentionShortfall(config)),
    ...(await readKeptVitals(config.logPath, keeper)),
  }));
  // Standing down moves only the searches, because a sink on another host writes another log.
  const fitness = resources.use(
    startFitnessMonitor({
      service: SERVICE.name,
      role: config.logCopy ? 'copy' : 'log',
      hostName: config.hostName,
      channel: bus.peers,
      checks: { nats: () => bus.ping() },
      health,
      logger,
    }),
  );
  resources.use(
    await bus.serve({ ...SERVICE, readVitals, fitness, maxInFlight: LIMITS.auditSearches }, routes),
  );
  const { opsHost: host, opsPort: port } = config;
  const ops = resources.use(await createOpsServer({ host, port, health, metrics, logger }));

  const auditTelemetry = createAuditTelemetry(logger, metrics);
  const openPolicyFilter = (policyFile: string | undefined): EventLevelFilter | undefined => {
    if (policyFile === undefined) return undefined;
    return createPolicyFilter(
      resources.use(
        openReloadingPolicy({
          file: policyFile,
          strict: config.auditStrictPolicy,
          telemetry: auditTelemetry,
          flows: metrics,
        }),
      ),
    );
  };
  const wakePruning = (): void => jobs.pruneLogs.wake();
  const wakeAnchoring = (): void => jobs.anchorChain.wake();
  const file = createLogBackend(
    config,
    { bus, telemetry, wakePruning, wakeAnchoring, dateGuard },
    openPolicyFilter(config.logPolicyFile),
    { stretchCache, keeper },
  );
  const webhook = createWebhookIfConfigured(
    config,
    bus,
    telemetry,
    openPolicyFilter(config.webhookPolicyFile),
  );
  const backends = webhook === undefined ? [file] : [file, webhook];
  telemetry.initCounters(backends.map(({ name }) => name));
  // A backend that fails to close loses nothing, because its records were synced before they were acknowledged.
  resources.defer(async () => void (await Promise.allSettled(backends.map((backend) => backend.shutdown()))));
  const limits = { maxEvents: config.webhookMaxBacklog, maxShare: config.webhookMaxStreamPercent / 100 };
  const backlog = createBacklogMonitor(bus, { file, webhook }, limits, telemetry);
  const { anchorMs } = config;
  const jobs = resources.use(
    startJobs(auditSinkJobs({ bus, file, webhook, backlog, alerts, anchorMs, telemetry, mayPull }), metrics),
  );
  const ingest = await startIngestIfConfigured(config, bus, telemetry);
  if (ingest !== undefined) resources.use(ingest);
  resources.use(
    monitorFileValidity(metrics, [
      [config.webhookConfigFile, readKubeconfig],
      [ingest && config.ingestCertFile, (cert) => checkKeyPair(cert, config.ingestKeyFile)],
      [ingest && config.ingestClientCaFile, checkCaFile],
    ]),
  );
  resources.use(
    onHangup(() => {
      void file.reopen();
      ingest?.reload();
    }),
  );
  health.addCheck('nats', () => bus.ping());
  for (const backend of backends) health.addCheck(backend.name, () => backend.check());
  health.addCheck('stream', () => backlog.check());
  resources.defer(() => health.setDraining());
  const running = resources.move();
  const ingestUrl = ingest?.url;
  return {
    url: ops.url,
    ingestUrl,
    announce: { url: ops.url, ...(ingestUrl === undefined ? {} : { ingestUrl }) },
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}

async function startLogDateGuard(logPath: string, logger: Logger): Promise<RunningDateGuard | undefined> {
  if (logPath === '-') return undefined;
  const { dir, journal } = getLogFileNames(logPath);
  return await startDateGuard(createFolderDateStore(dir, journal), logger);
}

function createLogBackend(
  config: AuditSinkConfig,
  deps: Parameters<typeof createFileBackend>[1],
  filter: EventLevelFilter | undefined,
  shared: { stretchCache: StretchCache; keeper: RecordKeeper },
): LogBackend {
  if (config.logPath === '-') return createStdoutBackend({ format: config.logFormat, filter }, deps);
  return createFileBackend(
    {
      path: config.logPath,
      format: config.logFormat,
      filter,
      maxBytes: config.logMaxSizeMb * MEGABYTE,
      retention: {
        maxBackups: config.logMaxBackups,
        maxAgeDays: config.logMaxAgeDays,
        compress: config.logCompress,
        fileBytes: config.hasOwnMaxBackups ? undefined : config.logMaxSizeMb * MEGABYTE,
      },
      fsync: config.logFsync,
      acceptGapTo: config.logAcceptGapTo,
      isCopy: config.logCopy,
      ...shared,
    },
    deps,
  );
}

function createWebhookIfConfigured(
  config: AuditSinkConfig,
  bus: Bus,
  telemetry: Telemetry,
  filter: EventLevelFilter | undefined,
): WebhookBackend | undefined {
  if (config.webhookConfigFile === undefined) return undefined;
  const client = createReloadingWebhookClient(config.webhookConfigFile, telemetry.kubeconfigInvalid);
  if (client.hasCleartextCredentials) telemetry.credentialsUnencrypted();
  return createWebhookBackend(
    {
      // The records wait in the stream, as they do during an outage of the webhook.
      client: config.isRehearsal ? { ...client, post: refuseInRehearsal } : client,
      format: config.webhookFormat,
      batchMaxWaitMs: config.webhookBatchMaxWaitMs,
      throttleQps: config.webhookThrottleQps,
      throttleBurst: config.webhookThrottleBurst,
      initialBackoffMs: config.webhookInitialBackoffMs,
      limits: {
        truncate: config.webhookTruncate,
        maxEventBytes: config.webhookMaxEventBytes,
        maxBatchEvents: config.webhookBatchMaxSize,
        maxBatchBytes: config.webhookMaxBatchBytes,
      },
      filter,
    },
    { bus, telemetry },
  );
}

const refuseInRehearsal = (): Promise<never> =>
  Promise.reject(new ColonnadeError('unavailable', 'this is a rehearsal, so it calls no webhook'));

async function startIngestIfConfigured(
  config: AuditSinkConfig,
  bus: Bus,
  telemetry: Telemetry,
): Promise<IngestServer | undefined> {
  const { ingestPort, ingestCertFile, ingestKeyFile, ingestClientCaFile, ingestToken } = config;
  if (ingestPort === undefined || ingestCertFile === undefined || ingestKeyFile === undefined)
    return undefined;
  return startIngestServer(
    {
      host: config.ingestHost,
      port: ingestPort,
      certFile: ingestCertFile,
      keyFile: ingestKeyFile,
      clientCaFile: ingestClientCaFile,
      credentials: {
        tokenHash: ingestToken === undefined ? undefined : hashToken(ingestToken.reveal()),
        clientCertificates: ingestClientCaFile !== undefined,
        clientNames: config.ingestClientNames ?? [],
      },
      maxBodyBytes: config.ingestMaxBytes,
    },
    { bus, telemetry },
  );
}

/** Handles SIGHUP, which external log rotation sends. */
function onHangup(handler: () => void): Disposable {
  process.on('SIGHUP', handler);
  return { [Symbol.dispose]: () => process.removeListener('SIGHUP', handler) };
}
