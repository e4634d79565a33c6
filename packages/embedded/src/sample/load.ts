import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import type { ApiClient } from '@colonnade/api-client';
import { buildMasterAclRules, ColonnadeError, masterRedisUser } from '@colonnade/contracts';
import { fromPlain, toPlain, type Value } from '@colonnade/value';
import { changeRedisUsers } from '../redis-users.ts';
import { writeSecret } from '../secrets.ts';
import type { RedisServer } from '../servers/index.ts';
import { sampleCollections, sampleMasters, sampleMinions, samplePillars } from './estate.ts';

/** The Redis login and API token that a Salt master needs to request pillars. */
export type MasterCredentials = {
  master: string;
  redisUser: string;
  redisPassword: string;
  redisAclRules: readonly string[];
  token: string;
};

/**
 * Loads the sample estate into a new installation through the API, and creates Redis users for its masters. Once fully
 * loaded, the sample is never loaded again, so the owner's changes are kept.
 * @param dir stores the masters' credentials and a marker file
 * @param empty skips the sample, now and on later starts
 */
export async function loadSample(
  api: ApiClient,
  redis: RedisServer,
  dir: string,
  { empty = false } = {},
): Promise<Map<string, MasterCredentials>> {
  const markerFile = path.join(dir, 'loaded');
  if (!existsSync(markerFile)) {
    await mkdir(dir, { recursive: true, mode: 0o700 });
    if (!empty) await loadEstate(api, dir);
    await writeSecret(markerFile, new Date().toISOString());
  }
  const credentials = new Map<string, MasterCredentials>();
  for (const { id } of sampleMasters) {
    const savedCredentials = await readMaster(dir, id);
    if (savedCredentials !== undefined) credentials.set(id, savedCredentials);
  }
  for (const masterCredentials of credentials.values()) await createMasterRedisUser(redis, masterCredentials);
  return credentials;
}

async function loadEstate(api: ApiClient, dir: string): Promise<void> {
  for (const { id, envs } of sampleMasters) {
    if ((await readMaster(dir, id)) !== undefined) continue;
    const credentials = await registerOrRenewMaster(api, id, envs);
    await writeSecret(path.join(dir, `${id}.json`), JSON.stringify(credentials, undefined, 2));
  }
  for (const collection of sampleCollections) {
    const { parentId, ...rest } = collection;
    await createIfMissing(api, 'POST', '/collections', {
      ...rest,
      ...(parentId === undefined ? {} : { parent_id: parentId }),
    });
  }
  for (const { master, id, collections } of sampleMinions) {
    const body = { collections: [...collections] };
    await createIfMissing(api, 'PUT', `/masters/${master}/minions/${encodeURIComponent(id)}`, body, {
      'if-none-match': '*',
    });
  }
  for (const { target, ...pillar } of samplePillars)
    await createIfMissing(api, 'POST', '/pillars', { ...target, ...pillar });
}

async function readMaster(dir: string, id: string): Promise<MasterCredentials | undefined> {
  const file = path.join(dir, `${id}.json`);
  return existsSync(file) ? (JSON.parse(await readFile(file, 'utf8')) as MasterCredentials) : undefined;
}

/**
 * Registers a master. The API returns its token and password only once.
 * @throws ColonnadeError
 */
export async function registerMaster(
  api: ApiClient,
  id: string,
  envs: readonly string[],
): Promise<MasterCredentials> {
  const response = await api.call('POST', '/masters', fromPlain({ id, envs: [...envs] }));
  const registration = toPlain(response.value as Value) as {
    token: { token: string };
    bridge: { redis_user: string; redis_password: string; redis_acl_rules: string[] };
  };
  return {
    master: id,
    redisUser: registration.bridge.redis_user,
    redisPassword: registration.bridge.redis_password,
    redisAclRules: registration.bridge.redis_acl_rules,
    token: registration.token.token,
  };
}

/** Registers a master, or issues new credentials if an interrupted start registered it but did not save them. */
export async function registerOrRenewMaster(
  api: ApiClient,
  id: string,
  envs: readonly string[],
): Promise<MasterCredentials> {
  try {
    return await registerMaster(api, id, envs);
  } catch (error) {
    if (!(error instanceof ColonnadeError) || error.code !== 'already_exists') throw error;
  }
  const response = await api.call('POST', `/masters/${id}/tokens`);
  const { token } = toPlain(response.value as Value) as { token: string };
  const redisPassword = randomBytes(32).toString('base64url');
  const redisAclRules = buildMasterAclRules(id, redisPassword);
  return { master: id, redisUser: masterRedisUser(id), redisPassword, redisAclRules, token };
}

/** Creates a master's Redis user with exactly the permissions that the API returned, as an operator would. */
export async function createMasterRedisUser(
  redis: RedisServer,
  credentials: MasterCredentials,
): Promise<void> {
  await changeRedisUsers(redis, [['SETUSER', credentials.redisUser, ...credentials.redisAclRules]]);
}

/** Creates a resource unless it already exists. */
async function createIfMissing(
  api: ApiClient,
  method: string,
  path: string,
  body: object,
  headers?: Record<string, string>,
): Promise<void> {
  await api.call(method, path, fromPlain(body), headers).catch((error) => {
    const exists =
      error instanceof ColonnadeError && ['already_exists', 'precondition_failed'].includes(error.code);
    if (!exists) throw error;
  });
}
