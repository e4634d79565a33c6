import { existsSync, rmSync } from 'node:fs';
import { mkdir, mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createApiClient } from '@colonnade/api-client';
import {
  ColonnadeError,
  encodeTree,
  requiresSealedBridge,
  SEALED_ONLY_FILE,
  zExplainResponse,
} from '@colonnade/contracts';
import { describeRemovedSetting } from '@colonnade/contracts/handover';
import { keepFolderOutOfGit } from '@colonnade/service-kit/git-ignore';
import { PACKAGE_ROOT } from '@colonnade/service-kit/programs';
import { pauseProgress } from '@colonnade/service-kit/progress';
import { stringifyOrdered } from '@colonnade/value';
import { connectBridge } from './bridge-client.ts';
import { writeCliEnv } from './cli-env.ts';
import { createConsoleSignInLink } from './console-link.ts';
import { fetchDemoPillar, formatDemoPillar } from './demo.ts';
import { getForwardedSettings, listIgnoredSettings } from './forwarded-settings.ts';
import { keepRunning } from './keep-running.ts';
import { lockFolder } from './lock-folder.ts';
import { listLostDataWarnings } from './lost-data.ts';
import { waitForReadinessChecks } from './readiness-checks.ts';
import { readRedisUsers, watchRedisUsers } from './redis-users.ts';
import { getNatsRestartsFile, keepNatsWorking } from './repair-nats.ts';
import { loadSample } from './sample/load.ts';
import type { RunningServer } from './servers/index.ts';
import type { ServiceProcess } from './service-process.ts';
import { getStorePath, type Stack, startStack } from './stack.ts';

const DEMO_MINION = { master: 'salt-east', minionId: 'shop-1.example' };

export type StartOptions = {
  once: boolean;
  empty: boolean;
  data: string | undefined;
  mergers: number;
  httpPort: number;
  exchangePort: number | undefined;
  eventsMib: number | undefined;
  serviceEventsMib: number | undefined;
  auditMib: number | undefined;
  logMib: number | undefined;
  /** An absolute path. */
  auditPolicy: string | undefined;
  auditWebhook: string | undefined;
  kubeconfig: string | undefined;
  json: boolean;
  /** The source of the services' settings. */
  env: NodeJS.ProcessEnv;
  /** How the user invokes the CLI, such as `npx colonnade`. */
  command: string;
  /** Runs before any service has migrated its data, while an earlier release can still start on the folder. */
  checkStore(file: string): Promise<void>;
};

const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/**
 * Implements `colonnade start`: runs everything on one host, loads the sample estate and explains one merged pillar. It
 * keeps running until it receives a signal.
 * @throws ColonnadeError if a component fails to start
 */
