// Compares the folder `secrets` with what the hosts hold.
import { OLD_BRIDGE_KEY } from './bridge-keys.ts';
import { isOwnAuthority } from './certificates.ts';
import { OUTSIDE_CA } from './config/outside-mongodb.ts';
import { mastersIn } from './config/redis.ts';
import { CLIENT_SECRET, DOCTOR_KEY } from './config/sign-in.ts';
import { type Credential, credentialsIn, heldKeyIds, isAuthority } from './credentials.ts';
import type { Installed } from './hosts/installed.ts';
import { type Installation, isRetiring, partsOn } from './installation.ts';
import { findKeyId, hasRootKey, isOfRootKey, isRotationRequested } from './root-key/keys.ts';

/** Each list contains the names of files in `secrets`. */
export type Comparison = {
  /** Present on the hosts but missing from the folder. Regenerating one would lock someone out. */
  lost: string[];
  /** Secrets that have a different value on the hosts. */
  changed: string[];
  /** Missing secrets that the installation can run without. `outcome` describes the consequence. */
  notes: { name: string; outcome: string }[];
};

const isLeafCertificate = (name: string) => name.endsWith('.crt') && !isAuthority(name);

/** The credentials held by the processes that are still in colonnade.yaml. */
export function heldCredentials(site: Installation, installed: readonly Installed[]): Credential[] {
  return installed
    .filter(({ part, host }) => partsOn(site, host).includes(part))
    .flatMap((instance) => credentialsIn(instance, instance.files))
    .filter(({ name }) => site.description.exchange || name !== 'exchange-key')
    .filter(({ name }) => name !== (isRetiring(site) ? 'admin-token' : DOCTOR_KEY));
}

export function compareSecrets(site: Installation, credentials: readonly Credential[]): Comparison {
  const { secrets } = site;
  const toSortedNames = (subset: readonly Credential[]) =>
    [...new Set(subset.map(({ name }) => name))].sort();
  const missing = toSortedNames(credentials.filter(({ name }) => !secrets.has(name)));
  // `checkMastersKept` handles deleted masters, and a root key is compared as a whole, not file by file. The client
  // secret and the old bridge key may be removed on purpose.
  const canBeMissing = (name: string) =>
    name.startsWith('masters/') ||
    isOfRootKey(name) ||
    name === CLIENT_SECRET ||
    name === OLD_BRIDGE_KEY ||
    isLeafCertificate(name);
  const keyIds = heldKeyIds(credentials);
  const isKeyLost = keyIds.length > 0 && !hasRootKey(site, 'root-key') && !isRotationRequested(site);
  const isKeyChanged = !isKeyLost && keyIds.some((id) => id !== findKeyId(site, 'root-key'));
  const differs = ({ name, fits }: Credential) =>
    secrets.has(name) && !isLeafCertificate(name) && !isOfRootKey(name) && !fits(secrets.get(name));
  // The secret may have been lost, or the client may now be public, so ask the operator.
  const dropsClientSecret = missing.includes(CLIENT_SECRET) && site.description.sign_in?.people !== undefined;
  const buildNoteIfMissing = (name: string, outcome: string) => (secrets.has(name) ? [] : { name, outcome });
  return {
    lost: [...missing.filter((name) => !canBeMissing(name)), ...(isKeyLost ? ['root-key'] : [])],
    changed: [
      ...toSortedNames(credentials.filter(differs)),
      ...(isKeyChanged ? ['root-key'] : []),
      ...(dropsClientSecret ? [CLIENT_SECRET] : []),
    ],
    notes: [
      ...(dropsClientSecret
        ? [{ name: CLIENT_SECRET, outcome: 'people can then sign in only if the client is public' }]
        : []),
      ...missing
        .filter(isLeafCertificate)
        .flatMap((name) =>
          buildNoteIfMissing(name, name === OUTSIDE_CA ? 'the hosts stop using it' : 'it is issued again'),
        ),
      ...lostAuthorityKeys(site, credentials).flatMap((name) =>
        buildNoteIfMissing(
          name,
          'no certificate can be renewed. Restore the file, or run "colonnade deploy recover"',
        ),
      ),
      ...mastersIn(secrets).flatMap((id) =>
        ['token', 'redis-password', 'ca.crt', 'colonnade.conf'].flatMap((file) =>
          buildNoteIfMissing(
            `masters/${id}/${file}`,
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
export function lostAuthorityKeys({ secrets }: Installation, credentials: readonly Credential[]): string[] {
  const generatedCas = credentials.filter(
    ({ name, text }) => isAuthority(name) && isOwnAuthority(text ?? ''),
  );
  return [...new Set(generatedCas.map(({ name }) => name.replace(/crt$/u, 'key')))].filter(
    (name) => !secrets.has(name),
  );
}
