import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { sendHttpRequest } from '@colonnade/api-client';
import { connectBus, getPublicKeys, renderNatsConfig } from '@colonnade/bus';
import { buildMergerAclRules, ColonnadeError } from '@colonnade/contracts';
import { retry } from '@colonnade/service-kit/retry';
import { startExchangeNatsServer } from './exchange.ts';
import { type InstallationSecrets, loadSecrets } from './secrets.ts';
import type { HeldPort } from './servers/hold-port.ts';
import {
  findOrInstallServers,
  NATS_SERVER_SPEC,
  type NatsServer,
  REDIS_SERVER_SPEC,
  type RedisServer,
  type RunningServer,
  startNats,
  startRedis,
} from './servers/index.ts';
import { createElapsedTimeReporter } from './servers/supervise.ts';
import type { ReportProgress } from './servers/tools.ts';
import { type ServiceProcess, startService } from './service-process.ts';
import { holdStablePorts, releasePort } from './stable-ports.ts';

export const getStorePath = (dir: string): string => path.join(dir, 'estate', 'estate.sqlite');

export type StackOptions = {
  /** The folder for the whole installation: secrets, store, streams and logs. */
  dir: string;
  /** Receives a progress message for each step. */
  report: ReportProgress;
  mergers?: number;
  /** The ACL rules of users that Redis knows from the start, so that it never refuses a master that is reconnecting. */
  redisUsers?: ReadonlyMap<string, string>;
  /** The HTTP port of pillar-api, or 0 for the previous port or any free one. */
  httpPort?: number;
  /** The exchange's port, chosen in the same way. If it is omitted, no exchange is started. */
  exchangePort?: number | undefined;
  /** If this is given, the other components start even if the exchange doesn't. */
  onExchangeFailed?: ((error: Error) => undefined) | undefined;
  /** The absolute path of a cluster's kubeconfig. If it is omitted, no tls-rotator is started. */
  kubeconfigFile?: string | undefined;
  /**
   * Absolute paths to the audit policy for all services, and to the kubeconfig of a webhook that also receives the
   * audit log.
   */
  auditPolicyFile?: string | undefined;
  auditWebhookFile?: string | undefined;
  /** The space for files shared between minions. Defaults to none. */
  maxSharedFilesBytes?: number;
  /** The sizes of EVENTS, EVENTS_EXTERNAL and AUDIT. A stream that is already larger keeps its size. */
  eventsMib?: number | undefined;
  serviceEventsMib?: number | undefined;
  auditMib?: number | undefined;
  /** Extra environment variables, either the same for all services or computed for each. */
  env?: ServiceEnv | ((service: ServiceLaunchContext) => Promise<ServiceEnv>);
  /**
   * Syncs every write so that acknowledged messages survive a power failure. Turn it off only in tests that restart
   * nothing.
   */
  syncAlways?: boolean;
  /** Gives both nats-servers the monitoring port that `keepNatsWorking` needs. */
  hasMonitor?: boolean;
};

type ServiceEnv = Readonly<Record<string, string>>;

/** A service that is about to start, and the servers it would talk to. */
export type ServiceLaunchContext = {
  name: ServiceProcess['name'];
  /** The merger's number, starting at 1. It is 0 for other services. */
  index: number;
  nats: NatsServer;
  redis: RedisServer;
};

const REDIS_MERGER_USER = 'pillar-merger';
const MIB = 1024 * 1024;

/**
 * A complete Colonnade installation on one host. Its servers and services are child processes that exit with this one.
 */
export type Stack = AsyncDisposable & {
  dir: string;
  storePath: string;
  secrets: InstallationSecrets;
  nats: NatsServer;
  redis: RedisServer;
  exchange: NatsServer | undefined;
  kms: ServiceProcess;
  sink: ServiceProcess;
  hooks: ServiceProcess;
  /** Contains one folder of hooks per event. */
  hooksDir: string;
  /** The path of the audit log, which has one event per line. */
  auditLog: string;
  api: ServiceProcess;
  mergers: ServiceProcess[];
  /** It runs, but is not ready until it reaches its cluster. */
  rotator: ServiceProcess | undefined;
  /** Adds another merger to the group. */
  startMerger(): Promise<ServiceProcess>;
};

/**
 * Starts all components, in parallel where possible.
 * @throws ColonnadeError if a component fails to start, after stopping the others
 */