export async function start(options: StartOptions): Promise<void> {
  const { env } = options;
  const removedSetting = describeRemovedSetting(env);
  if (removedSetting !== undefined) throw new ColonnadeError('misconfigured', removedSetting);
  const startedMs = performance.now();
  const report = (text: string) =>
    process.stderr.write(`[${((performance.now() - startedMs) / 1000).toFixed(1).padStart(5)} s] ${text}\n`);
  await using cleanup = new AsyncDisposableStack();
  const dir = await prepareFolder(options, cleanup);
  await options.checkStore(getStorePath(dir));
  const ignored = listIgnoredSettings(env);
  if (ignored.length > 0) report(`ignoring settings that this command manages itself: ${ignored.join(', ')}`);
  const signals = watchSignals();
  const redisUsersDir = path.join(dir, 'redis-users');
  await mkdir(redisUsersDir, { recursive: true, mode: 0o700 });
  const warnings: string[] = [];
  const recordExchangeWarning = ({ message }: Error): undefined => {
    warnings.push(`Warning: the exchange did not start, so services cannot subscribe to events: ${message}`);
  };
  const isFirstStart = !['estate', 'kms', 'nats'].some((name) => existsSync(path.join(dir, name)));
  const stack = cleanup.use(
    await startStack({
      dir,
      report,
      mergers: options.mergers,
      redisUsers: await readRedisUsers(redisUsersDir),
      httpPort: options.httpPort,
      hasMonitor: !options.once,
      // Nothing could connect to the exchange before `--once` exits.
      exchangePort: options.exchangePort ?? (options.once ? undefined : 0),
      onExchangeFailed: options.exchangePort === undefined ? recordExchangeWarning : undefined,
      kubeconfigFile: options.kubeconfig,
      eventsMib: options.eventsMib,
      serviceEventsMib: options.serviceEventsMib,
      auditMib: options.auditMib,
      maxSharedFilesBytes: 256 * 2 ** 20,
      auditPolicyFile: options.auditPolicy ?? (env.AUDIT_POLICY_FILE || undefined),
      auditWebhookFile: options.auditWebhook ?? (env.AUDIT_WEBHOOK_CONFIG_FILE || undefined),
      env: async ({ name }) => {
        // These two were already passed as options above.
        const {
          AUDIT_POLICY_FILE: _policy,
          AUDIT_WEBHOOK_CONFIG_FILE: _webhook,
          ...settings
        } = getForwardedSettings(name, env);
        if (name === 'pillar-merger') return { ...buildSealDefault(dir, settings), ...settings };
        if (name !== 'pillar-api') return settings;
        return { ...settings, REDIS_USERS_DIR: redisUsersDir, NATS_RESTARTS_FILE: getNatsRestartsFile(dir) };
      },
    }),
  );
  const lostDataWarnings = isFirstStart ? [] : await listLostDataWarnings(stack);
  // Print these right away, because they explain why the next steps may fail.
  for (const warning of lostDataWarnings) report(warning);
  const hasSample = await loadAndShowSample(stack, options, report).catch((error: unknown) => {
    // The owner may have changed or removed the sample, which is not a reason to stop.
    if (options.once) throw error;
    report(`the sample cannot be shown: ${error instanceof Error ? error.message : String(error)}`);
  });
  // Sync the users after loading the sample, because a real master with the same name may have replaced a sample
  // master's password.
  cleanup.use(await watchRedisUsers(redisUsersDir, stack.redis, report));
  warnings.push(...(await listReadinessWarnings(stack)));
  const stopRequested = signals.waitForStop();
  if (options.once) {
    for (const warning of warnings) report(warning);
    return;
  }
  const link = await createConsoleSignInLink(
    stack,
    hasSample ? `minions/${DEMO_MINION.master}/${DEMO_MINION.minionId}` : 'minions',
  );
  (options.json ? process.stderr : process.stdout).write(
    [
      formatEndpoints(stack, link),
      [...describeServices(stack), ...warnings].join('\n'),
      formatNextSteps(stack, await writeCliEnv(stack), options.command),
    ].join('\n\n'),
  );
  const stopped = new AbortController();
  for (const [name, server] of listParts(stack))
    void keepRunning(name, server, report, stopped.signal, options.logMib);
  void keepNatsWorking(stack, report, stopped.signal);
  {
    using _pause = pauseProgress();
    await stopRequested;
  }
  report('stopping');
  stopped.abort();
}

function buildSealDefault(dir: string, settings: Record<string, string>): Record<string, string> {
  const isSealedOnly = [SEALED_ONLY_FILE, 'bridge-key'].every((name) =>
    existsSync(path.join(dir, 'secrets', name)),
  );
  return { BRIDGE_REQUIRE_SEALED: String(requiresSealedBridge(settings, isSealedOnly)) };
}

async function prepareFolder(options: StartOptions, cleanup: AsyncDisposableStack): Promise<string> {
  if (options.once && options.data === undefined) {
    const dir = await mkdtemp(path.join(tmpdir(), 'colonnade-'));
    process.once('exit', () => rmSync(dir, { recursive: true, force: true }));
    return dir;
  }
  const dir = path.resolve(options.data ?? path.join('.colonnade', 'data'));
  cleanup.use(await lockFolder(dir));
  keepFolderOutOfGit(dir);
  return dir;
}

/** @returns whether the installation has the sample */
async function loadAndShowSample(
  stack: Stack,
  options: StartOptions,
  report: (text: string) => void,
): Promise<boolean> {
  const api = createApiClient(stack.api.url, stack.secrets.adminToken);
  const masters = await loadSample(api, stack.redis, path.join(stack.dir, 'secrets', 'masters'), options);
  const credentials = masters.get(DEMO_MINION.master);
  if (credentials === undefined || options.empty) {
    report('ready');
    if (options.json) process.stdout.write(`${stringifyOrdered({ api: stack.api.url })}\n`);
    return false;
  }
  report(`sample estate loaded: masters ${[...masters.keys()].join(', ')}`);
  await using bridge = connectBridge({
    host: stack.redis.host,
    port: stack.redis.port,
    username: credentials.redisUser,
    password: credentials.redisPassword,
    master: credentials.master,
    token: credentials.token,
    bridgeKey: stack.secrets.bridgeKey?.publicKey,
  });
  const demo = await fetchDemoPillar(bridge.requestPillar, api, DEMO_MINION.master, DEMO_MINION.minionId);
  const { pillar, explanation } = demo;
  const document = { pillar, explanation: encodeTree(zExplainResponse, explanation), api: stack.api.url };
  process.stdout.write(options.json ? `${stringifyOrdered(document)}\n` : `\n${formatDemoPillar(demo)}\n\n`);
  return true;
}

