import path from 'node:path';
import { connectBus, getPublicKeys, renderNatsConfig, SERVER_PING_CONFIG } from '@colonnade/bus';
import { buildMergerAclRules } from '@colonnade/contracts';
import {
  type ApiClient,
  connectBridge,
  createApiClient,
  createMasterRedisUser,
  type InstallationSecrets,
  loadSecrets,
  registerMaster,
} from '@colonnade/embedded';
import { type RunningServer, runCommand } from '@colonnade/embedded/servers';
import { createFaultyHost } from '@colonnade/test-support/faulty-host';
import { startNatsCluster } from '@colonnade/test-support/nats-cluster';
import { openProxyLink, type ProxyLink } from '@colonnade/test-support/proxy-link';
import { type RedisWithSentinels, startRedisWithSentinels } from '@colonnade/test-support/redis-sentinels';
import { startReplicaSet } from '@colonnade/test-support/replica-set';
import { REPO_ROOT } from '@colonnade/test-support/repo-root';
import { mountSmallDisk, skipWithoutMount } from '@colonnade/test-support/small-disk';
import { tempDir } from '@colonnade/test-support/temp';
import { addObserverUser, connectNatsObserver } from '../nats-observer.ts';
import { ELECTION_TIMEOUT_MS, type FindLeader, type SystemUnderTest } from '../system.ts';
import { createPublisher } from '../workload/background-clients.ts';
import { HTTP_TIMEOUT_MS } from '../workload/http.ts';
import { createBalancer, watchUnhealthyApis } from './balancer.ts';
import { listDegradations } from './degradations.ts';
import { findNatsLeader, findRedisPrimary } from './leaders.ts';
import { provision, startReplicas } from './replicas.ts';

const HOOK_DISK_MB = 64;

/** Starts three servers each of MongoDB, NATS, Redis and Sentinel, and two processes of each service. `resources` stops them. */
export async function startCluster(resources: AsyncDisposableStack): Promise<SystemUnderTest> {
  const dir = resources.use(await tempDir('cluster')).path;
  const secrets = await loadSecrets(path.join(dir, 'secrets'));
  const { nats, redis, servers, leaders, ports, env } = await startServers(dir, secrets, resources);
  await provisionStreams(dir, secrets, nats.urls);
  const host = resources.use(await createFaultyHost(dir, ports));
  const disks = new Map<string, string>();
  for (const id of skipWithoutMount() ? [] : ['hook-runner-1', 'hook-runner-2'])
    disks.set(id, resources.use(await mountSmallDisk(HOOK_DISK_MB)).path);
  const buildEnv = (id: string) => ({
    ...env,
    // The first processes are spread over two hosts, so that they outvote the faulty one's clock.
    ...(id.endsWith('-2') ? host.env : { HOST_NAME: id.startsWith('pillar-') ? 'a' : 'b' }),
    KMS_STATE_DIR: path.join(dir, id),
    HOOKS_STATE_DIR: path.join(disks.get(id) ?? dir, id),
    HOOKS_HISTORY_COPY: 'true',
    HOOKS_FAILOVER: id.endsWith('-1') ? 'first' : 'standby',
  });
  const { replicas, auditLog } = await startReplicas({ dir, secrets, env: buildEnv }, resources);
  const observer = resources.adopt(await connectNatsObserver(nats.urls), (connection) => connection.close());
  const links = new Map<string, ProxyLink>();
  const clients = new Map<string, ApiClient>();
  for (const [id, { name, url }] of replicas) {
    if (name !== 'pillar-api') continue;
    const link = resources.use(await openProxyLink(Number(new URL(url).port)));
    links.set(`operator-${id}`, link);
    clients.set(
      id,
      createApiClient(`http://127.0.0.1:${link.port}`, secrets.adminToken, { timeoutMs: HTTP_TIMEOUT_MS }),
    );
  }
  const directApi = createApiClient(replicas.get('pillar-api-1')?.url ?? '', secrets.adminToken);
  const unhealthyIds = watchUnhealthyApis(
    new Map([...clients.keys()].map((id) => [id, replicas.get(id)?.url ?? ''])),
    resources,
  );
  const degradations = listDegradations({ host, replicas, disks, isAvoided: (id) => unhealthyIds.has(id) });
  const parts = new Map([...servers, ...replicas]);
  const serverFolders = servers.map(([, { logFile }]) => path.dirname(logFile));
  return {
    dir,
    auditLog,
    parts,
    links,
    leaders,
    obstacles: new Map(),
    degradations,
    backgroundClients: [await createPublisher(directApi)],
    healthApis: [...replicas.values()]
      .filter(({ name }) => name === 'pillar-api')
      .map(({ url }) => createApiClient(url, secrets.adminToken, { timeoutMs: HTTP_TIMEOUT_MS })),
    observer,
    directApi,
    services: [...replicas.values()],
    targets: {
      parts: [...parts.keys()],
      links: [...links.keys()],
      lockable: [],
      groups: [...leaders.keys()],
      degradations: degradations.map(({ kind, target }) => ({ kind, target })),
    },
    api: createBalancer(clients, unhealthyIds),
    addMaster: async (id) => resources.use(await addMaster(directApi, redis, id)),
    folders: [dir, ...disks.values(), ...serverFolders.filter((folder) => !folder.startsWith(dir))],
  };
}