export async function startStack(options: StackOptions): Promise<Stack> {
  await using cleanup = new AsyncDisposableStack();
  const { dir, report } = options;
  const logs = path.join(dir, 'logs');
  await mkdir(logs, { recursive: true, mode: 0o700 });
  const secrets = await loadSecrets(path.join(dir, 'secrets'), path.join(dir, 'kms', 'keyring'));
  const requestedPorts = { api: options.httpPort ?? 0, redis: 0, nats: 0, exchange: options.exchangePort };
  const ports = cleanup.use(await holdStablePorts(dir, requestedPorts, report));
  const announce = <T extends AsyncDisposable & { url: string }>(name: string, part: T): T => {
    report(`${name} on ${part.url}`);
    return part;
  };
  const binaries = await findOrInstallServers(
    { nats: NATS_SERVER_SPEC, redis: REDIS_SERVER_SPEC },
    { report },
  );
  const launchExchange = (heldPort: HeldPort) =>
    startExchangeNatsServer(options, binaries.nats.path, heldPort).catch(options.onExchangeFailed);
  const startingServers = [
    launchNats(options, secrets, binaries.nats.path, ports.nats).then((server) =>
      announce('nats-server', server),
    ),
    launchRedis(options, secrets, binaries.redis.path, ports.redis).then((server) =>
      announce('redis-server', server),
    ),
    ports.exchange && launchExchange(ports.exchange),
  ] as const;
  const [nats, redis, exchange] = await useAll(cleanup, startingServers);
  await provisionWithRetries(nats, secrets, options);

  const launch = async (name: ServiceLaunchContext['name'], env: Record<string, string>, index = 0) => {
    const extraEnv =
      typeof options.env === 'function' ? await options.env({ name, index, nats, redis }) : options.env;
    const service = await startService({
      name,
      report,
      portVariable: name === 'pillar-api' ? 'HTTP_PORT' : 'OPS_PORT',
      logFile: path.join(logs, index === 0 ? `${name}.log` : `${name}-${index}.log`),
      env: { ...buildCommonEnv(name, nats, secrets), ...buildPolicyEnv(options), ...env, ...extraEnv },
    });
    return announce(name, service);
  };
  const storePath = getStorePath(dir);
  const auditLog = path.join(dir, 'audit', 'audit.log');
  const hooksDir = path.join(dir, 'hooks.d');
  const launchMerger = (index: number) =>
    launch('pillar-merger', buildMergerEnv(storePath, redis, secrets), index);
  const isFirstStart = !existsSync(storePath);
  const startingKms = launch('crypto-kms', buildKmsEnv(dir, secrets, ports.api.port));
  const startingApi = startingKms.then(async () => {
    const port = await releasePort(ports.api);
    return await launch('pillar-api', { ...buildApiEnv(storePath, secrets, port), ...exchange?.apiEnv });
  });
  // pillar-api creates or migrates the store, so a merger may have to wait for it.
  const launchMergerSoon = (index: number) => {
    const afterApi = () => startingApi.then(() => launchMerger(index));
    return isFirstStart ? afterApi() : startingKms.then(() => launchMerger(index).catch(afterApi));
  };
  const [kms, sink, hooks, api, rotator, ...mergers] = await useAll(cleanup, [
    startingKms,
    launch('audit-sink', buildSinkEnv(auditLog, options.auditWebhookFile)),
    launch('hook-runner', buildHooksEnv(dir, hooksDir)),
    startingApi,
    options.kubeconfigFile ? launch('tls-rotator', buildRotatorEnv(dir, options.kubeconfigFile)) : undefined,
    ...Array.from({ length: options.mergers ?? 1 }, (_, index) => launchMergerSoon(index + 1)),
  ]);
  for (const service of [kms, api, ...mergers]) await waitUntilReady(service, report);
  const resources = cleanup.move();
  // Mergers that start later must be stopped too, so they get their own disposal stack.
  const lateMergers = new AsyncDisposableStack();
  return {
    dir,
    storePath,
    secrets,
    nats,
    redis,
    exchange,
    kms,
    sink,
    auditLog,
    hooks,
    hooksDir,
    api,
    mergers,
    rotator,
    async startMerger() {
      const merger = await launchMerger(mergers.length + 1);
      mergers.push(lateMergers.use(merger));
      return merger;
    },
    async [Symbol.asyncDispose]() {
      await lateMergers.disposeAsync();
      await resources.disposeAsync();
    },
  };
}

