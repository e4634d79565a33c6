import { rmSync } from 'node:fs';
import { mkdir, mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createApiClient } from '@colonnade/api-client';
import { encodeTree, zExplained } from '@colonnade/contracts';
import { orderedText } from '@colonnade/value';
import { connectBridge } from './bridge-client.ts';
import { writeCliEnv } from './cli-env.ts';
import { createConsoleLink } from './console-link.ts';
import { demonstrate, renderDemonstration } from './demo.ts';
import { givenSettings, ignoredSettings } from './given-settings.ts';
import { keepRunning } from './keep-running.ts';
import { lockFolder } from './lock-folder.ts';
import { followRedisUsers } from './redis-users.ts';
import { loadSample } from './sample/load.ts';
import type { RunningServer } from './servers/index.ts';
import { type Stack, startStack } from './stack.ts';

const SHOWN = { master: 'salt-east', minionId: 'shop-1.example' };

export type StartOptions = {
  once: boolean;
  empty: boolean;
  data: string | undefined;
  mergers: number;
  httpPort: number;
  exchangePort: number | undefined;
  eventsMib: number | undefined;
  auditMib: number | undefined;
  /** An absolute path. */
  auditPolicy: string | undefined;
  auditWebhook: string | undefined;
  json: boolean;
  /** The source of the services' settings. */
  env: NodeJS.ProcessEnv;
  /** How the user invokes the CLI, such as `npx colonnade`. */
  command: string;
};

const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/**
 * Implements `colonnade start`: runs everything on one host, loads the sample estate and explains one merged pillar. It
 * keeps running until it receives a signal.
 * @throws ColonnadeError if a component fails to start
 */
export async function start(options: StartOptions): Promise<void> {
  const { env } = options;
  const began = performance.now();
  const report = (text: string) =>
    process.stderr.write(`[${((performance.now() - began) / 1000).toFixed(1).padStart(5)} s] ${text}\n`);
  await using cleanup = new AsyncDisposableStack();
  const dir = await prepareFolder(options, cleanup);
  const ignored = ignoredSettings(env);
  if (ignored.length > 0) report(`ignoring settings that this command manages itself: ${ignored.join(', ')}`);
  const signals = watchSignals();
  const redisUsers = path.join(dir, 'redis-users');
  await mkdir(redisUsers, { recursive: true, mode: 0o700 });
  const stack = cleanup.use(
    await startStack({
      dir,
      report,
      mergers: options.mergers,
      httpPort: options.httpPort,
      exchangePort: options.exchangePort,
      eventsMib: options.eventsMib,
      auditMib: options.auditMib,
      maxSharedFilesBytes: 256 * 2 ** 20,
      auditPolicyFile: options.auditPolicy ?? (env.AUDIT_POLICY_FILE || undefined),
      auditWebhookFile: options.auditWebhook ?? (env.AUDIT_WEBHOOK_CONFIG_FILE || undefined),
      env: async ({ name }) => {
        // These two were already passed as options above.
        const {
          AUDIT_POLICY_FILE: _policy,
          AUDIT_WEBHOOK_CONFIG_FILE: _webhook,
          ...given
        } = givenSettings(name, env);
        return name === 'pillar-api' ? { ...given, REDIS_USERS_DIR: redisUsers } : given;
      },
    }),
  );
  const hasSample = await show(stack, options, report).catch((thrown: unknown) => {
    // The owner may have changed or removed the sample, which is not a reason to stop.
    if (options.once) throw thrown;
    report(`the sample cannot be shown: ${thrown instanceof Error ? thrown.message : String(thrown)}`);
  });
  // Sync the users after loading the sample, because a real master with the same name may have replaced a sample
  // master's password.
  cleanup.use(await followRedisUsers(redisUsers, stack.redis, report));
  const asked = signals.untilStop();
  if (options.once) return;
  const link = await createConsoleLink(
    stack,
    hasSample ? `minions/${SHOWN.master}/${SHOWN.minionId}` : 'minions',
  );
  (options.json ? process.stderr : process.stdout).write(
    formatEndpoints(stack, link, await writeCliEnv(stack), options.command),
  );
  const stopped = new AbortController();
  for (const [name, server] of partsOf(stack)) void keepRunning(name, server, report, stopped.signal);
  if (stack.exchange) void keepRunning('exchange', stack.exchange, report, stopped.signal);
  await asked;
  report('stopping');
  stopped.abort();
}

