import { randomBytes, randomUUID } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import {
  AUDIT_STREAM,
  type AuditEvent,
  BOOTSTRAP_SUB,
  type BridgeReply,
  buildMasterAclRules,
  buildMergerAclRules,
  computeGrantRequestDigest,
  createBridgeKey,
  decodeAuditMessage,
  deriveGrantKey,
  derivePublicBridgeKey,
  GRANT_AUDIENCE,
  type GrantAction,
  kmsIssueMasterToken,
  masterRedisUser,
} from '@colonnade/contracts';
import {
  type BridgeClient,
  type BridgeClientOptions,
  connectBridge,
  type ServiceProcess,
  startService,
} from '@colonnade/embedded';
import type { RedisServer } from '@colonnade/embedded/servers';
import { type EstateStore, type MasterRecord, openSqliteStore } from '@colonnade/estate-store';
import { type RealBus, startRealBus } from '@colonnade/test-support/real-bus';
import { startTestRedis } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain } from '@colonnade/value';
import { Redis } from 'ioredis';
import { SignJWT } from 'jose';
import { createEstateWriter, type EstateWriter, type MasterFields, startTestCall } from './support-estate.ts';

export { startTestCall };

/** `client` sends plain requests. */
export type TestMaster = {
  id: string;
  token: string;
  tokenId: string;
  client: BridgeClient;
  sealed: BridgeClient;
  login: BridgeClientOptions;
};

/** Real servers, a real crypto-kms, and an estate that the test writes directly. The test starts its own mergers. */
export type MergerTestWorld = AsyncDisposable &
  EstateWriter & {
    bus: RealBus;
    redis: RedisServer;
    kms: ServiceProcess;
    store: EstateStore;
    storePath: string;
    /** A connection as Redis's administrator. */
    admin: Redis;
    startMerger(env?: Readonly<Record<string, string>>): Promise<ServiceProcess>;
    /** Adds a master with a KMS token and a Redis user. */
    addMaster(
      id: string,
      overrides?: Partial<Pick<MasterRecord, 'envs' | 'onUnknownMinion'>>,
    ): Promise<TestMaster>;
    /** The password of every master's Redis user. */
    masterPassword: string;
    /** Recreates a master's Redis user, which a restart removes. */
    createRedisUser(master: string): Promise<void>;
    readAuditRecords(): Promise<readonly AuditEvent[]>;
  };

export { collectionTarget, minionTarget, rootTarget } from '@colonnade/contracts';

const REDIS_USER = 'pillar-merger';
const BRIDGE_KEY = createBridgeKey();
export const BRIDGE_PUBLIC_KEY = derivePublicBridgeKey(BRIDGE_KEY, 'the key');

export async function startWorld(options: { redisConfig?: string } = {}): Promise<MergerTestWorld> {
  const resources = new AsyncDisposableStack();
  try {
    return await buildWorld(resources, options.redisConfig ?? '');
  } catch (error) {
    await resources.disposeAsync();
    throw error;
  }
}

