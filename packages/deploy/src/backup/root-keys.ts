// The root keys in a backup, which are only ever stored encrypted to the recovery keys.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import type { Installation } from '../installation.ts';
import { hasRootKey, listRootKeyIds, loadRootKey, ROOT_KEY_NAMES } from '../root-key/keys.ts';
import { decryptWithRecovery } from '../root-key/programs.ts';
import { writePrivateFile } from '../secrets.ts';
import { type BackupManifest, verifyFiles } from './manifest.ts';
import { adviseOnTrialRootKey } from './trial-advice.ts';

/** Copies the age files into a backup, so that a recovery key is enough to restore it. */
export function saveEncryptedRootKeys({ secrets }: Installation, dir: string): void {
  for (const file of ROOT_KEY_NAMES.map((name) => `${name}.age`).filter(secrets.has))
    writePrivateFile(path.join(dir, file), `${secrets.get(file)}\n`);
}

/**
 * Decrypts the root keys in `secrets` or, if there are none, uses a recovery key to decrypt the ones in the backup.
 * @throws ColonnadeError `misconfigured` if none of them is the backup's root key; any error from `verifyFiles`
 */
export async function requireRootKey(
  site: Installation,
  dir: string,
  manifest: BackupManifest,
): Promise<void> {
  if (!ROOT_KEY_NAMES.some((name) => hasRootKey(site, name))) await decryptBackupKeys(site, dir, manifest);
  for (const name of ROOT_KEY_NAMES) loadRootKey(site, name);
  const ids = listRootKeyIds(site);
  if (ids.includes(manifest.root_key)) return;
  const file = site.secrets.path('root-key');
  if (manifest.trial !== undefined)
    throw new ColonnadeError(
      'misconfigured',
      `${site.secrets.path('')} lacks the key of this backup. ${adviseOnTrialRootKey(manifest, ids.length > 0)}`,
    );
  const isRecoverable = 'root-key.age' in manifest.files;
  if (ids.length === 0)
    throw new ColonnadeError(
      'misconfigured',
      `${file} is missing: use the secrets of the installation that made the backup${isRecoverable ? ', or pass --recovery-key FILE' : ''}`,
    );
  const advice = isRecoverable
    ? 'move only root-key* and old-root-key* from that folder to a safe place, and pass --recovery-key FILE. Keep the other files, so that the masters stay connected'
    : `use the key that it had at ${manifest.created_at}`;
  throw new ColonnadeError(
    'misconfigured',
    `${file} is not the root key of this backup: use the secrets of the installation that made it. If its root key was changed, ${advice}`,
  );
}

async function decryptBackupKeys(
  { recoveryKey, decryptedKeys }: Installation,
  dir: string,
  manifest: BackupManifest,
): Promise<void> {
  if (recoveryKey === undefined) return;
  for (const name of ROOT_KEY_NAMES) {
    const hash = manifest.files[`${name}.age`];
    if (hash === undefined) continue;
    // Otherwise a damaged file would look like a wrong recovery key.
    await verifyFiles(dir, { ...manifest, files: { [`${name}.age`]: hash } });
    const file = path.join(dir, `${name}.age`);
    decryptedKeys.set(
      name,
      decryptWithRecovery(recoveryKey, readFileSync(file, 'utf8'), `cannot decrypt ${file}`),
    );
  }
}
