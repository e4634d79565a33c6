import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { AUDIT_STREAM, type AuditEvent, auditSubject, decodeAuditMessage } from '@colonnade/contracts';
import {
  type ApiClient,
  type ApiClientResponse,
  createApiClient,
  type ServiceProcess,
  startService,
} from '@colonnade/embedded';
import { fromPlain, toPlain } from '@colonnade/value';
import { getProgramPath } from '../bundles.ts';
import { type NatsConnection, type RealBus, type RealBusOptions, startRealBus } from '../real-bus.ts';
import { tempDir } from '../temp.ts';

/** A real nats-server, crypto-kms and at least one pillar-api. */
export type ApiWorld = AsyncDisposable & {
  bus: RealBus;
  dir: string;
  storePath: string;
  kms: ServiceProcess;
  api: ServiceProcess;
  adminToken: string;
  admin: ApiClient;
  /**
   * Starts another pillar-api on the same store.
   * @param main the entry point, to run a different release
   */
  startApi(env?: Readonly<Record<string, string>>, main?: string): Promise<ServiceProcess>;
  /** Creates a token with these roles as the admin. `sub` defaults to "<roles>". */
  createToken(roles: readonly string[], sub?: string): Promise<{ id: string; token: string }>;
  createClient(roles: readonly string[], sub?: string): Promise<ApiClient>;
  /** Returns a client that has only scoped roles. */
  createScopedClient(scopedRoles: readonly object[], sub?: string): Promise<ApiClient>;
};

