import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { startService } from '@colonnade/embedded';
import { startTestRedis } from '../servers.ts';
import { tempDir } from '../temp.ts';
import { type ApiWorld, startApiWorld } from './harness.ts';
import { type ApiUser, sendOk } from './review-requests.ts';

export const SAMPLE_TEAMS = {
  web: {
    collections: ['web'],
    minions: ['m1/web-*'],
    services: ['web-*'],
    uses: ['monitoring', 'env:prod'],
    secret_refs: ['web/'],
  },
  db: { collections: ['db'], minions: ['m1/db-*'], services: ['db-*'], secret_refs: ['db/'] },
};

export type TeamsWorld = AsyncDisposable & {
  world: ApiWorld;
  admin: ApiUser;
  /** Creates an API token with these roles in a team: by default, editor and secret-reader. */
  createMember(team: string, roles?: readonly string[], sub?: string): Promise<ApiUser>;
};

/**
 * Starts an API with `SAMPLE_TEAMS`, the master `m1`, and the collections `monitoring` and `linux`, which has the
 * children `web` and `db`.
 * @param options `signIn` replaces or adds settings of SIGN_IN_FILE
 */
export async function startTeamsWorld(
  options: Parameters<typeof startApiWorld>[0] & { signIn?: object } = {},
): Promise<TeamsWorld> {
  await using stack = new AsyncDisposableStack();
  const SIGN_IN_FILE = path.join(stack.use(await tempDir('teams')).path, 'sign-in.json');
  const settings = { url: 'https://pillars.example', teams: SAMPLE_TEAMS, ...options.signIn };
  await writeFile(SIGN_IN_FILE, JSON.stringify(settings), { mode: 0o600 });
  const world = stack.use(
    await startApiWorld({
      ...options,
      env: { SIGN_IN_FILE, DENIALS_PER_MINUTE: '10000', ...options.env },
      kmsEnv: { SIGN_IN_FILE, ...options.kmsEnv },
    }),
  );
  const admin = { url: world.api.url, token: world.adminToken };
  await sendOk(admin, 'POST /masters', { id: 'm1', envs: ['prod', 'stage'] });
  for (const id of ['linux', 'monitoring']) await sendOk(admin, 'POST /collections', { id, name: id });
  for (const id of ['web', 'db'])
    await sendOk(admin, 'POST /collections', { id, name: id, parent_id: 'linux' });
  const resources = stack.move();
  return {
    world,
    admin,
    async createMember(team, roles = ['editor', 'secret-reader'], sub = `token/${team}`) {
      const team_roles = roles.map((role) => ({ role, team }));
      const { token } = await sendOk(admin, 'POST /tokens', { sub, team_roles });
      return { url: admin.url, token };
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

/** The lookup secrets that `moveSecrets` stores, by pillar name. */
export const MOVED_SECRETS = {
  'colonnade_secret/db/password': 'moved-db-password',
  'colonnade_secret/web/api_key': 'moved-web-key',
};

/** Stores what `salt-run colonnade.move_secrets` would: `MOVED_SECRETS` in `m1.secrets`, which all minions of m1 join. */
export async function moveSecrets({ admin }: Pick<TeamsWorld, 'admin'>): Promise<void> {
  const id = 'm1.secrets';
  const pillar = { kind: 'pillar', tgt_type: 'collection', collection_id: id, hidden: true };
  const records = [
    { kind: 'collection', id, name: 'Secrets of m1', rule: { field: 'master', op: 'eq', value: 'm1' } },
    ...Object.entries(MOVED_SECRETS).map(([name, value]) => ({
      ...pillar,
      name,
      outline: { '!secret': value },
    })),
  ];
  const response = await fetch(`${admin.url}/import`, {
    method: 'POST',
    headers: { authorization: `Bearer ${admin.token}`, 'content-type': 'application/x-ndjson' },
    body: records.map((record) => `${JSON.stringify(record)}\n`).join(''),
  });
  assert.equal(response.status, 200, await response.text());
}

/**
 * Starts a pillar-merger, which explanations need.
 * @param storeEnv the settings of the world's store, unless it is SQLite
 */
export async function startMerger(
  { bus, dir, storePath }: ApiWorld,
  storeEnv = {},
): Promise<AsyncDisposable> {
  await using stack = new AsyncDisposableStack();
  const redis = stack.use(await startTestRedis());
  const env = {
    STORE_PATH: storePath,
    NATS_URL: bus.nats.url,
    NATS_NKEY_SEED: bus.getNkeySeed('pillar-merger'),
    REDIS_URL: redis.url,
    REDIS_USER: redis.adminUser,
    REDIS_PASSWORD: redis.adminPassword,
    OPS_HOST: '127.0.0.1',
    OPS_PORT: '0',
    ...storeEnv,
  };
  const logFile = path.join(dir, 'pillar-merger.log');
  stack.use(await startService({ name: 'pillar-merger', portVariable: 'OPS_PORT', logFile, env }));
  return stack.move();
}
