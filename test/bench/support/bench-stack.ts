import { randomUUID } from 'node:crypto';
import path from 'node:path';
import { type Bus, connectBus } from '@colonnade/bus';
import type { BusUser } from '@colonnade/contracts';
import {
  type ApiClient,
  type BridgeClient,
  type BridgeClientOptions,
  connectBridge,
  createApiClient,
  createMasterRedisUser,
  type MasterCredentials,
  registerMaster,
  type Stack,
  type StackOptions,
  startStack,
} from '@colonnade/embedded';
import { generateDatabaseName } from '@colonnade/test-support/mongo';
import { startReplicaSet } from '@colonnade/test-support/replica-set';
import { createEstateWriter } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { fromPlain } from '@colonnade/value';
import { ensureBundle } from '../../../scripts/bootstrap/bundle.mjs';
import { repeatConcurrently } from '../measure.ts';

export type BenchStore = 'sqlite' | 'mongo';
export const STORE_NAMES = { sqlite: 'SQLite', mongo: 'MongoDB' };
/** All callers share one token, which would otherwise hit the rate limit. */
export const NO_RATE_LIMIT = { REQUESTS_PER_MINUTE: '100000000' };

/** With the 256 MiB cache that the tests use, MongoDB stalls for seconds once an estate has about 70,000 secrets. */
const MONGO_CACHE_GIB = 2;

export type BenchStack = AsyncDisposable & {
  /** The store's location in the form that `openEstateStore` takes. `storeDir` holds its files. */
  storeLocation: string;
  storeDir: string;
  /** The IDs of MongoDB's processes. */
  storePids: readonly number[];
  stack: Stack;
  api: ApiClient;
  addMaster(id: string): Promise<MasterCredentials>;
  /** @param sharedReader receive all replies over a single connection */
  connect(credentials: MasterCredentials, sharedReader?: boolean): BridgeClient;
  /** Connects like a master that has `bridge_key` set. */
  connectSealed(credentials: MasterCredentials): BridgeClient;
};

/**
 * Starts a complete Colonnade with its default durability: records and events are synced before they are acknowledged.
 * @param stackOptions overrides, such as a port for the exchange
 */
export async function startBenchStack(
  store: BenchStore,
  mergers = 1,
  extraEnv: Readonly<Record<string, string>> = {},
  stackOptions: Partial<StackOptions> = {},
): Promise<BenchStack> {
  const resources = new AsyncDisposableStack();
  try {
    const dir = resources.use(await tempDir('bench')).path;
    const mongo =
      store === 'mongo' ? resources.use(await startReplicaSet({ cacheGib: MONGO_CACHE_GIB })) : undefined;
    const [hosts, options = ''] = mongo?.url.split('/?') ?? [];
    const env: Record<string, string> =
      mongo === undefined
        ? {}
        : { STORE_URL: `${hosts?.replace(/\/$/u, '')}/${generateDatabaseName()}?${options}` };
    // Lift the per-master rate limit, because a single master generates all of the load here.
    env.KMS_OPENS_PER_SECOND = '1000000';
    Object.assign(env, extraEnv);
    const stack = resources.use(await startStack({ dir, report: () => {}, mergers, env, ...stackOptions }));
    const api = createApiClient(stack.api.url, stack.secrets.adminToken);
    const connect = (credentials: MasterCredentials, overrides: Partial<BridgeClientOptions>) => {
      const { redisUser: username, redisPassword: password, master, token } = credentials;
      const { host, port } = stack.redis;
      // Use a native JSON parser, as Salt and the baseline's client do.
      const readReply = JSON.parse;
      return resources.use(
        connectBridge({ host, port, username, password, master, token, readReply, ...overrides }),
      );
    };
    return {
      storeLocation: env.STORE_URL ?? `sqlite://${stack.storePath}`,
      storeDir: mongo?.members[0]?.dir ?? path.dirname(stack.storePath),
      storePids: mongo?.members.map(({ pid }) => pid) ?? [],
      stack,
      api,
      async addMaster(id) {
        const credentials = await registerMaster(api, id, []);
        await createMasterRedisUser(stack.redis, credentials);
        return credentials;
      },
      connect: (credentials, sharedReader = false) => connect(credentials, { sharedReader }),
      connectSealed: (credentials) => connect(credentials, { bridgeKey: stack.secrets.bridgeKey?.publicKey }),
      [Symbol.asyncDispose]: () => resources.disposeAsync(),
    };
  } catch (error) {
    await resources.disposeAsync();
    throw error;
  }
}

/** Makes this process start the programs as they are shipped, instead of from source. */
export async function useBundles(): Promise<void> {
  process.env.COLONNADE_TEST_BUNDLES = path.dirname((await ensureBundle()).program);
}