/**
 * Waits for components that start in parallel. `owner` stops them in reverse order, even if one of them fails to start.
 */
async function useAll<const Starts extends readonly (Promise<AsyncDisposable | undefined> | undefined)[]>(
  owner: AsyncDisposableStack,
  starts: Starts,
): Promise<{ -readonly [Index in keyof Starts]: Awaited<Starts[Index]> }> {
  for (const start of await Promise.allSettled<AsyncDisposable | undefined>([...starts]))
    if (start.status === 'fulfilled') owner.use(start.value);
  return await Promise.all(starts);
}

/**
 * Waits for /readyz, because a service logs its ready line before it has connected to the others.
 * @throws ColonnadeError `unavailable` if the service exits
 */
async function waitUntilReady(service: ServiceProcess, report: ReportProgress): Promise<void> {
  const { name, url, logFile } = service;
  let reason = 'no answer';
  const hasExited = watchExit(service);
  const reportProgress = createElapsedTimeReporter((seconds) =>
    report(`${name} is not ready after ${seconds} s: ${reason}; its log: ${logFile}`),
  );
  while (!hasExited()) {
    const response = await sendHttpRequest(`${url}/readyz`).catch(() => undefined);
    reason = (await response?.text().catch(() => undefined)) ?? 'no answer';
    if (response?.ok) return;
    reportProgress();
    await delay(25);
  }
  throw new ColonnadeError('unavailable', `${name} exited before it was ready; its log: ${logFile}`);
}

/** Returns a function that reports whether the current process has exited unexpectedly. */
function watchExit(server: RunningServer): () => boolean {
  let hasExited = false;
  void server.waitForUnexpectedExit().then(() => {
    hasExited = true;
  });
  return () => hasExited;
}

async function launchNats(
  options: StackOptions,
  secrets: InstallationSecrets,
  binary: string,
  heldPort: HeldPort,
): Promise<NatsServer> {
  const { report, syncAlways = true, hasMonitor } = options;
  const configText = renderNatsConfig({
    host: '127.0.0.1',
    port: -1,
    publicKeys: getPublicKeys(secrets.busNkeys),
    syncAlways,
    // Effectively unlimited, because each stream has its own limit, which may have been higher on an earlier start.
    maxFileBytes: 2 ** 50,
  });
  // During a graceful shutdown, nats-server can acknowledge an audit record and then drop it. SIGKILL loses nothing
  // that was synced.
  const stopSignal = syncAlways ? 'SIGKILL' : 'SIGTERM';
  const port = await releasePort(heldPort);
  const dir = path.join(options.dir, 'nats');
  return startNats({ binary, dir, configText, port, report, stopSignal, hasMonitor });
}

async function launchRedis(
  options: StackOptions,
  secrets: InstallationSecrets,
  binary: string,
  heldPort: HeldPort,
): Promise<RedisServer> {
  const merger = `user ${REDIS_MERGER_USER} ${buildMergerAclRules(secrets.redisMergerPassword).join(' ')}`;
  return startRedis({
    binary,
    port: await releasePort(heldPort),
    dir: path.join(options.dir, 'redis'),
    adminPassword: secrets.redisAdminPassword,
    aclUsers: [merger, ...Array.from(options.redisUsers ?? [], ([user, rules]) => `user ${user} ${rules}`)],
    report: options.report,
  });
}

/** Retries for as long as the server is alive, because it may respond slowly on a busy host. */
async function provisionWithRetries(
  nats: NatsServer,
  secrets: InstallationSecrets,
  { report, ...options }: StackOptions,
): Promise<void> {
  const hasExited = watchExit(nats);
  let reason = '';
  const reportProgress = createElapsedTimeReporter((seconds) =>
    report(`nats-server is not ready after ${seconds} s: ${reason}; its log: ${nats.logFile}`),
  );
  const isTransient = (error: unknown): boolean =>
    error instanceof ColonnadeError && error.retryable && !hasExited();
  const onFailure = ({ message }: Error): void => {
    reason = message;
    reportProgress();
  };
  await retry({ timeoutMs: Infinity, pause: 25, isTransient, onFailure }, () =>
    provision(nats, secrets, options),
  );
}

