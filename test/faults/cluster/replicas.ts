import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { type InstallationSecrets, type ServiceProcess, startService } from '@colonnade/embedded';
import { runCommand } from '@colonnade/embedded/servers';
import { REPO_ROOT } from '@colonnade/test-support/repo-root';
import { waitFor } from '@colonnade/test-support/wait-for';
import {
  getBundlePath,
  getProgramPath,
  PROGRAMS,
  type ProgramName,
} from '../../../packages/service-kit/src/programs.ts';

/** Listed in the order in which a new installation starts. */
export const SERVICES = ['audit-sink', 'crypto-kms', 'pillar-api', 'pillar-merger', 'hook-runner'] as const;
/** These services have one active process and one standby, which reports that it is not ready. */
const WITH_STANDBY: ReadonlySet<string> = new Set(['audit-sink', 'hook-runner']);

type Env = Record<string, string>;

type ReplicaOptions = {
  dir: string;
  secrets: InstallationSecrets;
  /** Returns a service's entry point. Defaults to the one in this checkout. */
  program?: (name: ProgramName) => string;
  /** Returns the variables that point a process at NATS, Redis and the store. `id` looks like `pillar-api-2`. */
  env(id: string): Env;
};

/** An earlier release runs from its bundles, which start faster, or from its sources if it has none. */
export function resolveReleaseProgram(root: string, name: ProgramName): string {
  if (root === REPO_ROOT) return getProgramPath(name);
  const bundle = path.join(root, getBundlePath(name));
  return existsSync(bundle) ? bundle : path.join(root, PROGRAMS[name]);
}

/** Starts two processes of each service, and waits until they are ready. `resources` stops them. */
export async function startReplicas(options: ReplicaOptions, resources: AsyncDisposableStack) {
  const { dir, secrets, program } = options;
  await mkdir(path.join(dir, 'logs'));
  const auditLog = path.join(dir, 'audit', 'audit.log');
  const replicas = new Map<string, ServiceProcess>();
  for (const name of SERVICES) {
    for (const id of [`${name}-1`, `${name}-2`]) {
      const service = await startService({
        name,
        main: program?.(name),
        portVariable: name === 'pillar-api' ? 'HTTP_PORT' : 'OPS_PORT',
        logFile: path.join(dir, 'logs', `${id}.log`),
        env: {
          ...buildCommonEnv(dir, secrets),
          AUDIT_LOG_PATH: auditLog,
          NATS_NKEY_SEED_FILE: secrets.busNkeyFiles[name],
          ...options.env(id),
        },
      });
      replicas.set(id, resources.use(service));
    }
  }
  await waitUntilReady([...replicas.values()]);
  return { replicas, auditLog };
}

function buildCommonEnv(dir: string, secrets: InstallationSecrets): Env {
  return {
    OPS_HOST: '127.0.0.1',
    HTTP_HOST: '127.0.0.1',
    BOOTSTRAP_TOKEN_FILE: secrets.adminTokenFile,
    KMS_ROOT_KEY_FILE: secrets.rootKeyFile,
    KMS_STATE_DIR: path.join(dir, 'kms'),
    HOOKS_DIR: path.join(dir, 'hooks.d'),
    HOOKS_STATE_DIR: path.join(dir, 'hooks'),
    REDIS_USER: 'pillar-merger',
    REDIS_PASSWORD_FILE: secrets.redisMergerPasswordFile,
    RELAY_LEASE_MS: '2000',
  };
}

/** @throws Error naming any process that is not ready, unless it is the standby for one that is */
export async function assertReady(services: readonly ServiceProcess[]): Promise<true> {
  const states = await Promise.all(
    services.map(async ({ name, url }) => {
      const response = await fetch(`${url}/readyz`, { signal: AbortSignal.timeout(5000) });
      return { name, ok: response.ok, text: await response.text() };
    }),
  );
  for (const { name, ok, text } of states) {
    const isStandby = WITH_STANDBY.has(name) && states.some((other) => other.name === name && other.ok);
    if (!ok && !isStandby) throw new Error(`${name}: ${text}`);
  }
  return true;
}

/** Waits up to a minute for `assertReady`. */
export async function waitUntilReady(services: readonly ServiceProcess[]): Promise<void> {
  await waitFor('the services to be ready', () => assertReady(services), { limitMs: 60_000, everyMs: 200 });
}

/** Runs `scripts/provision.ts streams` from the Colonnade checkout in `root`. */
export async function provision(root: string, secrets: InstallationSecrets, env: Env): Promise<void> {
  await runCommand(process.execPath, [resolveReleaseProgram(root, 'provision'), 'streams'], {
    env: { NATS_NKEY_SEED_FILE: secrets.busNkeyFiles.provisioner, ...env },
  });
}
