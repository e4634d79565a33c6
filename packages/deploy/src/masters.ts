import { ColonnadeError, parseApiTokenId, type zMasterCreated } from '@colonnade/contracts';
import type { z } from 'zod';
import { BRIDGE_KEY_FILE, findPublicBridgeKey, hasBridgeKeySetting } from './bridge-keys.ts';
import { compareSecrets, listInstalledCredentials } from './compare-secrets.ts';
import { listGatewayEndpoints } from './config/gateway.ts';
import { buildRedisAclLines, REDIS_SENTINEL_SERVICE_NAME } from './config/redis.ts';
import type { InstalledCredential } from './credentials.ts';
import { replaceFiles } from './hosts/install.ts';
import { readInstalledInstances } from './hosts/installed.ts';
import { adviseOnUnreachableHosts, recordUnreachableHosts } from './hosts/unreachable-hosts.ts';
import {
  filterReachable,
  type Installation,
  listAddresses,
  listHostsRunningPart,
  listInstances,
} from './installation.ts';
import { writeMasterUser } from './master-password.ts';
import { findMasterOptionsFile, getFormerMasterOptionsFile } from './migrations.ts';
import { isProductionAddress } from './rehearsal.ts';
import { retryWithProgress } from './retry.ts';
import { formatRecoverHint } from './secrets.ts';
import { callApi, fetchAllPages, findApiUrl } from './servers/http.ts';
import { syncRedisUsers } from './servers/redis.ts';
import { warnIfSaltRejectsCa } from './strict-ca.ts';
import { toYaml } from './text.ts';

const MASTER_CONFIG_DIR = '/etc/salt/colonnade';
const CREDENTIAL_FILES = ['token', 'redis-password', 'users.acl'];

/**
 * Registers a Salt master and adds its user to every Redis. A second run only creates missing files.
 * @returns the folder with the master's files
 * @throws ColonnadeError from the API, `misconfigured`, `unavailable`
 */
export async function addMaster(site: Installation, id: string): Promise<string> {
  if (!/^\w[\w.-]*$/u.test(id))
    throw new ColonnadeError('misconfigured', 'a master ID may only contain A-Z a-z 0-9 . _ -');
  if (site.config.kubernetes && isProductionAddress(site, 'url'))
    throw new ColonnadeError(
      'misconfigured',
      `nothing was changed: this is a rehearsal, but ${site.url} is production's address. Give it its own "url" in colonnade.yaml. If it replaces production, run "colonnade deploy files DIR --production" first`,
    );
  const { secrets } = site;
  const bridgeKey = findMasterBridgeKey(site, id);
  await recordUnreachableHosts(site);
  if (!site.config.kubernetes) await assertUsersUnchanged(site);
  const isComplete = CREDENTIAL_FILES.every((file) => secrets.has(`masters/${id}/${file}`));
  // In Kubernetes, the API may not have its ingress yet.
  if (!isComplete || !site.config.kubernetes) await ensureCredentials(site, id);
  secrets.put(`masters/${id}/ca.crt`, secrets.get('ca.crt'));
  warnIfSaltRejectsCa(site);
  // After a restore into an empty folder, this also switches formerly plain masters to the sealed bridge.
  if (bridgeKey !== undefined && !secrets.has(findMasterOptionsFile(secrets, id)))
    site.print(
      `${id} uses the sealed bridge, so it needs this release's Salt module: earlier ones reject bridge_key`,
    );
  secrets.put(
    `masters/${id}/options.yaml`,
    toYaml({ colonnade: buildModuleOptions(site, id, MASTER_CONFIG_DIR) }),
  );
  secrets.remove(getFormerMasterOptionsFile(id));
  if (site.config.kubernetes) {
    site.print(
      'Redis gets the user the next time you run "colonnade deploy files" and "kubectl apply", within about two minutes',
    );
    if (!site.config.outside?.bridge)
      site.print(
        `${id} can only connect from inside the cluster. If it runs elsewhere, add "outside: {bridge: {address: NAME, allow: [RANGE]}}" to colonnade.yaml, and run this command again`,
      );
  } else {
    const files = { 'users.acl': `${buildRedisAclLines(site).join('\n')}\n` };
    for (const redis of filterReachable(site, listInstances(site, ['redis'])))
      await replaceFiles(site, redis, files);
    await retryWithProgress(site, 'Redis', () => syncRedisUsers(site));
    for (const advice of adviseOnUnreachableHosts(site)) site.print(advice);
  }
  return secrets.path(`masters/${id}`);
}

