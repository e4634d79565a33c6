// Gives an operator the folder from the installation's own copy, which replaces no credential.

import { ColonnadeError } from '@colonnade/contracts';
import { hasEncryptedBackups } from '../backup/schema.ts';
import { recordUnreachableHosts } from '../hosts/unreachable-hosts.ts';
import type { Installation } from '../installation.ts';
import { hasProvenRecipient } from './proof.ts';
import { readFolderCopy } from './store.ts';
import { decryptFolderCopy, writeMissingFiles } from './unpack.ts';
import { stopWatchingFolder } from './update.ts';

/**
 * Writes the files that the folder lacks, and changes nothing in the installation.
 * @returns false if there is no copy, or if the folder only needs the files that the hosts hold in plain form
 * @throws ColonnadeError `misconfigured`, `unavailable`
 */
export async function recoverFromFolderCopy(site: Installation): Promise<boolean> {
  if (site.recoveryKey === undefined && (!hasEncryptedBackups(site.config) || hasProvenRecipient(site)))
    return false;
  await recordUnreachableHosts(site);
  const copy = await readFolderCopy(site);
  if (copy === undefined) return false;
  const files = await decryptFolderCopy(site, copy.encrypted).catch((error) => {
    if (error instanceof ColonnadeError && site.hosts.length > 0)
      error.message += '. If every key is lost, see docs/operate/backup.md#if-the-recovery-key-is-lost';
    throw error;
  });
  writeMissingFiles(site, files, { keepsHooks: false });
  stopWatchingFolder(site);
  return true;
}
