import { mkdir, readdir } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { untilReady } from '../apply.ts';
import { pause } from '../hosts/pause.ts';
import { requireHosts } from '../hosts/prepare.ts';
import { downloadFrom } from '../hosts/shell.ts';
import { type Installation, instancesOf } from '../installation.ts';
import { listAllStreams } from '../servers/nats.ts';
import { digest } from '../text.ts';
import { saveEstate } from './estate.ts';
import { FOLDERS, foldersOf, LAST_BACKUP, type Manifest, writeManifest } from './manifest.ts';
import { saveStreams, streamsIn } from './streams.ts';

/**
 * Writes the estate, the keys, the streams, the inboxes, the audit log and the hooks into a folder, as they are at one moment.
 * Their writers pause meanwhile. Salt masters go on getting pillars.
 * @throws ColonnadeError `misconfigured` if the folder is not empty; `unavailable`
 */
export async function createBackup(site: Installation, dir: string): Promise<Manifest> {
  requireHosts(site, 'take snapshots of the volumes');
  const rootKey = digest(site.secrets.rootKey());
  await mkdir(dir, { recursive: true, mode: 0o700 });
  if ((await readdir(dir)).length > 0)
    throw new ColonnadeError('misconfigured', `${dir} is not empty: name a new folder`);
  const facts = { created_at: await saveFromHosts(site, dir), streams: await streamsIn(dir) };
  const manifest = await writeManifest(dir, { version: site.version, root_key: rootKey, ...facts });
  site.secrets.put(LAST_BACKUP, manifest.created_at);
  for (const instance of instancesOf(site, ['pillar-api', ...FOLDERS])) await untilReady(site, instance);
  return manifest;
}

/** @returns the moment of the backup */
async function saveFromHosts(site: Installation, dir: string): Promise<string> {
  // Nothing is paused for a backup that cannot succeed.
  await listAllStreams(site);
  site.say('pausing audit-sink, hook-runner and pillar-api');
  await using _readers = await pause(site, FOLDERS);
  await using api = await pause(site, ['pillar-api']);
  const moment = new Date().toISOString();
  site.say('copying the estate and the streams');
  await saveEstate(site, dir);
  await saveStreams(site, dir);
  await api.disposeAsync();
  for (const { part, host, file, pack } of foldersOf(site)) {
    site.say(`${host}: copying the folder of ${part}`);
    await downloadFrom(site, host, pack, path.join(dir, file));
  }
  return moment;
}
