import { ColonnadeError } from '@colonnade/contracts';
import type { Installation } from '../installation.ts';
import { getErrorMessage } from '../text.ts';
import { recordInOperatorSecret, requireMatchingClusterRootKey } from './kubernetes.ts';
import { type BackupManifest, LAST_PROVEN_BACKUP_FILE, readManifest, verifyFiles } from './manifest.ts';
import { requireRootKey } from './root-keys.ts';
import { PARTIAL_COPY_ADVICE, PARTIAL_SUFFIX } from './servers.ts';
import { isInsideCluster, recordBackupStatus } from './status.ts';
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
  assertStreamsAreWhole(manifest);
  await requireRootKey(site, dir, manifest);
  const testResult = await verifyByTestRestore(site, dir, manifest);
  await recordProvenBackup(site, manifest);
  await recordBackupStatus(site, { provenAt: manifest.created_at });
  return { created_at: manifest.created_at, ...testResult };
}

/** @returns undefined if every stream is whole */
export function describePartialStreams({
  streams,
  files,
}: Pick<BackupManifest, 'streams' | 'files'>): string | undefined {
  const names = streams.filter((name) => name + PARTIAL_SUFFIX in files);
  if (names.length === 0) return undefined;
  return `the backup may lack messages of ${names.join(', ')}, which kept changing. ${PARTIAL_COPY_ADVICE}`;
}

/** @throws ColonnadeError `unprocessable` */
export function assertStreamsAreWhole(manifest: BackupManifest): void {
  const problem = describePartialStreams(manifest);
  if (problem !== undefined)
    throw new ColonnadeError('unprocessable', `${problem}. You can still restore this one`);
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
  { created_at, ...manifest }: BackupManifest,
): Promise<void> {
  if (describePartialStreams(manifest) !== undefined) return;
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
