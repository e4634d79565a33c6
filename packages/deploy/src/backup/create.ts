import { mkdir, readdir } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { pauseParts } from '../hosts/pause.ts';
import { downloadFromHost } from '../hosts/shell.ts';
import { recordUnreachableHosts } from '../hosts/unreachable-hosts.ts';
import { filterReachable, type Installation, listInstances } from '../installation.ts';
import { lockHosts } from '../jobs/lock.ts';
import { waitForPartsInJob } from '../jobs/wait-for-parts.ts';
import { waitUntilReady } from '../roll-out.ts';
import { getRootKeyId } from '../root-key/keys.ts';
import { fetchMetrics } from '../servers/http.ts';
import { listRunningProcesses } from '../servers/nats.ts';
import { getErrorMessage } from '../text.ts';
import { saveEstate } from './estate.ts';
import { describeMissingFolders, HOOK_LEADER_METRIC_PATTERN, listFoldersToSave } from './folders.ts';
import { openKubernetesBackupSource } from './kubernetes.ts';
import {
  type BackupManifest,
  LAST_BACKUP_FILE,
  PAUSED_SERVICES,
  STATE_FOLDER_SERVICES,
  writeManifest,
} from './manifest.ts';
import { runPreflight } from './preflight.ts';
import { saveEncryptedRootKeys } from './root-keys.ts';
import type { BackupSource } from './source.ts';
import { recordBackupStatus } from './status.ts';
import { listSavedStreams, saveStreams } from './streams.ts';

/**
 * Writes a consistent snapshot of the estate, keys, streams, inboxes, audit log and hooks into a folder. The services
 * that write them are paused meanwhile, but Salt masters keep getting pillars.
 * @throws ColonnadeError `misconfigured` if the folder is not empty; `unavailable`
 */
export async function createBackup(site: Installation, dir: string): Promise<BackupManifest> {
  try {
    return await writeBackup(site, dir);
  } catch (error) {
    await recordBackupStatus(site, { failure: getErrorMessage(error) });
    throw error;
  }
}

/** Like `createBackup`, for a caller that records its own failures. */
export async function writeBackup(site: Installation, dir: string): Promise<BackupManifest> {
  const rootKey = getRootKeyId(site);
  await mkdir(dir, { recursive: true, mode: 0o700 });
  if ((await readdir(dir)).length > 0)
    throw new ColonnadeError('misconfigured', `${dir} is not empty: name a new folder`);
  await recordUnreachableHosts(site);
  await using _lock = await lockHosts(site);
  await waitForPartsInJob(site);
  await using source = site.config.kubernetes
    ? await openKubernetesBackupSource(site)
    : createHostsSource(site);
  const metadata = {
    created_at: await saveSnapshot(site, source, dir),
    streams: await listSavedStreams(dir),
  };
  saveEncryptedRootKeys(site, dir);
  const manifest = await writeManifest(dir, { version: site.version, root_key: rootKey, ...metadata });
  await source.recordForDoctor(manifest.created_at);
  await recordBackupStatus(site, { backupAt: manifest.created_at });
  site.print('resuming audit-sink, hook-runner and pillar-api');
  await source.waitUntilReady(PAUSED_SERVICES);
  return manifest;
}

/** @returns the backup's timestamp */
async function saveSnapshot(site: Installation, source: BackupSource, dir: string): Promise<string> {
  // Check first, so that nothing is paused for a backup that cannot succeed.
  for (const warning of await source.check()) site.print(warning);
  const folders = listFoldersToSave(site, await source.findLeader());
  if (!folders.some(({ part }) => part === 'audit-sink'))
    throw new ColonnadeError(
      'unavailable',
      'both audit logs are on unreachable hosts, and a backup needs one',
    );
  for (const warning of describeMissingFolders(site, folders)) site.print(warning);
  site.print('pausing audit-sink, hook-runner and pillar-api');
  await using _readers = await source.pause(STATE_FOLDER_SERVICES);
  await using api = await source.pause(['pillar-api']);
  const timestamp = new Date().toISOString();
  site.print('copying the estate and the streams');
  await source.saveServers(dir);
  await api.disposeAsync();
  for (const folder of folders) {
    site.print(`${folder.host}: copying the folder of ${folder.part}`);
    await source.saveFolder(folder, path.join(dir, folder.file));
  }
  return timestamp;
}

async function findLeader(site: Installation): Promise<string | undefined> {
  const runners = filterReachable(site, listInstances(site, ['hook-runner']));
  if (runners.length < 2) return undefined;
  const metrics = await Promise.all(runners.map((runner) => fetchMetrics(site, runner).catch(() => '')));
  return runners[metrics.findIndex((text) => HOOK_LEADER_METRIC_PATTERN.test(text))]?.host;
}

/**
 * Checks that no paused service is still running. A host that we cannot reach may still reach the others, and would
 * write during the backup.
 */
async function requireAllPaused(site: Installation): Promise<void> {
  if (site.missing.size === 0) return;
  const running = (await listRunningProcesses(site)).map(({ name }) => name);
  const stillRunning = PAUSED_SERVICES.filter((part) => running.includes(part));
  if (stillRunning.length === 0) return;
  throw new ColonnadeError(
    'unavailable',
    `${stillRunning.join(', ')} kept running on ${[...site.missing.keys()].join(' or ')}, so the backup is inconsistent. Make that host reachable or shut it down, and back up into a new folder`,
  );
}

function createHostsSource(site: Installation): BackupSource {
  return {
    check: () => runPreflight(site),
    findLeader: () => findLeader(site),
    pause: (parts) => pauseParts(site, parts),
    async saveServers(dir) {
      await saveEstate(site, dir);
      await saveStreams(site, dir);
      await requireAllPaused(site);
    },
    saveFolder: ({ host, pack }, file) => downloadFromHost(site, host, pack, file),
    recordForDoctor: async (timestamp) => site.secrets.put(LAST_BACKUP_FILE, timestamp),
    async waitUntilReady(parts) {
      for (const instance of filterReachable(site, listInstances(site, parts)))
        await waitUntilReady(
          { ...site, print: () => site.print(`${instance.host}: ${instance.part} is still starting`) },
          instance,
        );
    },
    [Symbol.asyncDispose]: async () => {},
  };
}
