// Lets a restore continue with a plain root key when the key's protector is gone.
import type { Installation } from '../installation.ts';
import { loadRootKey, PROTECTED_KEY_EXTENSIONS, ROOT_KEY_NAMES } from '../root-key/keys.ts';
import type { BackupManifest } from './manifest.ts';

/** Whether the operator has a recovery key for a protected root key, but has removed `root_key` from colonnade.yaml. */
export function isDroppingRootKeyProtection(
  { recoveryKey, config, secrets }: Installation,
  manifest: BackupManifest,
): boolean {
  const wasProtected = 'root-key.age' in manifest.files || secrets.has('root-key.age');
  return wasProtected && recoveryKey !== undefined && config.root_key === undefined;
}

/**
 * Asks for confirmation, and then writes the root keys to `secrets` as plain files.
 * @returns the installation without its recovery key, which it no longer needs
 * @throws any error from `confirm` or `loadRootKey`
 */
export async function writePlainRootKeys(
  site: Installation,
  confirm: (effect: string) => Promise<void>,
): Promise<Installation> {
  const tokenNote = site.secrets.has('admin-token') ? '' : ', and create a new bootstrap token';
  await confirm(
    `colonnade.yaml has no "root_key". The restore will store the root key unprotected in ${site.secrets.path('root-key')} and on the hosts${tokenNote}`,
  );
  for (const name of ROOT_KEY_NAMES) {
    const key = loadRootKey(site, name);
    if (key !== undefined) site.secrets.put(name, key);
  }
  return { ...site, recoveryKey: undefined };
}

/** Deletes the files of the lost protector. Call this last, so that an interrupted restore can be repeated. */
export function deleteProtectorFiles(site: Installation): void {
  for (const name of ROOT_KEY_NAMES)
    for (const extension of [...PROTECTED_KEY_EXTENSIONS, 'recipients', 'proved'])
      site.secrets.remove(`${name}.${extension}`);
  site.print(
    `The root key is now a plain file, ${site.secrets.path('root-key')}, and new backups need that file instead of the recovery key. To protect it again, see docs/security/root-key.md.`,
  );
}
