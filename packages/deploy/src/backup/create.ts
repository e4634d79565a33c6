import { mkdir, readdir } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { noteMissingHosts } from '../hosts/missing.ts';
import { pause } from '../hosts/pause.ts';
import { downloadFrom } from '../hosts/shell.ts';
import { type Installation, instancesOf, reachable } from '../installation.ts';
import { untilReady } from '../roll-out.ts';
import { rootKeyIdOf } from '../root-key/keys.ts';
import { readMetrics } from '../servers/http.ts';
import { listAllStreams, listRunningProcesses, noteBackup } from '../servers/nats.ts';
import { messageOf } from '../text.ts';
import { saveEstate } from './estate.ts';
import { describeGaps, foldersToSave, LEADS } from './folders.ts';
import { reachCluster } from './kubernetes.ts';
import { FOLDERS, LAST_BACKUP, type Manifest, PAUSED, writeManifest } from './manifest.ts';
import { saveRootKeys } from './root-keys.ts';
import type { Source } from './source.ts';
import { saveStreams, streamsIn } from './streams.ts';

/**
 * Writes a consistent snapshot of the estate, keys, streams, inboxes, audit log and hooks into a folder. The services
 * that write them are paused meanwhile, but Salt masters keep getting pillars.
 * @throws ColonnadeError `misconfigured` if the folder is not empty; `unavailable`
 */
export async function createBackup(site: Installation, dir: string): Promise<Manifest> {
  const rootKey = rootKeyIdOf(site);
  await mkdir(dir, { recursive: true, mode: 0o700 });
  if ((await readdir(dir)).length > 0)
    throw new ColonnadeError('misconfigured', `${dir} is not empty: name a new folder`);
  await noteMissingHosts(site);
  await using source = site.description.kubernetes ? await reachCluster(site) : createHostsSource(site);
  const metadata = { created_at: await saveSnapshot(site, source, dir), streams: await streamsIn(dir) };
  saveRootKeys(site, dir);
  const manifest = await writeManifest(dir, { version: site.version, root_key: rootKey, ...metadata });
  await source.remember(manifest.created_at);
  // The backup is complete even if NATS does not answer now.
  await source
    .noteBackup(manifest.created_at)
    .catch((error) => site.say(`could not record this backup for "colonnade health": ${messageOf(error)}`));
  site.say('resuming audit-sink, hook-runner and pillar-api');
  await source.untilReady(PAUSED);
  return manifest;
}

/** @returns the backup's timestamp */
async function saveSnapshot(site: Installation, source: Source, dir: string): Promise<string> {
  // Check first, so that nothing is paused for a backup that cannot succeed.
  await source.check();
  const folders = foldersToSave(site, await source.findLeader());
  if (!folders.some(({ part }) => part === 'audit-sink'))
    throw new ColonnadeError(
      'unavailable',
      'both audit logs are on unreachable hosts, and a backup needs one',
    );
  for (const gap of describeGaps(site, folders)) site.say(gap);
  site.say('pausing audit-sink, hook-runner and pillar-api');
  await using _readers = await source.pause(FOLDERS);
  await using api = await source.pause(['pillar-api']);
  const timestamp = new Date().toISOString();
  site.say('copying the estate and the streams');
  await source.saveServers(dir);
  await api.disposeAsync();
  for (const folder of folders) {
    site.say(`${folder.host}: copying the folder of ${folder.part}`);
    await source.saveFolder(folder, path.join(dir, folder.file));
  }
  return timestamp;
}

async function findLeader(site: Installation): Promise<string | undefined> {
  const runners = reachable(site, instancesOf(site, ['hook-runner']));
  if (runners.length < 2) return undefined;
  const metrics = await Promise.all(runners.map((runner) => readMetrics(site, runner).catch(() => '')));
  return runners[metrics.findIndex((text) => LEADS.test(text))]?.host;
}

/**
 * Checks that no paused service is still running. A host that we cannot reach may still reach the others, and would
 * write during the backup.
 */
async function requireAllPaused(site: Installation): Promise<void> {
  if (site.missing.size === 0) return;
  const running = (await listRunningProcesses(site)).map(({ name }) => name);
  const stillRunning = PAUSED.filter((part) => running.includes(part));
  if (stillRunning.length === 0) return;
  throw new ColonnadeError(
    'unavailable',
    `${stillRunning.join(', ')} kept running on ${[...site.missing.keys()].join(' or ')}, so the backup is inconsistent. Make that host reachable or shut it down, and back up into a new folder`,
  );
}

function createHostsSource(site: Installation): Source {
  return {
    check: () => listAllStreams(site),
    findLeader: () => findLeader(site),
    pause: (parts) => pause(site, parts),
    async saveServers(dir) {
      await saveEstate(site, dir);
      await saveStreams(site, dir);
      await requireAllPaused(site);
    },
    saveFolder: ({ host, pack }, file) => downloadFrom(site, host, pack, file),
    remember: async (timestamp) => site.secrets.put(LAST_BACKUP, timestamp),
    noteBackup: (timestamp) => noteBackup(site, timestamp),
    async untilReady(parts) {
      for (const instance of reachable(site, instancesOf(site, parts)))
        await untilReady(
          { ...site, say: () => site.say(`${instance.host}: ${instance.part} is still starting`) },
          instance,
        );
    },
    [Symbol.asyncDispose]: async () => {},
  };
}