async function startServers(dir: string, secrets: InstallationSecrets, resources: AsyncDisposableStack) {
  const mongo = resources.use(await startReplicaSet({ electionTimeoutMs: ELECTION_TIMEOUT_MS }));
  const natsConfig = renderNatsConfig({
    host: '127.0.0.1',
    port: -1,
    syncAlways: true,
    maxFileBytes: 4 * 1024 ** 3,
    publicKeys: getPublicKeys(secrets.busNkeys),
  });
  const nats = resources.use(await startNatsCluster(addObserverUser(natsConfig) + SERVER_PING_CONFIG));
  const merger = `user pillar-merger ${buildMergerAclRules(secrets.redisMergerPassword).join(' ')}`;
  const redis = resources.use(await startRedisWithSentinels(dir, [merger]));
  const kinds = { store: mongo.members, nats: nats.servers, redis: redis.servers, sentinel: redis.sentinels };
  const servers = Object.entries(kinds).flatMap(([kind, group]) =>
    group.map((server, index): [string, RunningServer] => [`${kind}-${index + 1}`, server]),
  );
  const env = {
    KMS_STATE: 'stream',
    NATS_URL: nats.urls,
    STORE_URL: mongo.url.replace('/?', '/colonnade?'),
    REDIS_URL: redis.servers[0]?.url ?? '',
    REDIS_SENTINELS: redis.sentinels.map(({ host, port }) => `${host}:${port}`).join(','),
    REDIS_SENTINEL_PASSWORD: redis.password,
  };
  const leaders = new Map<string, FindLeader>([
    ['redis', () => findRedisPrimary(redis)],
    ['nats', (excludedServer) => findNatsLeader(nats, excludedServer)],
    ['store', () => mongo.waitForPrimary()],
  ]);
  const listPorts = (group: readonly { url: string }[]) => group.map(({ url }) => Number(new URL(url).port));
  const ports = {
    store: listPorts(mongo.members),
    nats: listPorts(nats.servers),
    redis: listPorts(redis.servers),
  };
  return { nats, redis, servers, leaders, ports, env };
}

async function provisionStreams(dir: string, secrets: InstallationSecrets, NATS_URL: string): Promise<void> {
  const sizes = { EVENTS_MAX_MIB: '256', AUDIT_MAX_MIB: '1024' };
  await provision(REPO_ROOT, secrets, { NATS_URL, NATS_REPLICAS: '3', KMS_STATE: 'stream', ...sizes });
  await using bus = await connectBus({
    servers: NATS_URL,
    user: 'provisioner',
    nkeySeed: secrets.busNkeys.provisioner.seed,
    name: 'provisioner',
    logger: { info() {}, warn: console.error, error: console.error },
  });
  await bus.provisionStreams({ replicas: 3, maxHookHistoryBytes: HOOK_DISK_MB * 2 ** 20 });
  await runCommand(process.execPath, [path.join(REPO_ROOT, 'scripts', 'kms-state.ts'), 'new'], {
    env: {
      NATS_URL,
      NATS_NKEY_SEED_FILE: secrets.busNkeyFiles['crypto-kms'],
      KMS_ROOT_KEY_FILE: secrets.rootKeyFile,
      KMS_STATE_DIR: path.join(dir, 'crypto-kms-1'),
    },
  });
}

async function addMaster(api: ApiClient, redis: RedisWithSentinels, id: string) {
  const credentials = await registerMaster(api, id, []);
  for (const server of redis.servers) await createMasterRedisUser(server, credentials);
  const { redisUser: username, redisPassword: password, master, token } = credentials;
  const sentinels = redis.sentinels.map(({ host, port }) => ({ host, port }));
  const sentinelOptions = { sentinels, name: redis.name, sentinelPassword: redis.password };
  return connectBridge({
    host: '127.0.0.1',
    port: 0,
    username,
    password,
    master,
    token,
    sentinelOptions,
  });
}