async function prepareFolder(options: StartOptions, cleanup: AsyncDisposableStack): Promise<string> {
  if (options.once && options.data === undefined) {
    const dir = await mkdtemp(path.join(tmpdir(), 'colonnade-'));
    process.once('exit', () => rmSync(dir, { recursive: true, force: true }));
    return dir;
  }
  const dir = path.resolve(options.data ?? path.join('.colonnade', 'data'));
  cleanup.use(await lockFolder(dir));
  return dir;
}

/** @returns whether the installation has the sample */
async function show(stack: Stack, options: StartOptions, report: (text: string) => void): Promise<boolean> {
  const api = createApiClient(stack.api.url, stack.secrets.adminToken);
  const masters = await loadSample(api, stack.redis, path.join(stack.dir, 'secrets', 'masters'), options);
  const credentials = masters.get(SHOWN.master);
  if (credentials === undefined || options.empty) {
    report('ready');
    if (options.json) process.stdout.write(`${orderedText({ api: stack.api.url })}\n`);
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
  const demo = await demonstrate(bridge.ask, api, SHOWN.master, SHOWN.minionId);
  const { pillar, explanation } = demo;
  const document = { pillar, explanation: encodeTree(zExplained, explanation), api: stack.api.url };
  process.stdout.write(options.json ? `${orderedText(document)}\n` : `\n${renderDemonstration(demo)}\n\n`);
  return true;
}

function formatEndpoints(stack: Stack, consoleLink: string, cliEnv: string, command: string): string {
  const rows = [
    ['console (signs in once)', consoleLink],
    ['pillar-api', stack.api.url],
    ['crypto-kms (JWKS)', `${stack.kms.url}/.well-known/jwks.json`],
    ...stack.mergers.map((m, i) => [`pillar-merger ${i + 1} (health)`, `${m.url}/readyz`]),
    ['audit-sink (health)', `${stack.sink.url}/readyz`],
    ['audit log', stack.auditLog],
    ['hook-runner (health)', `${stack.hooks.url}/readyz`],
    ['hooks', stack.hooksDir],
    ['NATS', stack.nats.url],
    ...(stack.exchange ? [['exchange', stack.exchange.url]] : []),
    ['Redis', stack.redis.url],
    ...(stack.secrets.bridgeKey ? [['bridge_key for Salt', stack.secrets.bridgeKey.publicKey]] : []),
    ['data and logs', stack.dir],
    ['admin token', stack.secrets.adminToken],
  ];
  const example = `curl -H "Authorization: Bearer ${stack.secrets.adminToken}" ${stack.api.url}/masters`;
  const terminal = `. ${path.relative('', cliEnv)}; ${command} status`;
  return `${rows.map(([name, value]) => `  ${String(name).padEnd(26)} ${value}`).join('\n')}\n\nTry: ${example}\nFrom another terminal, here: ${terminal}\nCtrl-C stops everything.\n`;
}

function partsOf({
  nats,
  redis,
  kms,
  sink,
  hooks,
  api,
  mergers,
}: Stack): readonly (readonly [string, RunningServer])[] {
  const servers = [['nats-server', nats] as const, ['redis-server', redis] as const];
  return [
    ...servers,
    ...[kms, sink, hooks, api, ...mergers].map((service) => [service.name, service] as const),
  ];
}

/**
 * Handles termination signals. During startup, a signal makes this process and its children exit immediately. After
 * `untilStop` is called, a signal resolves its promise instead. Further signals are ignored, because npm forwards a
 * second copy of any signal sent to the process group.
 */
function watchSignals(): { untilStop(): Promise<void> } {
  let onSignal = (): void => process.exit(130);
  for (const signal of STOP_SIGNALS) process.removeAllListeners(signal).on(signal, () => onSignal());
  return {
    untilStop: () =>
      new Promise((resolve) => {
        onSignal = resolve;
      }),
  };
}
