// Compares the folder `secrets` with what the hosts hold.
import { OLD_BRIDGE_KEY_FILE } from './bridge-keys.ts';
import { isGeneratedCa } from './certificates.ts';
import { EXTERNAL_MONGODB_CA_FILE } from './config/external-mongodb.ts';
import { listMasterIds } from './config/redis.ts';
import { CLIENT_SECRET_FILE, DOCTOR_KEY_FILE } from './config/sign-in.ts';
import { isConsoleCertificateFile } from './console-certificate.ts';
import {
  extractCredentials,
  type InstalledCredential,
  isCaFile,
  listInstalledRootKeyIds,
} from './credentials.ts';
import type { InstalledInstance } from './hosts/installed.ts';
import { type Installation, isBootstrapTokenRetired, listPartsOnHost } from './installation.ts';
import { findMasterOptionsFile } from './migrations.ts';
import { findKeyId, hasRootKey, isRootKeyFile, isRotationRequested } from './root-key/keys.ts';

/** Each list contains the names of files in `secrets`. */
export type SecretsComparison = {
  /** Present on the hosts but missing from the folder. Regenerating one would lock someone out. */
  lost: string[];
  /** Secrets that have a different value on the hosts. */
  changed: string[];
  /** Missing secrets that the installation can run without. `outcome` describes the consequence. */
  notes: { name: string; outcome: string }[];
};

const isLeafCertificate = (name: string) => name.endsWith('.crt') && !isCaFile(name);

/** The credentials held by the processes that are still in colonnade.yaml. */
export function listInstalledCredentials(
  site: Installation,
  installed: readonly InstalledInstance[],
): InstalledCredential[] {
  return installed
    .filter(({ part, host }) => listPartsOnHost(site, host).includes(part))
    .flatMap((instance) => extractCredentials(instance, instance.files))
    .filter(({ name }) => site.config.console_url || !isConsoleCertificateFile(name))
    .filter(({ name }) => site.config.exchange || name !== 'exchange-key')
    .filter(({ name }) => name !== (isBootstrapTokenRetired(site) ? 'admin-token' : DOCTOR_KEY_FILE));
}

export function compareSecrets(
  site: Installation,
  credentials: readonly InstalledCredential[],
): SecretsComparison {
  const { secrets } = site;
  const toSortedNames = (subset: readonly InstalledCredential[]) =>
    [...new Set(subset.map(({ name }) => name))].sort();
  const missing = toSortedNames(credentials.filter(({ name }) => !secrets.has(name)));
  // `assertNoMasterLockedOut` handles deleted masters, and a root key is compared as a whole, not file by file. The client
  // secret and the old bridge key may be removed on purpose.
  const canBeMissing = (name: string) =>
    name.startsWith('masters/') ||
    isRootKeyFile(name) ||
    name === CLIENT_SECRET_FILE ||
    name === OLD_BRIDGE_KEY_FILE ||
    isLeafCertificate(name);
  const keyIds = listInstalledRootKeyIds(credentials);
  const isKeyLost = keyIds.length > 0 && !hasRootKey(site, 'root-key') && !isRotationRequested(site);
  const isKeyChanged = !isKeyLost && keyIds.some((id) => id !== findKeyId(site, 'root-key'));
  const differs = ({ name, matches }: InstalledCredential) =>
    secrets.has(name) &&
    !isLeafCertificate(name) &&
    !isConsoleCertificateFile(name) &&
    !isRootKeyFile(name) &&
    !matches(secrets.get(name));
  // The secret may have been lost, or the client may now be public, so ask the operator.
  const dropsClientSecret = missing.includes(CLIENT_SECRET_FILE) && site.config.sign_in?.people !== undefined;
  const buildNoteIfMissing = (name: string, outcome: string) => (secrets.has(name) ? [] : { name, outcome });
  return {
    lost: [...missing.filter((name) => !canBeMissing(name)), ...(isKeyLost ? ['root-key'] : [])],
    changed: [
      ...toSortedNames(credentials.filter(differs)),
      ...(isKeyChanged ? ['root-key'] : []),
      ...(dropsClientSecret ? [CLIENT_SECRET_FILE] : []),
    ],
    notes: [
      ...(dropsClientSecret
        ? [{ name: CLIENT_SECRET_FILE, outcome: 'people can then sign in only if the client is public' }]
        : []),
      ...missing
        .filter(isLeafCertificate)
        .flatMap((name) =>
          buildNoteIfMissing(
            name,
            name === EXTERNAL_MONGODB_CA_FILE ? 'the hosts stop using it' : 'it is issued again',
          ),
        ),
      ...listLostCaKeys(site, credentials).flatMap((name) =>
        buildNoteIfMissing(
          name,
          'no certificate can be renewed. Restore the file, or run "colonnade deploy recover"',
        ),
      ),
      ...listMasterIds(secrets).flatMap((id) =>
        [
          ...['token', 'redis-password', 'ca.crt'].map((file) => `masters/${id}/${file}`),
          findMasterOptionsFile(secrets, id),
        ].flatMap((name) =>
          buildNoteIfMissing(
            name,
            `the master keeps using its own copy. "colonnade deploy master ${id}" writes a new one`,
          ),
        ),
      ),
    ],
  };
}

/**
 * Lists the missing keys of CAs that `deploy` created. Operators who supply their own CA may keep its key elsewhere.
 */
export function listLostCaKeys(
  { secrets }: Installation,
  credentials: readonly InstalledCredential[],
): string[] {
  const generatedCas = credentials.filter(({ name, text }) => isCaFile(name) && isGeneratedCa(text ?? ''));
  return [...new Set(generatedCas.map(({ name }) => name.replace(/crt$/u, 'key')))].filter(
    (name) => !secrets.has(name),
  );
}
