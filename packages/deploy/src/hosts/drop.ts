import { STATE_FOLDER_SERVICES } from '../backup/manifest.ts';
import { isExternalMongodbPasswordFile } from '../config/external-mongodb.ts';
import { extractCredentials } from '../credentials.ts';
import { HEALTH_TOKEN_FILE } from '../first-install.ts';
import { filterReachable, type Installation, isBootstrapTokenRetired, isStateless } from '../installation.ts';
import { CONFIG_ROOT, PARTS, STATE_ROOT, THIRD_PARTY_SERVERS } from '../parts.ts';
import { isRootKeyFile } from '../root-key/keys.ts';
import { getErrorMessage } from '../text.ts';
import { buildStopAllScript } from './install.ts';
import type { InstalledInstance } from './installed.ts';
import { INSTALLATION_MARKER_FILE, isOwnInstallationMarker } from './prepare.ts';
import { CODE_ROOT } from './release.ts';
import { runOnHost } from './shell.ts';

/** The audit log and hook-runner's folder stay, because they may hold the only copy of something. */
const WIPED_PARTS = PARTS.filter((part) => !STATE_FOLDER_SERVICES.some((service) => service === part));

/**
 * Stops a host that was removed from colonnade.yaml, and deletes its secrets and code.
 * @returns instructions for the operator if the host was unreachable
 */
export async function dropHost(
  site: Installation,
  host: string,
  installed: readonly InstalledInstance[],
): Promise<string | undefined> {
  try {
    await wipe(site, host);
    return undefined;
  } catch (error) {
    const renewals = listSharedSecrets(site, host, installed)
      .filter((name) => !(isBootstrapTokenRetired(site) && name === 'admin-token'))
      .filter((name) => !isExternalMongodbPasswordFile(site, name))
      .map((name) => `--renew ${name}`);
    const passwordAdvice = site.config.mongodb
      ? ' Change the MongoDB passwords of pillar-api, pillar-merger and admin.'
      : '';
    const keyAdvice = wasNatsClusterMember(host, installed)
      ? 'If it ran crypto-kms, change the root key too.'
      : 'If "instances" put other services there, renew their SERVICE.nk too, and for crypto-kms change the root key.';
    return `${host} was not wiped, and may still be running (${getErrorMessage(error)}). Unless its disk was destroyed, run "colonnade deploy apply ${renewals.join(' ')}".${passwordAdvice} ${keyAdvice} Its certificates stay valid until they expire.`;
  } finally {
    for (const owner of [...THIRD_PARTY_SERVERS, 'proxy', 'route', 'exchange-route'])
      for (const extension of ['crt', 'key']) site.secrets.remove(`${owner}-${host}.${extension}`);
  }
}

async function wipe(site: Installation, host: string): Promise<void> {
  const marker = await runOnHost(site, host, `cat ${INSTALLATION_MARKER_FILE} 2>/dev/null || true`);
  if (!isOwnInstallationMarker(site, marker))
    return site.print(`${host}: nothing from this installation was found there`);
  // The same machine may still be listed under another name.
  const identify = (target: string) =>
    runOnHost(site, target, 'cat /etc/machine-id; cat /proc/sys/kernel/random/boot_id; hostname -I || true');
  const [identity, ...otherIdentities] = await Promise.all(
    [host, ...filterReachable(site, site.hosts)].map(identify),
  );
  if (otherIdentities.includes(identity as string))
    return site.print(`${host}: kept, because colonnade.yaml lists it under another name`);
  const folders = WIPED_PARTS.map((part) => `${STATE_ROOT}/${part}`).join(' ');
  const units = '/etc/systemd/system/colonnade-*.service';
  await runOnHost(
    site,
    host,
    [buildStopAllScript(site, host), `rm -rf ${units} ${folders} ${CODE_ROOT} ${CONFIG_ROOT}`].join('\n'),
  );
  site.print(`${host}: stopped, and its secrets are deleted`);
}

/** Whether the installed NATS servers list this host as a cluster member. */
export const wasNatsClusterMember = (host: string, installed: readonly InstalledInstance[]): boolean =>
  installed.some(({ files }) => files['nats.conf']?.includes(`@${host}:`));

/** Lists the secrets on a host that grant access to other hosts and that `--renew` can replace. */
function listSharedSecrets(
  site: Installation,
  host: string,
  installed: readonly InstalledInstance[],
): string[] {
  const isServer = wasNatsClusterMember(host, installed);
  const secretNames = installed
    .filter(({ part }) => isServer || isStateless(part))
    .flatMap((instance) => extractCredentials(instance, instance.files))
    .flatMap(({ name, text }) => (text === undefined ? [] : name))
    .filter((name) => !/\.(?:crt|key)$|^masters\//u.test(name) && !isRootKeyFile(name));
  // The lost host may have had the only hook-runner, and a backup job.
  const others = ['hook-runner.nk', 'backup.nk', 'operator.nk', 'provisioner.nk', 'mongodb-admin'];
  // Every host's repair job has the health token, and a key that is derived from the operator's.
  const ofJobs = site.hosts.length > 0 ? [HEALTH_TOKEN_FILE, 'operator.nk'] : [];
  return [...new Set([...secretNames, ...(isServer ? others : []), ...ofJobs])];
}
