import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { SERVER_PING_CONFIG } from '@colonnade/bus';
import {
  type ApiClient,
  type BridgeClient,
  connectBridge,
  createApiClient,
  createMasterRedisUser,
  registerMaster,
  type ServiceLaunchContext,
  type ServiceProcess,
  type Stack,
  startStack,
} from '@colonnade/embedded';
import type { RunningServer } from '@colonnade/embedded/servers';
import { writeKubeconfig } from '@colonnade/test-support/fake-webhook';
import { generateDatabaseName } from '@colonnade/test-support/mongo';
import { openProxyLink, type ProxyLink } from '@colonnade/test-support/proxy-link';
import { type ReplicaSet, startReplicaSet } from '@colonnade/test-support/replica-set';
import { tempDir } from '@colonnade/test-support/temp';
import type { NatsConnection } from '@nats-io/transport-node';
import type { HealthApi } from './checks/health.ts';
import type { Degradation } from './cluster/degradations.ts';
import { waitUntilReady } from './cluster/replicas.ts';
import { addObserverUser, connectNatsObserver } from './nats-observer.ts';
import type { FaultTargets } from './schedule.ts';
import {
  type BackgroundClient,
  createPublisher,
  type Obstacle,
  startAuditReceiver,
} from './workload/background-clients.ts';
import { createGuardedMinion, GUARDED_MASTER } from './workload/guarded-minion.ts';
import { HTTP_TIMEOUT_MS } from './workload/http.ts';

export type StoreKind = 'sqlite' | 'mongo';

/** A complete Colonnade, as its clients and the checks see it. */
export type ObservedSystem = {
  auditLog: string;
  /** The API as operators reach it, through a breakable link. */
  api: Pick<ApiClient, 'send'>;
  /** Bypasses the link, for setup and for the checks after the run. */
  directApi: ApiClient;
  /** Registers a master and connects it to the bridge through a breakable link. */
  addMaster(id: string): Promise<BridgeClient>;
  /** A NATS connection with full permissions that bypasses the links. */
  observer: NatsConnection;
  /** Every folder that any component writes to. */
  folders: readonly string[];
};

/** A complete Colonnade whose processes can be killed and whose connections can be broken. */
export type SystemUnderTest = ObservedSystem & {
  /** Contains the services' logs in `logs`, and the files in `targets.lockable`. */
  dir: string;
  services: readonly ServiceProcess[];
  parts: ReadonlyMap<string, RunningServer>;
  links: ReadonlyMap<string, ProxyLink>;
  targets: FaultTargets;
  /** Has one entry for each of `targets.groups`. */
  leaders: ReadonlyMap<string, FindLeader>;
  /** Has one entry for each of `targets.obstacles`. */
  obstacles: ReadonlyMap<string, Obstacle>;
  /** Has one entry for each of `targets.degradations`. */
  degradations: readonly Degradation[];
  backgroundClients: readonly BackgroundClient[];
  /** Every pillar-api, bypassing the links. */
  healthApis: readonly HealthApi[];
};

/** Finds a group's current leader without contacting `excludedServer`. */
export type FindLeader = (excludedServer?: RunningServer) => Promise<RunningServer | undefined>;

const MERGERS = 2;
/** With the defaults, a healthy receiver waits up to 30 seconds for records, and a recovered one even longer. */
const FAST_WEBHOOK_ENV = { AUDIT_WEBHOOK_BATCH_MAX_WAIT_MS: '1000', AUDIT_WEBHOOK_INITIAL_BACKOFF_MS: '100' };
/** Short, so that many elections fit into a run. */
export const ELECTION_TIMEOUT_MS = 2000;

/**
 * Starts one NATS, one Redis, two mergers and one of each other service.
 * @param resources takes ownership of all resources, including those opened later
 */