/** Creates the streams as `provisioner`, the only user allowed to do so. */
async function provision(
  nats: NatsServer,
  secrets: InstallationSecrets,
  {
    auditWebhookFile,
    maxSharedFilesBytes,
    eventsMib,
    serviceEventsMib,
    auditMib = 2048,
  }: Omit<StackOptions, 'report'>,
): Promise<void> {
  const silent = { info: () => {}, warn: () => {}, error: () => {} };
  await using bus = await connectBus({
    servers: nats.url,
    user: 'provisioner',
    nkeySeed: secrets.busNkeys.provisioner.seed,
    name: 'provisioner',
    logger: silent,
  });
  const settings = {
    maxSharedFilesBytes,
    replicas: 1,
    auditWebhook: auditWebhookFile !== undefined,
    hasDefaultEventSizes: (eventsMib ?? serviceEventsMib) === undefined,
  };
  const sizes = {
    maxEventsBytes: (eventsMib ?? 256) * MIB,
    maxServiceEventsBytes: serviceEventsMib && serviceEventsMib * MIB,
    maxAuditBytes: auditMib * MIB,
  };
  const { changes } = await bus.planStreams({ ...settings, ...sizes });
  const applicableSizes = Object.entries(sizes).filter(
    ([name]) => !changes.some(({ removedBy }) => removedBy === name),
  );
  await bus.provisionStreams({ ...settings, ...Object.fromEntries(applicableSizes) });
}

function buildCommonEnv(name: ServiceProcess['name'], nats: NatsServer, secrets: InstallationSecrets) {
  return { NATS_URL: nats.url, NATS_NKEY_SEED_FILE: secrets.busNkeyFiles[name] };
}

function buildKmsEnv(dir: string, secrets: InstallationSecrets, apiPort: number) {
  return {
    KMS_IDENTITY_ISSUER: `http://127.0.0.1:${apiPort}`,
    KMS_STATE_DIR: path.join(dir, 'kms'),
    ...(existsSync(secrets.kekFile) ? { PILLARS_KEK_FILE: secrets.kekFile } : {}),
    KMS_ROOT_KEY_FILE: secrets.rootKeyFile,
    BOOTSTRAP_TOKEN_FILE: secrets.adminTokenFile,
    OPS_HOST: '127.0.0.1',
    OPS_PORT: '0',
  };
}

function buildPolicyEnv({ auditPolicyFile: file }: StackOptions): Record<string, string> {
  return file === undefined ? {} : { AUDIT_POLICY_FILE: file };
}

function buildSinkEnv(auditLog: string, webhook: string | undefined): Record<string, string> {
  const env = { AUDIT_LOG_PATH: auditLog, OPS_HOST: '127.0.0.1', OPS_PORT: '0' };
  return webhook === undefined ? env : { ...env, AUDIT_WEBHOOK_CONFIG_FILE: webhook };
}

function buildHooksEnv(dir: string, hooksDir: string) {
  const stateDir = path.join(dir, 'hooks');
  return { HOOKS_DIR: hooksDir, HOOKS_STATE_DIR: stateDir, OPS_HOST: '127.0.0.1', OPS_PORT: '0' };
}

function buildRotatorEnv(dir: string, kubeconfigFile: string) {
  return {
    KUBECONFIG_FILE: kubeconfigFile,
    // This matches the manifests in infra/kubernetes/tls-rotator.
    ALLOWED_SOURCE_NAMESPACES: 'dapp-ingress',
    SPOOL_DIR: path.join(dir, 'tls-spool'),
    OPS_HOST: '127.0.0.1',
    OPS_PORT: '0',
  };
}

function buildApiEnv(storePath: string, secrets: InstallationSecrets, httpPort: number) {
  return {
    STORE_PATH: storePath,
    BOOTSTRAP_TOKEN_FILE: secrets.adminTokenFile,
    CONSOLE_CODE_FILE: secrets.consoleCodeFile,
    ...(secrets.bridgeKey && { BRIDGE_PUBLIC_KEY: secrets.bridgeKey.publicKey }),
    HTTP_HOST: '127.0.0.1',
    HTTP_PORT: String(httpPort),
  };
}

function buildMergerEnv(storePath: string, redis: RedisServer, secrets: InstallationSecrets) {
  return {
    STORE_PATH: storePath,
    REDIS_URL: redis.url,
    REDIS_USER: REDIS_MERGER_USER,
    REDIS_PASSWORD_FILE: secrets.redisMergerPasswordFile,
    ...(secrets.bridgeKey && { BRIDGE_KEY_FILES: secrets.bridgeKey.file }),
    OPS_HOST: '127.0.0.1',
    OPS_PORT: '0',
  };
}
