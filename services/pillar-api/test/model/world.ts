// Five real services in this process, with their own NATS and Redis.
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { eventSubject, hooksRunVetoEvent, mergerCompile, startCall } from '@colonnade/contracts';
import { type BridgeClient, connectBridge, createMasterRedisUser, registerMaster } from '@colonnade/embedded';
import { openEstateStore } from '@colonnade/estate-store';
import { getEstateLocation } from '@colonnade/estate-store/settings';
import { createLogger } from '@colonnade/service-kit';
import { startApiWorld } from '@colonnade/test-support/pillar-api/harness';
import { startTestRedis } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { createAuditSink, readAuditSinkConfig } from '../../../audit-sink/src/index.ts';
import { createHookRunner, readHookRunnerConfig } from '../../../hook-runner/src/index.ts';
import { HOOK_EVENT_NAMES } from '../../../hook-runner/src/run/hook-events.ts';
import { readMergerConfig } from '../../../pillar-merger/src/config.ts';
import { createMerger } from '../../../pillar-merger/src/service.ts';
import { inProcess } from '../in-process.ts';
import { EMPTY_ESTATE, ENVS } from './estate.ts';
import { createHttpClient, type Request } from './http.ts';
import { getGrants, isScoped, listSecretRefs, TEAMS, USER_NAMES, type User } from './users.ts';

export type World = Awaited<ReturnType<typeof startWorld>>;
export type EstateEvent = { type: string; source: string; clock: string; data: { pid?: string } };

const API_ENV = {
  DELETION_HOOKS: 'required',
  DENIALS_PER_MINUTE: '100000',
  REQUESTS_PER_MINUTE: '1000000',
  REQUESTS_BURST: '1000000',
  REQUEST_BUDGET_MS: '30000',
  LOG_LEVEL: 'warn',
};
/** Leaves only the records that no policy can turn off. */
const AUDIT_POLICY = { apiVersion: 'audit.k8s.io/v1', kind: 'Policy', rules: [{ level: 'None' }] };

/** @param storeEnv the settings of an empty store, unless it is SQLite */
export async function startWorld(storeEnv: Record<string, string>) {
  await using stack = new AsyncDisposableStack();
  const dir = stack.use(await tempDir('model')).path;
  const SIGN_IN_FILE = path.join(dir, 'sign-in.json');
  const AUDIT_POLICY_FILE = path.join(dir, 'audit-policy.yaml');
  const teams = Object.fromEntries(TEAMS.map((team) => [team, describeTeam(team)]));
  await writeFile(SIGN_IN_FILE, JSON.stringify({ url: 'https://pillars.example', teams }), { mode: 0o600 });
  await writeFile(AUDIT_POLICY_FILE, JSON.stringify(AUDIT_POLICY));
  const { bus, api, admin, storePath, adminToken } = stack.use(
    await startApiWorld({
      start: inProcess,
      env: { ...API_ENV, ...storeEnv, SIGN_IN_FILE, AUDIT_POLICY_FILE },
      kmsEnv: { SIGN_IN_FILE, LOG_LEVEL: 'warn' },
    }),
  );
  const redis = stack.use(await startTestRedis());
  const bridges: Record<string, BridgeClient> = {};
  for (const [master, { envs }] of Object.entries(EMPTY_ESTATE.masters)) {
    const credentials = await registerMaster(admin, master, envs);
    await createMasterRedisUser(redis, credentials);
    const { redisUser: username, redisPassword: password, token } = credentials;
    const { host, port } = redis;
    bridges[master] = stack.use(connectBridge({ host, port, username, password, master, token }));
  }

  const logger = createLogger({ service: 'model', level: 'error', destination: { write: () => {} } });
  const getEnv = (service: Parameters<typeof bus.getNkeySeed>[0], env: Record<string, string>) => ({
    NATS_URL: bus.nats.url,
    NATS_NKEY_SEED: bus.getNkeySeed(service),
    OPS_HOST: '127.0.0.1',
    OPS_PORT: '0',
    ...env,
  });
  const sinkEnv = getEnv('audit-sink', { AUDIT_LOG_PATH: path.join(dir, 'audit', 'audit.log') });
  stack.use(await createAuditSink(readAuditSinkConfig(sinkEnv), { logger }));
  const mergerConfig = readMergerConfig(
    getEnv('pillar-merger', {
      STORE_PATH: storePath,
      REDIS_URL: redis.url,
      REDIS_USER: redis.adminUser,
      REDIS_PASSWORD: redis.adminPassword,
      ...storeEnv,
    }),
  );
  const merger = stack.use(await createMerger(mergerConfig, { logger }));
  const runnerEnv = getEnv('hook-runner', {
    HOOKS_DIR: path.join(dir, 'hooks.d'),
    HOOKS_STATE_DIR: path.join(dir, 'hooks'),
    GENERATION_DEBOUNCE_MS: '0',
  });
  // Empty folders keep out the shipped hook, which would cost a process for each generation.
  for (const event of HOOK_EVENT_NAMES) await mkdir(path.join(dir, 'hooks.d', event), { recursive: true });
  stack.use(await createHookRunner(readHookRunnerConfig(runnerEnv), { logger, env: runnerEnv }));
  await waitFor('the merger', async () => (await fetch(`${merger.url}/readyz`)).ok);

  /** Whatever passes on the bus. `signals` emits `event` for each new one. */
  const seen = { events: [] as EstateEvent[], deletionHookRuns: 0, signals: new EventEmitter() };
  const observer = await bus.connectObserver();
  observer.subscribe(hooksRunVetoEvent.subject, { callback: () => void seen.deletionHookRuns++ });
  observer.subscribe(EVENT_SUBJECTS, {
    callback(_, message) {
      seen.events.push(message.json());
      seen.signals.emit('event');
    },
  });

  const runnerBus = await bus.connectAs('hook-runner');

  const client = stack.use(createHttpClient(api.url));
  const tokens: Record<string, string> = {};
  for (const user of USER_NAMES) {
    const response = await client.send(adminToken, { route: 'POST /tokens', body: describeToken(user) });
    assert.equal(response.status, 201, JSON.stringify(response.body));
    tokens[user] = response.body.token;
  }
  const store = stack.use(await openEstateStore(getEstateLocation(mergerConfig)));
  const resources = stack.move();
  return {
    send: (user: User, request: Request) => client.send(String(tokens[user]), request),
    sendWithToken: client.send,
    bridges,
    /** Returns the pillars as hooks see them. */
    compile: (minions: { master: string; minion_id: string }[]) =>
      runnerBus.request(mergerCompile, { minions }, startCall(30_000)),
    store,
    seen,
    flushBus: () => observer.flush(),
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

const EVENT_SUBJECTS = eventSubject('pillar.created').replace('pillar.created', '>');

function describeTeam(team: string) {
  const minions = Object.keys(EMPTY_ESTATE.masters).map((master) => `${master}/${team}-*`);
  return {
    collections: [team],
    minions,
    services: [`${team}-*`],
    uses: ENVS.map((env) => `env:${env}`),
    secret_refs: listSecretRefs(team),
  };
}

function describeToken(user: User) {
  const grants = getGrants(user);
  if (grants.every(({ team }) => team !== undefined)) return { sub: user, team_roles: grants };
  return isScoped(user)
    ? { sub: user, scoped_roles: grants }
    : { sub: user, roles: grants.map(({ role }) => role) };
}
