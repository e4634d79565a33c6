import { mkdir, readFile, rm, symlink } from 'node:fs/promises';
import path from 'node:path';
import { connectBus, getPublicKeys, type renderNatsConfig } from '@colonnade/bus';
import type { BusUser, buildMergerAclRules } from '@colonnade/contracts';
import {
  connectBridge,
  createApiClient,
  createMasterRedisUser,
  type InstallationSecrets,
  loadSecrets,
  registerMaster,
} from '@colonnade/embedded';
import { REPO_ROOT } from '@colonnade/test-support/repo-root';
import { startTestNats, startTestRedis } from '@colonnade/test-support/servers';
import { createLogger } from '../../packages/service-kit/src/telemetry.ts';
import { createBalancer } from '../faults/cluster/balancer.ts';
import { provision, resolveReleaseProgram, SERVICES, startReplicas } from '../faults/cluster/replicas.ts';
import { addObserverUser, connectNatsObserver } from '../faults/nats-observer.ts';
import type { ObservedSystem } from '../faults/system.ts';

/**
 * Installs a release using its own files, with two processes of each service. Disposing of `owner` stops everything.
 */
export async function startInstallation(
  { dir, release, storeUrl }: { dir: string; release: string; storeUrl: string },
  owner: AsyncDisposableStack,
) {
  const secrets = await loadSecrets(path.join(dir, 'secrets'));
  const nats = owner.use(
    await startTestNats({ configText: await renderReleaseNatsConfig(release, secrets) }),
  );
  const redis = owner.use(
    await startTestRedis({ aclUsers: [await renderReleaseMergerAcl(release, secrets)] }),
  );
  await provision(release, secrets, { NATS_URL: nats.url, EVENTS_MAX_MIB: '64', AUDIT_MAX_MIB: '256' });
  const links = path.join(dir, 'current');
  const program = (name: string) => path.join(links, name);
  /** Makes processes started from now on run the version in this folder. */
  async function select(version: string): Promise<void> {
    await rm(links, { recursive: true, force: true });
    await mkdir(links);
    for (const name of SERVICES) await symlink(resolveReleaseProgram(version, name), program(name));
  }
  await select(release);
  // A busy machine must not look like a failed upgrade.
  const env = { NATS_URL: nats.url, REDIS_URL: redis.url, STORE_URL: storeUrl, REQUEST_BUDGET_MS: '30000' };
  const { replicas, auditLog } = await startReplicas({ dir, secrets, program, env: () => env }, owner);
  const createClient = (id: string) => createApiClient(replicas.get(id)?.url ?? '', secrets.adminToken);
  const balancer = createBalancer(
    new Map(['pillar-api-1', 'pillar-api-2'].map((id) => [id, createClient(id)])),
  );
  const system: ObservedSystem = {
    auditLog,
    api: balancer,
    directApi: createClient('pillar-api-1'),
    observer: owner.adopt(await connectNatsObserver(nats.url), (connection) => connection.close()),
    folders: ['logs', 'audit', 'hooks', 'kms'].map((name) => path.join(dir, name)),
    async addMaster(id) {
      const credentials = await registerMaster(system.directApi, id, []);
      await createMasterRedisUser(redis, credentials);
      const { redisUser: username, redisPassword: password, master, token } = credentials;
      return owner.use(
        connectBridge({ host: redis.host, port: redis.port, username, password, master, token }),
      );
    },
  };
  return {
    system,
    replicas,
    redis,
    balancer,
    createClient,
    provisionStreams: () => provision(REPO_ROOT, secrets, { NATS_URL: nats.url }),
    select,
    /** Joins the bus as a service of any version, which serves no requests. */
    async poseAs(name: BusUser, version: string): Promise<AsyncDisposable> {
      const logger = createLogger({ service: name, level: 'silent' });
      const nkeySeed = (await readFile(secrets.busNkeyFiles[name], 'utf8')).trim();
      const bus = await connectBus({ servers: nats.url, user: name, nkeySeed, name, logger });
      await bus.serve({ name, version, description: name }, []);
      return bus;
    },
  };
}

async function renderReleaseNatsConfig(root: string, secrets: InstallationSecrets): Promise<string> {
  const bus: { renderNatsConfig: typeof renderNatsConfig } = await import(
    path.join(root, 'packages/bus/src/index.ts')
  );
  const options = { host: '127.0.0.1', port: -1, syncAlways: false, maxFileBytes: 4 * 1024 ** 3 };
  return addObserverUser(bus.renderNatsConfig({ ...options, publicKeys: getPublicKeys(secrets.busNkeys) }));
}

async function renderReleaseMergerAcl(root: string, secrets: InstallationSecrets): Promise<string> {
  const contracts: { buildMergerAclRules: typeof buildMergerAclRules } = await import(
    path.join(root, 'packages/contracts/src/index.ts')
  );
  return `user pillar-merger ${contracts.buildMergerAclRules(secrets.redisMergerPassword).join(' ')}`;
}