export async function startApiWorld(
  options: {
    env?: Readonly<Record<string, string>>;
    kmsEnv?: Readonly<Record<string, string>>;
    bus?: RealBusOptions;
    /** By default, each service gets its own process. */
    start?: typeof startService;
  } = {},
): Promise<ApiWorld> {
  const { start = startService } = options;
  await using stack = new AsyncDisposableStack();
  const { path: dir } = stack.use(await tempDir('api'));
  const bus = stack.use(await startRealBus(options.bus));
  const adminToken = `col_${randomBytes(8).toString('hex')}_${randomBytes(32).toString('base64url')}`;
  const tokenFile = path.join(dir, 'bootstrap-token');
  await writeFile(tokenFile, `${adminToken}\n`, { mode: 0o600 });
  const storePath = path.join(dir, 'estate.sqlite');
  const kms = stack.use(
    await start({
      name: 'crypto-kms',
      portVariable: 'OPS_PORT',
      logFile: path.join(dir, 'crypto-kms.log'),
      env: {
        PILLARS_KEK_B64: randomBytes(32).toString('base64'),
        KMS_ROOT_KEY_B64: randomBytes(32).toString('base64'),
        KMS_STATE_DIR: path.join(dir, 'kms'),
        BOOTSTRAP_TOKEN_FILE: tokenFile,
        NATS_URL: bus.nats.url,
        NATS_NKEY_SEED: bus.getNkeySeed('crypto-kms'),
        ...options.kmsEnv,
      },
    }),
  );
  let apiCount = 0;
  const apiProcesses = stack.use(new AsyncDisposableStack());
  const startApi = async (
    env: Readonly<Record<string, string>> = {},
    main = getProgramPath('pillar-api'),
  ) => {
    apiCount += 1;
    const process = await start({
      name: 'pillar-api',
      main,
      portVariable: 'HTTP_PORT',
      logFile: path.join(dir, `pillar-api-${apiCount}.log`),
      env: {
        STORE_PATH: storePath,
        BOOTSTRAP_TOKEN_FILE: tokenFile,
        NATS_URL: bus.nats.url,
        NATS_NKEY_SEED: bus.getNkeySeed('pillar-api'),
        HTTP_PORT: '0',
        LOG_LEVEL: 'debug',
        // Most tests have no hook-runner.
        DELETION_HOOKS: 'off',
        ...options.env,
        ...env,
      },
    });
    return apiProcesses.use(process);
  };
  const api = await startApi();
  const admin = createApiClient(api.url, adminToken);
  const createToken: ApiWorld['createToken'] = async (roles, sub = roles.join('-')) => {
    const response = await admin.call('POST', '/tokens', fromPlain({ sub, roles: [...roles] }));
    return toPlainBody(response) as { id: string; token: string };
  };
  const resources = stack.move();
  return {
    bus,
    dir,
    storePath,
    kms,
    api,
    adminToken,
    admin,
    startApi,
    createToken,
    createScopedClient: async (scopedRoles, sub = 'scoped') => {
      const body = fromPlain({ sub, scoped_roles: [...scopedRoles] });
      const { token } = toPlainBody(await admin.call('POST', '/tokens', body)) as { token: string };
      return createApiClient(api.url, token);
    },
    createClient: async (roles, sub) => createApiClient(api.url, (await createToken(roles, sub)).token),
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

export function toPlainBody(response: ApiClientResponse): Record<string, unknown> {
  return toPlain(response.value ?? null) as Record<string, unknown>;
}

export function sendPlain(
  client: ApiClient,
  method: string,
  url: string,
  body?: unknown,
  headers?: Record<string, string>,
): Promise<ApiClientResponse> {
  return client.send(method, url, body === undefined ? undefined : fromPlain(body), headers);
}

/** Asserts an RFC 9457 problem response with this status and code. */
export function assertProblem(
  response: ApiClientResponse,
  status: number,
  code: string,
  field?: string,
): void {
  const problem = toPlainBody(response);
  assert.deepEqual([response.status, problem.code], [status, code], JSON.stringify(problem));
  assert.match(response.headers.get('content-type') ?? '', /^application\/problem\+json/u);
  assert.equal(problem.status, status);
  assert.equal(problem.type, `urn:colonnade:error:${code}`);
  for (const text of [problem.title, problem.detail]) assert.equal(typeof text, 'string');
  assert.match(String(problem.instance), /^urn:uuid:[0-9a-f-]{36}$/u);
  if (field !== undefined) assert.equal(problem.field, field, JSON.stringify(problem));
}

export function requireEtag(response: ApiClientResponse): string {
  const etag = response.headers.get('etag');
  assert.ok(etag !== null, `no ETag in an answer with status ${response.status}`);
  return etag;
}

type StreamMessage = { subject: string; data: Buffer };
/** Caches the messages read so far. Streams only grow, so each message is read once. */
const cacheByBus = new WeakMap<
  RealBus,
  { observer: Promise<NatsConnection>; streams: Map<string, StreamMessage[]> }
>();

/** Returns all messages currently in a stream, oldest first. */
export async function readStream(bus: RealBus, stream: string): Promise<readonly StreamMessage[]> {
  const cache = cacheByBus.get(bus) ?? { observer: bus.connectObserver(), streams: new Map() };
  cacheByBus.set(bus, cache);
  const observer = await cache.observer;
  const cachedMessages = cache.streams.get(stream) ?? [];
  cache.streams.set(stream, cachedMessages);
  const info = await observer.request(`$JS.API.STREAM.INFO.${stream}`);
  const { messages } = info.json<{ state: { messages: number } }>().state;
  const read = async (seq: number): Promise<StreamMessage> => {
    const reply = await observer.request(`$JS.API.STREAM.MSG.GET.${stream}`, JSON.stringify({ seq }));
    const { subject, data } = reply.json<{ message: { subject: string; data: string } }>().message;
    return { subject, data: Buffer.from(data, 'base64') };
  };
  const cachedCount = cachedMessages.length;
  const added = await Promise.all(
    Array.from({ length: messages - cachedCount }, (_, i) => read(cachedCount + i + 1)),
  );
  if (cachedMessages.length === cachedCount) cachedMessages.push(...added);
  return [...cachedMessages];
}

/** Returns the audit records that pillar-api has stored so far. */
export async function readAuditRecords(bus: RealBus): Promise<AuditEvent[]> {
  const messages = await readStream(bus, AUDIT_STREAM);
  return messages
    .filter((message) => message.subject === auditSubject('pillar-api'))
    .flatMap((message) => [...decodeAuditMessage(message.data)]);
}
