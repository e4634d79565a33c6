import path from 'node:path';
import { ColonnadeError, SEALED_ONLY_FILE } from '@colonnade/contracts';
import { downloadState } from '../hosts/pack.ts';
import { recordUnreachableHosts } from '../hosts/unreachable-hosts.ts';
import { filterReachable, type Installation, listInstances } from '../installation.ts';
import { lockHosts } from '../jobs/lock.ts';
import { waitForPartsInJob } from '../jobs/wait-for-parts.ts';
import { describeProduction } from '../rehearsal.ts';
import { getRootKeyId } from '../root-key/keys.ts';
import { fetchMetrics } from '../servers/http.ts';
import { getErrorMessage } from '../text.ts';
import { describeMissingFolders, HOOK_LEADER_METRIC_PATTERN, listFoldersToSave } from './folders.ts';
import { adviseOnBackupPlacement } from './hosts.ts';
import {
  createInClusterBackupSource,
  openKubernetesBackupSource,
  recordInOperatorSecret,
} from './kubernetes.ts';
import { type BackupManifest, LAST_BACKUP_FILE, writeManifest } from './manifest.ts';
import { NO_EVIDENCE_WARNING, runPreflight } from './preflight.ts';
import { saveEncryptedRootKeys } from './root-keys.ts';
import { saveServers } from './servers.ts';
import { BackupRunningError, type BackupSource } from './source.ts';
import { FolderInUseError, withStagingFolder } from './staging.ts';
import { isInsideCluster, recordBackupStatus } from './status.ts';
import { listSavedStreams } from './streams.ts';

/**
 * Writes a consistent snapshot of the estate, keys, streams, inboxes, audit log and hooks into a folder, while the
 * services keep working. A failure leaves the folder as it was, and `health` reports it.
 * @throws ColonnadeError `misconfigured` if the folder is not empty; `unavailable`
 */
export async function createBackup(site: Installation, dir: string): Promise<BackupManifest> {
  try {
    const manifest = await writeBackup(site, dir, async () => {});
    await recordLastBackup(site, manifest.created_at);
    return manifest;
  } catch (error) {
    if (!(error instanceof FolderInUseError || error instanceof BackupRunningError))
      await recordBackupStatus(site, { failure: getErrorMessage(error) });
    throw error;
  }
}

/** Called with the preflight's warnings of lost or foreign data, if it has any, before anything is copied. */
export type LostDataHandler = (warnings: readonly string[]) => Promise<void>;

/**
 * Like `createBackup`, for a caller that records the outcome itself. `isPaused` says that it has also checked the
 * servers, locked the hosts and stopped the services, whose answer the preflight would wait for in vain.
 */
export async function writeBackup(
  site: Installation,
  dir: string,
  onLostData: LostDataHandler,
  { withRootKeys = true, isPaused = false } = {},
): Promise<BackupManifest> {
  const rootKey = getRootKeyId(site);
  await using resources = new AsyncDisposableStack();
  return await withStagingFolder(dir, async (filesDir) => {
    await recordUnreachableHosts(site);
    if (!isPaused) resources.use(await lockHosts(site));
    await waitForPartsInJob(site);
    const source = resources.use(await openSource(site));
    const warnings = isPaused ? [] : await source.check();
    for (const warning of warnings) if (warning !== NO_EVIDENCE_WARNING) site.print(warning);
    if (warnings.length > 0) await onLostData(warnings);
    const metadata = {
      created_at: await saveSnapshot(site, source, filesDir),
      streams: await listSavedStreams(filesDir),
      production: describeProduction(site),
      ...(site.secrets.has(SEALED_ONLY_FILE) && { sealed_only: true }),
    };
    if (withRootKeys) saveEncryptedRootKeys(site, filesDir);
    return await writeManifest(filesDir, { version: site.version, root_key: rootKey, ...metadata });
  });
}

/** Tells `health` and `doctor` about a backup that has been kept. */
export async function recordLastBackup(site: Installation, backupAt: string): Promise<void> {
  // These records outlive the streams, and provisioning copies them there again.
  if (!site.config.kubernetes) site.secrets.put(LAST_BACKUP_FILE, backupAt);
  else if (!isInsideCluster(site)) await recordInOperatorSecret(site, LAST_BACKUP_FILE, backupAt);
  await recordBackupStatus(site, { backupAt });
}

/** @returns the backup's timestamp, before which it has every change */
async function saveSnapshot(site: Installation, source: BackupSource, dir: string): Promise<string> {
  const folders = listFoldersToSave(site, await source.findLeader());
  if (!folders.some(({ part }) => part === 'audit-sink'))
    throw new ColonnadeError(
      'unavailable',
      'both audit logs are on unreachable hosts, and a backup needs one',
    );
  // The other host's backup usually has the folders that this job lacks.
  const gaps =
    site.jobHost === undefined ? describeMissingFolders(site, folders) : adviseOnBackupPlacement(site);
  for (const gap of gaps) site.print(gap);
  const timestamp = new Date().toISOString();
  site.print('copying the estate and the streams');
  for (const warning of await source.saveServers(dir)) site.print(warning);
  // The folders come last, because they must have whatever the streams count as delivered.
  for (const folder of folders) {
    site.print(`${folder.host}: copying the folder of ${folder.part}`);
    await source.saveFolder(folder, path.join(dir, folder.file));
  }
  return timestamp;
}

async function findLeader(site: Installation): Promise<string | undefined> {
  const runners = filterReachable(site, listInstances(site, ['hook-runner']));
  if (runners.length < 2 || site.jobHost !== undefined) return undefined;
  const metrics = await Promise.all(runners.map((runner) => fetchMetrics(site, runner).catch(() => '')));
  return runners[metrics.findIndex((text) => HOOK_LEADER_METRIC_PATTERN.test(text))]?.host;
}

async function openSource(site: Installation): Promise<BackupSource> {
  if (isInsideCluster(site)) return createInClusterBackupSource(site);
  if (site.config.kubernetes) return await openKubernetesBackupSource(site);
  return {
    check: () => runPreflight(site),
    findLeader: () => findLeader(site),
    saveServers: (dir) => saveServers(site, dir),
    saveFolder: (folder, file) => downloadState(site, folder, file),
    [Symbol.asyncDispose]: async () => {},
  };
}
