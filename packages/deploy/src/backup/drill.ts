import { ColonnadeError, SHARED_FILES_STREAM } from '@colonnade/contracts';
import type { Installation } from '../installation.ts';
import { getErrorMessage } from '../text.ts';
import { recordInOperatorSecret, requireMatchingClusterRootKey } from './kubernetes.ts';
import { type BackupManifest, LAST_PROVEN_BACKUP_FILE, readManifest, verifyFiles } from './manifest.ts';
import { requireRootKey } from './root-keys.ts';
import { isInsideCluster, recordBackupStatus } from './status.ts';
import { PARTIAL_FILES_MARK } from './streams.ts';
import { runTestRestore, type TestRestoreResult } from './trial-restore.ts';

/**
 * Runs a test restore on this machine and records the result for `doctor`. Changes nothing else.
 * @throws ColonnadeError from `readManifest`, `requireRootKey`, `verifyByTestRestore` and `recordProvenBackup`
 */
export async function runRestoreDrill(
  site: Installation,
  dir: string,
): Promise<TestRestoreResult & { created_at: string }> {
  const manifest = await readManifest(dir);
  assertHasAllSharedFiles(manifest);
  await requireRootKey(site, dir, manifest);
  const testResult = await verifyByTestRestore(site, dir, manifest);
  await recordProvenBackup(site, manifest);
  await recordBackupStatus(site, { provenAt: manifest.created_at });
  return { created_at: manifest.created_at, ...testResult };
}

/** @throws ColonnadeError `unprocessable` */
export function assertHasAllSharedFiles(manifest: BackupManifest): void {
  if (PARTIAL_FILES_MARK in manifest.files)
    throw new ColonnadeError(
      'unprocessable',
      `the backup may lack shared files, because ${SHARED_FILES_STREAM} kept changing: take another when fewer files are being shared`,
    );
}

/**
 * Verifies a backup with a test restore. A backup that turns out to be damaged no longer counts as proven.
 * @throws ColonnadeError from `verifyFiles` and `runTestRestore`
 */
export async function verifyByTestRestore(
  site: Installation,
  dir: string,
  manifest: BackupManifest,
): Promise<TestRestoreResult> {
  try {
    await verifyFiles(dir, manifest);
    return await runTestRestore(site, dir, manifest);
  } catch (error) {
    const isDamaged = error instanceof ColonnadeError && error.code === 'unprocessable';
    if (isDamaged) await recordBackupStatus(site, { damagedAt: manifest.created_at });
    // Report the damage even if the cluster is unreachable.
    if (isDamaged && site.secrets.find(LAST_PROVEN_BACKUP_FILE) === manifest.created_at)
      await writeLastProven(site, '').catch((error) =>
        site.print(`could not record the result for doctor: ${getErrorMessage(error)}`),
      );
    throw error;
  }
}

/**
 * Records the time of the newest proven backup for `doctor`.
 * @throws ColonnadeError `misconfigured` or `unavailable`, from Kubernetes
 */
export async function recordProvenBackup(
  site: Installation,
  { created_at, files }: BackupManifest,
): Promise<void> {
  if (PARTIAL_FILES_MARK in files) return;
  const lastProvenAt = site.secrets.find(LAST_PROVEN_BACKUP_FILE) ?? '';
  await writeLastProven(site, lastProvenAt < created_at ? created_at : lastProvenAt);
}

async function writeLastProven(site: Installation, timestamp: string): Promise<void> {
  // A pod's folder is read-only.
  if (isInsideCluster(site)) return;
  site.secrets.put(LAST_PROVEN_BACKUP_FILE, timestamp);
  if (!site.config.kubernetes) return;
  site.print('recording the result for the doctor CronJob');
  await requireMatchingClusterRootKey(site);
  await recordInOperatorSecret(site, LAST_PROVEN_BACKUP_FILE, timestamp);
}