export async function startSystem(
  store: StoreKind,
  resources: AsyncDisposableStack,
): Promise<SystemUnderTest> {
  const dir = resources.use(await tempDir('faults')).path;
  const tmpDir = path.join(dir, 'tmp');
  await mkdir(tmpDir);
  const mongo =
    store === 'mongo'
      ? resources.use(await startReplicaSet({ electionTimeoutMs: ELECTION_TIMEOUT_MS }))
      : undefined;
  const links = new Map<string, ProxyLink>();
  const ensureLink = async (name: string, port: number): Promise<ProxyLink> => {
    const existing = links.get(name);
    if (existing !== undefined) return existing;
    const link = resources.use(await openProxyLink(port));
    links.set(name, link);
    return link;
  };
  const env = createEnv(tmpDir, mongo, ensureLink);
  const receiver = await startAuditReceiver(resources);
  const stack = resources.use(
    await startStack({
      dir: path.join(dir, 'stack'),
      report: () => {},
      // This is the shipped default. Without it, a killed nats-server loses messages that it has acknowledged but not
      // yet written.
      syncAlways: true,
      mergers: MERGERS,
      auditWebhookFile: await writeKubeconfig(dir, { server: receiver.url }),
      env,
    }),
  );
  const observer = await addNatsObserver(stack);
  resources.defer(() => observer.close());
  const services = [stack.kms, stack.sink, stack.hooks, stack.api, ...stack.mergers];
  await waitUntilReady(services);
  const apiLink = await ensureLink('operator-api', Number(new URL(stack.api.url).port));
  const { adminToken } = stack.secrets;
  const parts = collectParts(stack, mongo);
  const targets = {
    parts: [...parts.keys()],
    links: [...[...links.keys()].sort(), ...['m1', 'm2'].map((id) => `${id}-redis`)],
    watchedLinks: [...links.keys()].filter((name) => /-(?:nats|redis)$/u.test(name)).sort(compareKmsFirst),
    lockable: store === 'sqlite' ? [path.relative(stack.dir, stack.storePath)] : [],
  };
  const directApi = createApiClient(stack.api.url, adminToken);
  const addMaster = async (id: string) => {
    const credentials = await registerMaster(directApi, id, []);
    // The checks expect every write at once, even while the guarded minion's hook is installed.
    const settings = { envs: [], on_unknown_minion: 'register', serve: 'live' };
    await directApi.call('PUT', `/masters/${id}`, settings, { 'if-match': '*' });
    await createMasterRedisUser(stack.redis, credentials);
    const { port } = await ensureLink(`${id}-redis`, stack.redis.port);
    const { redisUser: username, redisPassword: password, master, token } = credentials;
    return resources.use(connectBridge({ host: '127.0.0.1', port, username, password, master, token }));
  };
  const guarded = await createGuardedMinion(directApi, await addMaster(GUARDED_MASTER), stack.hooksDir);
  const obstacles = new Map<string, Obstacle>([
    ['policies', guarded.veto],
    ['inventory', guarded.protection],
    ['audit-receiver', receiver],
  ]);
  return {
    dir: stack.dir,
    auditLog: stack.auditLog,
    services,
    parts,
    links,
    targets: { ...targets, obstacles: [...obstacles.keys()] },
    obstacles,
    degradations: [],
    backgroundClients: [guarded, receiver, await createPublisher(directApi)],
    healthApis: [createApiClient(stack.api.url, adminToken, { timeoutMs: HTTP_TIMEOUT_MS })],
    observer,
    addMaster,
    directApi,
    leaders: new Map(),
    api: createApiClient(`http://127.0.0.1:${apiLink.port}`, adminToken, { timeoutMs: HTTP_TIMEOUT_MS }),
    folders: [dir, ...(mongo?.members ?? []).map((member) => member.dir)],
  };
}

/** Builds each service's environment so that every one of its connections has a separate link. */
function createEnv(
  tmpDir: string,
  mongo: ReplicaSet | undefined,
  ensureLink: (name: string, port: number) => Promise<ProxyLink>,
) {
  const storeUrl = mongo?.url.replace('/?', `/${generateDatabaseName()}?`);
  return async ({ name, index, nats, redis }: ServiceLaunchContext): Promise<Record<string, string>> => {
    const processName = index === 0 ? name : `${name}-${index}`;
    const env: Record<string, string> = { TMPDIR: tmpDir };
    const natsUrl = `nats://127.0.0.1:${(await ensureLink(`${processName}-nats`, nats.port)).port}`;
    // Listed twice, so that the service watches the connection as it does in a cluster.
    env.NATS_URL = `${natsUrl},${natsUrl}`;
    if (name === 'pillar-merger') {
      env.REDIS_URL = `redis://127.0.0.1:${(await ensureLink(`${processName}-redis`, redis.port)).port}`;
    }
    if (name === 'audit-sink') Object.assign(env, FAST_WEBHOOK_ENV);
    if (name === 'pillar-api') env.RELAY_LEASE_MS = '2000';
    // MongoDB cannot go through a link, because the client learns the members' real addresses from the replica set.
    if (storeUrl !== undefined && (name === 'pillar-api' || name === 'pillar-merger')) {
      env.STORE_URL = storeUrl;
    }
    return env;
  };
}

/** A short run only has time for one link, so start with crypto-kms, whose loss does the most harm. */
function compareKmsFirst(a: string, b: string): number {
  return Number(b.startsWith('crypto-kms')) - Number(a.startsWith('crypto-kms')) || a.localeCompare(b);
}

function collectParts(stack: Stack, mongo: ReplicaSet | undefined): ReadonlyMap<string, RunningServer> {
  const parts = new Map<string, RunningServer>([
    ['nats', stack.nats],
    ['redis', stack.redis],
    ['crypto-kms', stack.kms],
    ['audit-sink', stack.sink],
    ['hook-runner', stack.hooks],
    ['pillar-api', stack.api],
    ...stack.mergers.map((merger, i) => [`pillar-merger-${i + 1}`, merger] as const),
  ]);
  for (const [i, member] of (mongo?.members ?? []).entries()) parts.set(`store-${i + 1}`, member);
  return parts;
}

async function addNatsObserver(stack: Stack): Promise<NatsConnection> {
  const file = path.join(stack.dir, 'nats', 'nats.conf');
  await writeFile(file, addObserverUser(await readFile(file, 'utf8')) + SERVER_PING_CONFIG);
  await stack.nats.restart();
  return await connectNatsObserver(stack.nats.url);
}
