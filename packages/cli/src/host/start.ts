import { existsSync } from 'node:fs';
import path from 'node:path';
import { PACKAGE_ROOT, requireFullPackage } from '@colonnade/service-kit/programs';
import { defineCommand } from '../command.ts';
import { usageError } from '../errors.ts';
import { parseIntegerOption } from '../terminal/option-values.ts';

/** The exit code for a component that failed to start. */
const EXIT_NOT_STARTED = 1;

export const startCommand = defineCommand({
  path: 'start',
  summary: 'run Colonnade on this host, with sample data',
  details:
    'The first run installs nats-server and redis-server if they are missing. The services read their settings from the environment. Exit codes: 0 finished or stopped with Ctrl-C, 1 a component failed to start, 2 invalid option, 130 interrupted while starting.',
  options: {
    once: { help: "show the sample minion's pillar and exit" },
    empty: { help: 'skip the sample estate, now and whenever this folder is used again' },
    data: {
      value: 'DIR',
      help: 'keep everything in DIR (default: .colonnade/data, or a temporary folder with --once)',
    },
    mergers: { value: 'N', help: 'number of processes that answer the masters, 1 to 16 (default: 1)' },
    port: {
      value: 'N',
      help: 'HTTP port for pillar-api on 127.0.0.1 (default: the same as last time, or any free port)',
    },
    exchange: {
      value: 'PORT',
      help: 'port on 127.0.0.1 where services publish and subscribe (default: the same as last time, or any free port)',
    },
    kubeconfig: {
      value: 'FILE',
      help: 'also run tls-rotator, which acts on the IngressTLS objects in the current cluster of FILE',
    },
    'audit-policy': {
      value: 'FILE',
      help: 'what to record (an audit.k8s.io/v1 Policy; default: metadata for everything); reloaded when it changes',
    },
    'audit-webhook': {
      value: 'FILE',
      help: 'kubeconfig file for a webhook that also receives the audit records; reloaded after a failed delivery',
    },
  },
  examples: [
    ['start --once', 'print one merged pillar'],
    ['start --empty --port 8080 --data colonnade-data', 'an installation of your own; Ctrl-C stops it'],
  ],
  async run({ env, json, out }, { options }) {
    if (options.data === '') throw usageError('--data must name a folder');
    const startOptions = {
      once: options.once,
      empty: options.empty,
      data: options.data,
      mergers: parseIntegerOption('mergers', options.mergers ?? '1', 1, 16),
      httpPort: parseIntegerOption('port', options.port ?? '0', 0, 65_535),
      exchangePort:
        options.exchange === undefined
          ? undefined
          : parseIntegerOption('exchange', options.exchange, 0, 65_535),
      eventsMib: readSizeMib('EVENTS_MAX_MIB', env),
      serviceEventsMib: readSizeMib('SERVICE_EVENTS_MAX_MIB', env),
      auditMib: readSizeMib('AUDIT_MAX_MIB', env),
      logMib: readSizeMib('LOG_MAX_MIB', env),
      auditPolicy: resolveFileOption('--audit-policy', options['audit-policy']),
      auditWebhook: resolveFileOption('--audit-webhook', options['audit-webhook']),
      kubeconfig: resolveFileOption('--kubeconfig', options.kubeconfig),
    };
    requireFullPackage('"colonnade start"');
    const embedded = await import('@colonnade/embedded/start');
    try {
      const checkStore = (file: string) => checkRank(file, env);
      await embedded.start({ ...startOptions, json, env, command: getCliInvocation(env), checkStore });
      return 0;
    } catch (error) {
      for (const line of (error instanceof Error ? error.message : String(error)).split('\n')) out.note(line);
      return EXIT_NOT_STARTED;
    }
  },
});

/** pillar-api makes the same check, but only after the other services have migrated their own data. */
async function checkRank(file: string, env: NodeJS.ProcessEnv): Promise<void> {
  const { needsMigration, readRankInputs } = await import('@colonnade/estate-store');
  const location = { kind: 'sqlite', path: file } as const;
  if (env.STORE_RESTORED === 'true' || !(await needsMigration(location))) return;
  const { assertMigrationKeepsValues } = await import('@colonnade/merge');
  const wayForward =
    'Start the release that you used before, fix these records, and then start this one again';
  assertMigrationKeepsValues(await readRankInputs(location), wayForward);
}

/** Returns what the user should type to run the CLI from this folder. */
function getCliInvocation(env: NodeJS.ProcessEnv): string {
  if (!PACKAGE_ROOT.includes('node_modules')) return 'npx .';
  return env.npm_command === undefined ? 'colonnade' : 'npx colonnade';
}

/** Returns an absolute path to pass to the services. */
function resolveFileOption(name: string, filePath: string | undefined): string | undefined {
  if (filePath === undefined) return undefined;
  if (!existsSync(filePath)) throw usageError(`${name} ${filePath}: there is no such file`);
  return path.resolve(filePath);
}

function readSizeMib(name: string, env: NodeJS.ProcessEnv): number | undefined {
  const mib = env[name];
  return mib ? parseIntegerOption(name, mib, 16, 99_999) : undefined;
}