/**
 * Checks that it is safe to send all the users in this folder to every Redis server.
 * @throws ColonnadeError `misconfigured` if that would change a user, as an outdated folder does by bringing back a
 * revoked password
 */
async function assertUsersUnchanged(site: Installation): Promise<void> {
  const credentials = listInstalledCredentials(
    site,
    await readInstalledInstances(site, listHostsRunningPart(site, 'redis')),
  );
  await assertNoMasterLockedOut(site, credentials);
  const { lost, changed } = compareSecrets(site, credentials);
  // Otherwise the master would get a key that no merger has, or no key at all.
  if ([...lost, ...changed].includes(BRIDGE_KEY_FILE))
    throw new ColonnadeError(
      'misconfigured',
      `nothing was changed: the mergers' key differs from ${site.secrets.path(BRIDGE_KEY_FILE)}. Restore the current file, or run "colonnade deploy apply" first`,
    );
  const changedFiles = changed.filter((name) => /^(?:redis-[a-z]+$|masters\/)/u.test(name));
  if (changedFiles.length === 0) return;
  throw new ColonnadeError(
    'misconfigured',
    `nothing was changed: the passwords in Redis differ from ${changedFiles.join(', ')} in ${site.secrets.path('')}. Restore the current files, or run "colonnade deploy apply" first`,
  );
}

/**
 * Registers a master, or creates the credentials that the folder lacks for a registered one. Existing credentials stay
 * valid.
 */