function formatEndpoints(stack: Stack, consoleLink: string): string {
  const rows = [
    ['console (signs in once)', consoleLink],
    ['pillar-api', stack.api.url],
    ['crypto-kms (JWKS)', `${stack.kms.url}/.well-known/jwks.json`],
    ...stack.mergers.map((merger, i) => [`pillar-merger ${i + 1} (health)`, `${merger.url}/readyz`]),
    ['audit-sink (health)', `${stack.sink.url}/readyz`],
    ['audit log', stack.auditLog],
    ['hook-runner (health)', `${stack.hooks.url}/readyz`],
    ['hooks', stack.hooksDir],
    ...(stack.rotator ? [['tls-rotator (health)', `${stack.rotator.url}/readyz`]] : []),
    ['NATS', stack.nats.url],
    ...(stack.exchange ? [['exchange', stack.exchange.url]] : []),
    ['Redis', stack.redis.url],
    ...(stack.secrets.bridgeKey ? [['bridge_key for Salt', stack.secrets.bridgeKey.publicKey]] : []),
    ['data and logs', stack.dir],
    ['admin token', stack.secrets.adminToken],
  ];
  return rows.map(([name, value]) => `  ${String(name).padEnd(26)} ${value}`).join('\n');
}

function describeServices(stack: Stack): string[] {
  const running = `Running: ${[...new Set(listServices(stack).map(({ name }) => name))].join(', ')}.`;
  if (stack.rotator) return [running];
  return [
    running,
    'Not running: tls-rotator, which needs a Kubernetes cluster. Add it with --kubeconfig FILE.',
  ];
}

async function listReadinessWarnings({ api, rotator }: Stack): Promise<string[]> {
  const manifests = path.relative('', path.join(PACKAGE_ROOT, 'infra', 'kubernetes', 'tls-rotator'));
  const warn = async (service: ServiceProcess | undefined, advice = '') => {
    const reason = service && (await waitForReadinessChecks(service));
    return reason
      ? [`Warning: ${service.name} is not ready: ${reason}. ${advice}Its log: ${service.logFile}`]
      : [];
  };
  const rotatorAdvice = `Check that the cluster is reachable, and apply namespace.yaml and crd.yaml from ${manifests}. `;
  return (await Promise.all([warn(api), warn(rotator, rotatorAdvice)])).flat();
}

function formatNextSteps(stack: Stack, cliEnv: string, command: string): string {
  const example = `curl -H "Authorization: Bearer ${stack.secrets.adminToken}" ${stack.api.url}/masters`;
  const terminal = `. ${path.relative('', cliEnv)}; ${command} status`;
  return `Try: ${example}\nFrom another terminal, here: ${terminal}\nCtrl-C stops everything.\n`;
}

function listServices({ api, mergers, kms, sink, hooks, rotator }: Stack): ServiceProcess[] {
  return [api, ...mergers, kms, sink, hooks, ...(rotator ? [rotator] : [])];
}

function listParts(stack: Stack): readonly (readonly [string, RunningServer])[] {
  return [
    ['nats-server', stack.nats],
    ['redis-server', stack.redis],
    ...(stack.exchange ? [['exchange', stack.exchange] as const] : []),
    ...listServices(stack).map((service) => [service.name, service] as const),
  ];
}

/**
 * Handles termination signals. During startup, a signal makes this process and its children exit immediately. After
 * `waitForStop` is called, a signal resolves its promise instead. Further signals are ignored, because npm forwards a
 * second copy of any signal sent to the process group.
 */
function watchSignals(): { waitForStop(): Promise<void> } {
  let onSignal = (): void => process.exit(130);
  for (const signal of STOP_SIGNALS) process.removeAllListeners(signal).on(signal, () => onSignal());
  return {
    waitForStop: () =>
      new Promise((resolve) => {
        onSignal = resolve;
      }),
  };
}