/** Creates a pillar with a new name in the collection `vault`, which must have no members. */
export function createUniquePillar(api: ApiClient, value: string, isSecret: boolean): Promise<unknown> {
  const target = { tgt_type: 'collection', collection_id: 'vault' };
  return api.call('POST', '/pillars', { ...target, name: `p_${randomUUID()}`, value, is_secret: isSecret });
}

export function connectAs({ nats, secrets }: Stack, user: BusUser): Promise<Bus> {
  const logger = { info: () => {}, warn: () => {}, error: () => {} };
  return connectBus({
    servers: nats.url,
    user,
    nkeySeed: secrets.busNkeys[user].seed,
    name: 'bench',
    logger,
  });
}

/**
 * Imports the records in one HTTP request.
 * @throws if the import is rejected
 */
export async function importRecords(api: ApiClient, records: readonly object[]): Promise<void> {
  const body = new Blob([records.map((record) => JSON.stringify(record)).join('\n')]).stream();
  const headers = { 'content-type': 'application/x-ndjson' };
  await (await api.stream('POST', '/import', { body, headers })).text();
}

export const BENCH_MINION = 'web-1.example';

/**
 * Requests one merge over the bridge.
 * @throws if it fails, because timing failed merges would be meaningless
 */
export async function requestPillar(bridge: BridgeClient, minionId = BENCH_MINION) {
  const reply = await bridge.requestPillar({ minionId, pillarenv: 'auto', ttlMs: 10_000 });
  if (!reply.ok) throw new Error(`${minionId}: ${reply.error.message}`);
  return reply;
}

/** V8 keeps optimizing for this many merges. Real services run for weeks, so measure after that. */
export const FULL_WARM_UP_MERGES = 20_000;
const WARM_UP_CONCURRENCY = 32;

/**
 * Requests `count` merges, cycling through the minions, so that V8 optimizes the code as it would in a long-running
 * service.
 */
export async function warmUpMerges(
  bridge: BridgeClient,
  count: number,
  minions: readonly string[] = [BENCH_MINION],
): Promise<void> {
  await repeatConcurrently({ count, concurrency: WARM_UP_CONCURRENCY }, (index) =>
    requestPillar(bridge, minions[index % minions.length]),
  );
}

/** There are 20 pillars, four in each of five scopes. One pillar per scope holds a secret. */
const PER_SCOPE = 4;
const PLAIN_BYTES = 150;

/**
 * Creates the estate that most figures use. Its reply is about 3 KB. It has references, secret fields, a rule and a
 * schema, because an estate without them skips work in every merge and write.
 */
export async function fillBenchEstate(api: ApiClient, master: string): Promise<void> {
  const write = createEstateWriter(api);
  const tree = ['site', 'rack', 'role'];
  for (const [i, id] of tree.entries()) await write.collection(id, tree[i - 1]);
  await api.call(
    'PUT',
    '/collections/role/rule',
    { field: 'roles', op: 'eq', value: 'web' },
    { 'if-match': '*' },
  );
  const facts = { hostname: BENCH_MINION, os: { name: 'Debian', version: '13' }, ips: [], roles: ['web'] };
  await api.call('POST', '/inventories', { master, minion_id: BENCH_MINION, ...facts });
  await write.minion(master, BENCH_MINION, []);
  const targets: Record<string, string>[] = [
    { tgt_type: 'root' },
    ...tree.map((collection_id) => ({ tgt_type: 'collection', collection_id })),
    { tgt_type: 'minion', master, minion_id: BENCH_MINION },
  ];
  for (const [scopeIndex, target] of targets.entries())
    for (let i = 0; i < PER_SCOPE; i++)
      await api.call(
        'POST',
        '/pillars',
        fromPlain({ ...target, name: `pillar_${scopeIndex}_${i}`, ...buildPillarContent(scopeIndex, i) }),
      );
  await addSchema(api, 'root:pillar_0_1', 'n');
}

/** Two of the five scopes have a secret field and a reference, while the others have a whole secret. */
function buildPillarContent(scope: number, index: number): object {
  const secret = `secret number ${scope}`;
  const value = { n: index, ratio: 0.5, text: 'x'.repeat(PLAIN_BYTES) };
  if (scope % 2 === 0) return index === 0 ? { value: secret, is_secret: true } : { value };
  if (index === 0) return { outline: { user: 'app', password: { '!secret': secret } } };
  return index === 1 ? { outline: { ...value, n: { '!ref': 'pillar_0_1:n' } } } : { value };
}

/** Requires a pillar to have a numeric field. */
export async function addSchema(api: ApiClient, id: string, field: string): Promise<void> {
  await api.call('PUT', '/review', { enabled: true });
  const schema = { type: 'object', required: [field], properties: { [field]: { type: 'number' } } };
  await api.call('PUT', `/schemas/${id}`, { schema }, { 'if-none-match': '*' });
}