async function ensureCredentials(site: Installation, id: string): Promise<void> {
  const toSecretName = (file: string) => `masters/${id}/${file}`;
  const { secrets } = site;
  const url = `${await findApiUrl(site)}/masters`;
  const registered = (await fetchAllPages<{ id: string; token_ids: string[] }>(site, url)).find(
    (master) => master.id === id,
  );
  if (registered === undefined) {
    const { token, bridge } = await callApi<z.infer<typeof zMasterCreated>>(site, url, { id });
    secrets.put(toSecretName('token'), token.token);
    secrets.put(toSecretName('redis-password'), bridge.redis_password);
    secrets.remove(toSecretName('users.acl'));
  }
  if (registered !== undefined && !hasRegisteredToken(site, id, registered.token_ids))
    secrets.put(
      toSecretName('token'),
      (await callApi<{ token: string }>(site, `${url}/${id}/tokens`, {})).token,
    );
  if (secrets.has(toSecretName('redis-password')) && secrets.has(toSecretName('users.acl'))) return;
  const previousHashes = secrets.find(toSecretName('users.acl'))?.match(/#\w{64}/gu) ?? [];
  writeMasterUser(secrets, id, previousHashes);
  if (previousHashes.length > 0)
    site.print(
      `The earlier Redis password of ${id} still works. Once its hosts have the new one, revoke it by applying with --renew masters/${id}/users.acl`,
    );
}

/** Whether the master's token in `secrets` has one of these IDs. If not, it was revoked or is newer than the backup. */
function hasRegisteredToken({ secrets }: Installation, id: string, tokenIds: readonly string[]): boolean {
  const claims = String(Buffer.from(secrets.find(`masters/${id}/token`)?.split('.')[1] ?? '', 'base64url'));
  return tokenIds.some((jti) => claims.includes(JSON.stringify(jti)));
}

/** Returns instructions for each restored master whose local files no longer work. */
export function adviseOnRestoredMasters(
  { secrets }: Pick<Installation, 'secrets'>,
  masters: readonly { id: string; inventoryTokenIds: readonly string[] }[],
): string[] {
  return masters.flatMap(({ id, inventoryTokenIds }) => {
    if (!secrets.has(`masters/${id}/users.acl`))
      return `The master ${id} gets no pillars yet. Run "colonnade deploy master ${id}". On the master, replace token, redis-password and ca.crt in ${MASTER_CONFIG_DIR}, copy the options from the new options.yaml, and restart salt-master. Or add --installer FILE, and run that file there (docs/salt/salt-master.md#update-the-connection).`;
    const tokenId = parseApiTokenId(secrets.find(`masters/${id}/inventory-token`) ?? '');
    if (tokenId === undefined || inventoryTokenIds.includes(tokenId)) return [];
    return `The backup lacks the inventory token of the master ${id}, so its new and changed minions get no pillar. Run "colonnade deploy master ${id} --installer FILE", and run that file on the master.`;
  });
}

/** @throws ColonnadeError `misconfigured` if applying these secrets would remove a registered master's Redis user */
export async function assertNoMasterLockedOut(
  site: Installation,
  credentials: readonly InstalledCredential[],
): Promise<void> {
  const droppedIds = credentials.flatMap(({ name }) =>
    site.secrets.has(name) ? [] : (/^masters\/([^/]+)/u.exec(name)?.[1] ?? []),
  );
  if (droppedIds.length === 0) return;
  const masters = await fetchAllPages<{ id: string }>(site, `${await findApiUrl(site)}/masters`);
  const activeMaster = masters.find(({ id }) => droppedIds.includes(id));
  if (activeMaster === undefined) return;
  throw new ColonnadeError(
    'misconfigured',
    `${site.secrets.path(`masters/${activeMaster.id}/users.acl`)} is missing, so that master would be locked out: restore the file, run "colonnade deploy recover", or delete the master`,
  );
}

/**
 * Returns the bridge key for a sealed master. Its existing options.yaml decides whether the master is sealed or plain.
 * Without that file, it is sealed if the installation has a key.
 * @throws ColonnadeError `misconfigured` rather than turning a sealed master into a plain one
 */
export function findMasterBridgeKey({ secrets, config }: Installation, master: string): string | undefined {
  const publicKey = findPublicBridgeKey(secrets);
  const existingConf = secrets.find(findMasterOptionsFile(secrets, master));
  if (existingConf === undefined) return publicKey;
  if (!hasBridgeKeySetting(existingConf)) return undefined;
  if (publicKey !== undefined) return publicKey;
  throw new ColonnadeError(
    'misconfigured',
    `nothing was changed: the master ${master} is sealed, and ${secrets.path(BRIDGE_KEY_FILE)} is missing. Restore the file${formatRecoverHint(config.kubernetes)}`,
  );
}

export function getBridgeAddress(site: Installation): object {
  const endpoint = listGatewayEndpoints(site).find(({ name }) => name === 'bridge');
  if (endpoint) return { host: endpoint.address, port: endpoint.port };
  return site.isCluster
    ? { sentinel: { hosts: listAddresses(site, 'sentinel'), service: REDIS_SENTINEL_SERVICE_NAME } }
    : { host: listHostsRunningPart(site, 'redis')[0], port: site.ports.redis };
}

/** Returns the Salt module's options for a master whose files are in `dir`. */
export function buildModuleOptions(site: Installation, master: string, dir: string): Record<string, unknown> {
  const bridgeKey = findMasterBridgeKey(site, master);
  return {
    master,
    ...getBridgeAddress(site),
    username: `master-${master}`,
    password_file: `${dir}/redis-password`,
    token_file: `${dir}/token`,
    ...(bridgeKey !== undefined && { bridge_key: bridgeKey }),
    tls: { ca: `${dir}/ca.crt`, server_name: REDIS_SENTINEL_SERVICE_NAME },
  };
}
