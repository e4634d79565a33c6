import { createReadStream } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { startServers, startServices } from '../apply.ts';
import { runtimeOf, STARTED } from '../hosts/install.ts';
import { checkHosts, prepareHosts } from '../hosts/prepare.ts';
import { runOn } from '../hosts/shell.ts';
import type { Installation } from '../installation.ts';
import { PARTS, STATE_ROOT } from '../parts.ts';
import { digest } from '../text.ts';
import { loadEstate } from './estate.ts';
import { restoreInCluster } from './kubernetes.ts';
import { foldersOf, type Manifest, verifyBackup } from './manifest.ts';
import { isInbox, loadStreams } from './streams.ts';

/**
 * Installs the description with the data of a backup, which may be of other hosts or of the other store.
 * @param replace whether hosts may have data; it is moved aside. A namespace must be without volumes
 * @throws ColonnadeError `misconfigured` or `unprocessable` before anything is changed; `unavailable`
 */
export async function restoreBackup(site: Installation, dir: string, replace: boolean): Promise<Manifest> {
  const manifest = await verifyBackup(dir);
  const { secrets } = site;
  if (
    !['root-key', 'old-root-key'].some(
      (name) => secrets.has(name) && digest(secrets.get(name)) === manifest.root_key,
    )
  ) {
    throw new ColonnadeError(
      'misconfigured',
      `${secrets.path('root-key')} is not the root key of this backup: bring the secrets of its installation`,
    );
  }
  if (manifest.streams.some(isInbox) && !site.description.exchange)
    throw new ColonnadeError(
      'misconfigured',
      'the backup has inboxes of subscribers: add "exchange: true" to the description',
    );
  await (site.description.kubernetes
    ? restoreInCluster(site, dir, manifest)
    : restoreOnHosts(site, dir, manifest, replace));
  return manifest;
}

async function restoreOnHosts(site: Installation, dir: string, manifest: Manifest, replace: boolean) {
  const release = await checkHosts(site, true);
  await Promise.all(site.hosts.map((host) => (replace ? moveAside(site, host) : requireEmpty(site, host))));
  await prepareHosts(site, release);
  await startServers(site, release);
  site.say(`restoring the backup of ${manifest.created_at}`);
  await loadEstate(site, dir);
  await loadStreams(site, dir);
  for (const { host, file, unpack } of foldersOf(site, manifest))
    await runOn(site, host, unpack, createReadStream(path.join(dir, file)));
  await startServices(site, release);
}

async function requireEmpty(site: Installation, host: string): Promise<void> {
  const dirs = PARTS.map((part) => `${STATE_ROOT}/${part}`).join(' ');
  if ((await runOn(site, host, `ls -d ${STARTED} ${dirs} 2>/dev/null || true`)) === '') return;
  throw new ColonnadeError(
    'misconfigured',
    `${host} has data already. With --replace, everything stops and that data is moved aside`,
  );
}

async function moveAside(site: Installation, host: string): Promise<void> {
  const aside = `${STATE_ROOT}/replaced-${new Date().toISOString().replaceAll(':', '')}`;
  const stops = PARTS.toReversed().map(
    (part) => `[ ! -e ${STARTED}/${part} ] || ${runtimeOf(site, host).remove(part)}`,
  );
  const moves = PARTS.map((part) => `[ ! -e ${STATE_ROOT}/${part} ] || mv ${STATE_ROOT}/${part} ${aside}`);
  site.say(`${host}: stopping everything, and moving its data to ${aside}`);
  await runOn(site, host, [...stops, `mkdir -p ${aside}`, ...moves, `rm -rf ${STARTED}`].join('\n'));
}
