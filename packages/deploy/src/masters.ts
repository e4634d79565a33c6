import { ColonnadeError, type zMasterCreated } from '@colonnade/contracts';
import type { z } from 'zod';
import { BRIDGE, redisUsers } from './config/redis.ts';
import { replaceFiles } from './hosts/install.ts';
import { addressesOf, hostsOf, type Installation, instancesOf } from './installation.ts';
import { PORTS } from './parts.ts';
import { retry } from './retry.ts';
import { callApi, findApi, listApi } from './servers/http.ts';
import { listRedisUsers, provisionRedis } from './servers/redis.ts';
import { toYaml } from './text.ts';

const ON_MASTER = '/etc/salt/colonnade';

/**
 * Registers a Salt master, and gives its user to every Redis. A second run only repeats the last step.
 * @returns the folder with the files for the master
 * @throws ColonnadeError of the API, `misconfigured`, `unavailable`
 */
export async function addMaster(site: Installation, id: string): Promise<string> {
  if (!/^\w[\w.-]*$/u.test(id))
    throw new ColonnadeError('misconfigured', 'the id of a master has only A-Z a-z 0-9 . _ -');
  const { secrets } = site;
  if (!site.description.kubernetes) await checkMastersKept(site);
  if (!secrets.has(`masters/${id}/users.acl`)) {
    const { token, bridge } = await callApi<z.infer<typeof zMasterCreated>>(
      site,
      `${await findApi(site)}/masters`,
      { id },
    );
    secrets.put(`masters/${id}/token`, token.token);
    secrets.put(`masters/${id}/redis-password`, bridge.redis_password);
    secrets.put(`masters/${id}/users.acl`, `user ${bridge.redis_user} ${bridge.redis_acl_rules.join(' ')}`);
  }
  secrets.put(`masters/${id}/ca.crt`, secrets.get('ca.crt'));
  secrets.put(`masters/${id}/colonnade.conf`, saltConfig(site, id));
  if (site.description.kubernetes) {
    site.say('Redis learns the user at the next "colonnade deploy files" and "kubectl apply"');
  } else {
    const files = { 'users.acl': `${redisUsers(site).join('\n')}\n` };
    for (const redis of instancesOf(site, ['redis'])) await replaceFiles(site, redis, files);
    await retry(site, 'Redis', () => provisionRedis(site));
  }
  return secrets.path(`masters/${id}`);
}

/** @throws ColonnadeError `misconfigured` if this copy of the secrets would take its Redis user from a registered master */
export async function checkMastersKept(site: Installation): Promise<void> {
  const users = await Promise.any(hostsOf(site, 'redis').map((host) => listRedisUsers(site, host))).catch(
    () => [],
  );
  const dropped = users
    .flatMap((user) => /^master-(.+)/u.exec(user)?.[1] ?? [])
    .filter((id) => !site.secrets.has(`masters/${id}/users.acl`));
  if (dropped.length === 0) return;
  const masters = await listApi<{ id: string }>(site, `${await findApi(site)}/masters`);
  const inUse = masters.find(({ id }) => dropped.includes(id));
  if (inUse === undefined) return;
  throw new ColonnadeError(
    'misconfigured',
    `${site.secrets.path(`masters/${inUse.id}/users.acl`)} is missing, so that master would be locked out: bring the file, or delete the master`,
  );
}

function saltConfig(site: Installation, master: string): string {
  const colonnade = {
    master,
    ...(site.isCluster
      ? { sentinel: { hosts: addressesOf(site, 'sentinel'), service: BRIDGE } }
      : { host: site.hosts[0], port: PORTS.redis }),
    username: `master-${master}`,
    password_file: `${ON_MASTER}/redis-password`,
    token_file: `${ON_MASTER}/token`,
    tls: { ca: `${ON_MASTER}/ca.crt`, server_name: BRIDGE },
  };
  return toYaml({ ext_pillar: [{ colonnade }], engines: [{ colonnade: {} }], minion_data_cache: false });
}
