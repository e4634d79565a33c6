import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { SERVER_PINGS } from '@colonnade/bus';
import {
  type ApiClient,
  admitMaster,
  type BridgeClient,
  connectBridge,
  createApiClient,
  type LaunchedService,
  registerMaster,
  type ServiceProcess,
  type Stack,
  startStack,
} from '@colonnade/embedded';
import type { RunningServer } from '@colonnade/embedded/servers';
import type { NatsConnection } from '@nats-io/transport-node';
import { nameDatabase } from '../support/mongo.ts';
import { type ReplicaSet, startReplicaSet } from '../support/replica-set.ts';
import { tempDir } from '../support/temp.ts';
import { untilReady } from './cluster/replicas.ts';
import { type Link, openLink } from './link.ts';
import type { Targets } from './schedule.ts';
import { connectWitness, withWitness } from './witness.ts';
import { HTTP_LIMIT_MS } from './workload/http.ts';

export type StoreKind = 'sqlite' | 'mongo';

/** A whole Colonnade, as its clients and the checks see it. */
export type Observed = {
  auditLog: string;
  /** As operators reach it, over a link. */
  api: Pick<ApiClient, 'send'>;
  /** Past the link, for what is looked at afterwards. */
  directApi: ApiClient;
  /** A master's side of the bridge, over a link. */
  addMaster(id: string): Promise<BridgeClient>;
  /** A connection to NATS that may do everything, past the links. */
  witness: NatsConnection;
  /** Every folder into which any part writes. */
  folders: readonly string[];
};

/** A whole Colonnade whose processes and connections can be taken away. */
export type System = Observed & {
  /** Has the logs of the services in `logs`, and the files of `targets.lockable`. */
  dir: string;
  services: readonly ServiceProcess[];
  parts: ReadonlyMap<string, RunningServer>;
  links: ReadonlyMap<string, Link>;
  targets: Targets;
  /** For each of `targets.groups`. */
  leaders: ReadonlyMap<string, FindLeader>;
};

/** Finds the server that leads a group now. The server that is `away` cannot be asked. */
export type FindLeader = (away?: RunningServer) => Promise<RunningServer | undefined>;

const MERGERS = 2;
/** Short, so that many elections fit into a run. */
export const ELECTION_TIMEOUT_MS = 2000;

/** Starts one NATS, one Redis, two mergers and one of each other service. @param started owns everything, also what is opened later */
export async function startSystem(store: StoreKind, started: AsyncDisposableStack): Promise<System> {
  const dir = started.use(await tempDir('faults')).path;
  const temporary = path.join(dir, 'tmp');
  await mkdir(temporary);
  const mongo =
    store === 'mongo'
      ? started.use(await startReplicaSet({ electionTimeoutMs: ELECTION_TIMEOUT_MS }))
      : undefined;
  const links = new Map<string, Link>();
  const link = async (name: string, port: number): Promise<Link> => {
    const known = links.get(name);
    if (known !== undefined) return known;
    const made = started.use(await openLink(port));
    links.set(name, made);
    return made;
  };
  const env = createEnv(temporary, mongo, link);
  const stack = started.use(
    await startStack({
      dir: path.join(dir, 'stack'),
      report: () => {},
      // As it is shipped: without it a killed nats-server loses what it has acknowledged and not yet written.
      syncAlways: true,
      mergers: MERGERS,
      env,
    }),
  );
  const witness = await admitWitness(stack);
  started.defer(() => witness.close());
  const services = [stack.kms, stack.sink, stack.hooks, stack.api, ...stack.mergers];
  await untilReady(services);
  const http = await link('operator-api', Number(new URL(stack.api.url).port));
  const { adminToken } = stack.secrets;
  const parts = partsOf(stack, mongo);
  const targets = {
    parts: [...parts.keys()],
    links: [...[...links.keys()].sort(), ...['m1', 'm2'].map((id) => `${id}-redis`)],
    watchedLinks: [...links.keys()].filter((name) => /-(?:nats|redis)$/u.test(name)).sort(kmsFirst),
    lockable: store === 'sqlite' ? [path.relative(stack.dir, stack.storePath)] : [],
  };
  const directApi = createApiClient(stack.api.url, adminToken);
  const addMaster = async (id: string) => {
    const credentials = await registerMaster(directApi, id, []);
    await admitMaster(stack.redis, credentials);
    const { port } = await link(`${id}-redis`, stack.redis.port);
    const { redisUser: username, redisPassword: password, master, token } = credentials;
    return started.use(connectBridge({ host: '127.0.0.1', port, username, password, master, token }));
  };
  return {
    dir: stack.dir,
    auditLog: stack.auditLog,
    services,
    parts,
    links,
    targets,
    witness,
    addMaster,
    directApi,
    leaders: new Map(),
    api: createApiClient(`http://127.0.0.1:${http.port}`, adminToken, { timeoutMs: HTTP_LIMIT_MS }),
    folders: [dir, ...(mongo?.members ?? []).map((member) => member.dir)],
  };
}

/** The environment in which a service reaches each of its neighbours over a link of its own. */
function createEnv(
  temporary: string,
  mongo: ReplicaSet | undefined,
  link: (name: string, port: number) => Promise<Link>,
) {
  const storeUrl = mongo?.url.replace('/?', `/${nameDatabase()}?`);
  return async ({ name, index, nats, redis }: LaunchedService): Promise<Record<string, string>> => {
    const own = index === 0 ? name : `${name}-${index}`;
    const env: Record<string, string> = { TMPDIR: temporary };
    const natsUrl = `nats://127.0.0.1:${(await link(`${own}-nats`, nats.port)).port}`;
    // Listed twice, so that the service watches the connection as it does in a cluster.
    env.NATS_URL = `${natsUrl},${natsUrl}`;
    if (name === 'pillar-merger') {
      env.REDIS_URL = `redis://127.0.0.1:${(await link(`${own}-redis`, redis.port)).port}`;
    }
    if (name === 'pillar-api') env.RELAY_LEASE_MS = '2000';
    // Over no link: the client learns the members' own addresses from the replica set.
    if (storeUrl !== undefined && (name === 'pillar-api' || name === 'pillar-merger')) {
      env.STORE_URL = storeUrl;
    }
    return env;
  };
}

/** A short run has time for one link, and a lost crypto-kms does the most harm. */
function kmsFirst(a: string, b: string): number {
  return Number(b.startsWith('crypto-kms')) - Number(a.startsWith('crypto-kms')) || a.localeCompare(b);
}

function partsOf(stack: Stack, mongo: ReplicaSet | undefined): ReadonlyMap<string, RunningServer> {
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

async function admitWitness(stack: Stack): Promise<NatsConnection> {
  const file = path.join(stack.dir, 'nats', 'nats.conf');
  await writeFile(file, withWitness(await readFile(file, 'utf8')) + SERVER_PINGS);
  await stack.nats.restart();
  return await connectWitness(stack.nats.url);
}