async function buildWorld(resources: AsyncDisposableStack, extraConfig: string): Promise<MergerTestWorld> {
  const dir = resources.use(await tempDir('merger')).path;
  const bus = resources.use(await startRealBus());
  const mergerPassword = randomBytes(12).toString('hex');
  const aclUsers = [`user ${REDIS_USER} ${buildMergerAclRules(mergerPassword).join(' ')}`];
  const redis = resources.use(await startTestRedis({ aclUsers, extraConfig }));
  const adminToken = `col_${randomBytes(8).toString('hex')}_${randomBytes(32).toString('base64url')}`;
  const kms = resources.use(await startKms(dir, bus, adminToken));
  const storePath = path.join(dir, 'estate.sqlite');
  const store = resources.use(await openSqliteStore({ path: storePath }));
  const admin = connectAdmin(redis);
  resources.defer(() => admin.disconnect());
  const api = await bus.connectAs('pillar-api');
  const estate = createEstateWriter(store, api);
  const issueToken = async (master: string, lifetimeS = 3600) => {
    const request = { master, lifetime_s: lifetimeS };
    const grant = await signGrant(
      adminToken,
      'master.issue',
      computeGrantRequestDigest(kmsIssueMasterToken, request),
    );
    return api.request(kmsIssueMasterToken, { ...request, grant }, startTestCall());
  };
  const bridgeKeyFile = path.join(dir, 'bridge-key');
  await writeFile(bridgeKeyFile, BRIDGE_KEY, { mode: 0o600 });
  const env = {
    BRIDGE_KEY_FILES: bridgeKeyFile,
    STORE_PATH: storePath,
    REDIS_URL: redis.url,
    REDIS_USER,
    REDIS_PASSWORD: mergerPassword,
    NATS_URL: bus.nats.url,
    NATS_NKEY_SEED: bus.getNkeySeed('pillar-merger'),
    OPS_PORT: '0',
  };
  return {
    bus,
    redis,
    kms,
    store,
    storePath,
    admin,
    ...estate,
    ...createMasters({ redis, admin, estate, issueToken, resources }),
    startMerger: createMergerStarter(dir, env, resources),
    readAuditRecords: () => readAuditRecords(bus),
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

function connectAdmin({ host, port, adminUser: username, adminPassword: password }: RedisServer): Redis {
  const admin = new Redis({ host, port, username, password });
  admin.on('error', () => {});
  return admin;
}

function createMergerStarter(dir: string, baseEnv: Record<string, string>, resources: AsyncDisposableStack) {
  let mergerCount = 0;
  return async (env: Readonly<Record<string, string>> = {}): Promise<ServiceProcess> => {
    mergerCount += 1;
    const logFile = path.join(dir, `merger-${mergerCount}.log`);
    const merger = await startService({
      name: 'pillar-merger',
      portVariable: 'OPS_PORT',
      logFile,
      env: { ...baseEnv, ...env },
    });
    return resources.use(merger);
  };
}

type MasterDeps = {
  redis: RedisServer;
  admin: Redis;
  estate: EstateWriter;
  issueToken: (master: string) => Promise<{ token: string; jti: string }>;
  resources: AsyncDisposableStack;
};

function createMasters({ redis, admin, estate, issueToken, resources }: MasterDeps) {
  const password = randomBytes(12).toString('hex');
  const createRedisUser = async (master: string) => {
    await admin.call('ACL', 'SETUSER', masterRedisUser(master), ...buildMasterAclRules(master, password));
  };
  return {
    createRedisUser,
    masterPassword: password,
    async addMaster(
      id: string,
      overrides: Partial<Pick<MasterRecord, 'envs' | 'onUnknownMinion'>> = {},
    ): Promise<TestMaster> {
      await createRedisUser(id);
      const { token, jti } = await issueToken(id);
      const record: MasterFields = { id, envs: [], tokenIds: [jti], onUnknownMinion: 'refuse', ...overrides };
      await estate.write({ kind: 'master.put', expect: 'absent', record });
      const { host, port } = redis;
      const login = { host, port, username: masterRedisUser(id), password, master: id, token };
      const client = resources.use(connectBridge(login));
      const sealed = resources.use(connectBridge({ ...login, bridgeKey: BRIDGE_PUBLIC_KEY }));
      return { id, token, tokenId: jti, client, sealed, login };
    },
  };
}

async function startKms(dir: string, bus: RealBus, adminToken: string): Promise<ServiceProcess> {
  const tokenFile = path.join(dir, 'admin-token');
  await writeFile(tokenFile, adminToken, { mode: 0o600 });
  return startService({
    name: 'crypto-kms',
    portVariable: 'OPS_PORT',
    logFile: path.join(dir, 'kms.log'),
    env: {
      KMS_STATE_DIR: path.join(dir, 'kms'),
      PILLARS_KEK_B64: randomBytes(32).toString('base64'),
      BOOTSTRAP_TOKEN_FILE: tokenFile,
      NATS_URL: bus.nats.url,
      NATS_NKEY_SEED: bus.getNkeySeed('crypto-kms'),
      OPS_PORT: '0',
    },
  });
}

/** Signs a grant as pillar-api does while it holds the admin's token. */
async function signGrant(apiToken: string, act: GrantAction, res: string): Promise<string> {
  const iat = Math.floor(Date.now() / 1000);
  return new SignJWT({
    aud: GRANT_AUDIENCE,
    sub: BOOTSTRAP_SUB,
    act,
    res,
    jti: randomUUID(),
    iat,
    exp: iat + 30,
  })
    .setProtectedHeader({ alg: 'HS256', kid: String(apiToken.split('_')[1]) })
    .sign(deriveGrantKey(apiToken));
}

async function readAuditRecords(bus: RealBus): Promise<readonly AuditEvent[]> {
  const observer = await bus.connectObserver();
  const info = await observer.request(`$JS.API.STREAM.INFO.${AUDIT_STREAM}`);
  const { messages } = info.json<{ state: { messages: number } }>().state;
  const records: AuditEvent[] = [];
  for (let seq = 1; seq <= messages; seq += 1) {
    const reply = await observer.request(`$JS.API.STREAM.MSG.GET.${AUDIT_STREAM}`, JSON.stringify({ seq }));
    const { data } = reply.json<{ message: { data: string } }>().message;
    records.push(...decodeAuditMessage(Buffer.from(data, 'base64')));
  }
  await observer.close();
  return records;
}

/** Returns a successful reply's pillar as plain data, or a failed reply's code. */
export function toPillarOrCode(reply: BridgeReply): unknown {
  return reply.ok ? toPlain(reply.pillar) : reply.error.code;
}

/**
 * Requests a merger's first reply, retrying if necessary. A merger fetches the token keys on its first request, and
 * gives up quickly if they are slow to arrive.
 */
export function waitForFirstReply<Reply extends Parameters<typeof toPillarOrCode>[0]>(
  sendRequest: () => Promise<Reply>,
): Promise<Reply> {
  return waitFor('the merger to have the keys', async () => {
    const reply = await sendRequest();
    return toPillarOrCode(reply) === 'kms_unavailable' ? undefined : reply;
  });
}
