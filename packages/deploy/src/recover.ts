import { ColonnadeError, parseApiTokenId } from '@colonnade/contracts';
import { compareSecrets, listInstalledCredentials, listLostCaKeys } from './compare-secrets.ts';
import { listInstalledRootKeyIds } from './credentials.ts';
import { isAdminTokenReplaced } from './history/compare.ts';
import { readHostRecords } from './history/host-records.ts';
import { readInstalledInstances } from './hosts/installed.ts';
import type { Installation } from './installation.ts';
import { listLostOperatorFiles, writeOperatorFiles } from './lost-operator-files.ts';
import { rejectIfKubernetes } from './plan.ts';
import { listRootKeyIds } from './root-key/keys.ts';

/**
 * Recovers missing files in `secrets`, `files` and `hooks.d` from the hosts. Never changes a host or an existing file.
 * @returns the recovered files, the secrets that can only be replaced, and those that differ on the hosts
 * @throws ColonnadeError `misconfigured` if the hosts are empty or belong to another installation
 */
export async function recoverFilesFromHosts(
  site: Installation,
): Promise<{ recovered: string[]; lost: string[]; changed: string[] }> {
  rejectIfKubernetes(site);
  const { secrets } = site;
  // Read the hosts that have both keys first, because during a root key rotation only they have the new one.
  const hasBothKeys = (files: object) => Number('old-root-key.id' in files || 'kms-old-root-key' in files);
  const installed = (await readInstalledInstances(site)).toSorted(
    (a, b) => hasBothKeys(b.files) - hasBothKeys(a.files),
  );
  const credentials = listInstalledCredentials(site, installed);
  const installedKeyIds = listInstalledRootKeyIds(credentials);
  if (installedKeyIds.length === 0)
    throw new ColonnadeError(
      'misconfigured',
      `crypto-kms is not installed on ${site.hosts.join(', ')}: there is nothing to recover`,
    );
  const localKeyIds = listRootKeyIds(site);
  if (localKeyIds.length > 0 && !installedKeyIds.some((id) => localKeyIds.includes(id)))
    throw new ColonnadeError(
      'misconfigured',
      `${secrets.path('root-key')} is the key of another installation: use an empty folder`,
    );
  const records = await readHostRecords(site);
  const recovered: string[] = [];
  for (const { name, text } of credentials) {
    if (text === undefined || secrets.has(name)) continue;
    // After an interrupted `apply`, some hosts still hold the plain file of a protected key.
    if (secrets.has(`${name}.id`)) continue;
    // After an interrupted renewal, some hosts still hold a token that `apply` refuses.
    if (name === 'admin-token' && isAdminTokenReplaced(parseApiTokenId(text), records)) continue;
    secrets.put(name, text);
    recovered.push(name);
  }
  const operatorFiles = listLostOperatorFiles(site, installed);
  writeOperatorFiles(site, operatorFiles);
  for (const { name } of operatorFiles) {
    site.print(`recovered ${name}`);
    recovered.push(name);
  }
  const { lost, changed } = compareSecrets(site, credentials);
  return { recovered: recovered.sort(), lost: [...lost, ...listLostCaKeys(site, credentials)], changed };
}
