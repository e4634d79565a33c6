// Clears the hosts and loads a backup's data into their servers, for a restore and for growing into a cluster.
import { createReadStream } from 'node:fs';
import path from 'node:path';
import { buildMarkRestoreScript } from '../history/host-records.ts';
import { buildStopAllScript, STARTED_DIGESTS_DIR } from '../hosts/install.ts';
import { writeMissingInstallationMarkers } from '../hosts/prepare.ts';
import { runOnHost } from '../hosts/shell.ts';
import type { Installation } from '../installation.ts';
import { PARTS, STATE_ROOT } from '../parts.ts';
import { restoreEstate } from './estate.ts';
import { listFoldersToRestore } from './folders.ts';
import type { BackupManifest } from './manifest.ts';
import { restoreStreams } from './streams.ts';

/** Whether any part has been started on a host, or has a state folder there. */
export async function hasState(site: Installation, host: string): Promise<boolean> {
  const dirs = PARTS.map((part) => `${STATE_ROOT}/${part}`).join(' ');
  return (await runOnHost(site, host, `ls -d ${STARTED_DIGESTS_DIR} ${dirs} 2>/dev/null || true`)) !== '';
}

/** Marks every host, and moves the data of some aside. */
export async function beginLoading(
  site: Installation,
  id: string,
  hostsToClear: readonly string[],
): Promise<void> {
  await writeMissingInstallationMarkers(site);
  const markScript = buildMarkRestoreScript({ phase: 'loading', id });
  await Promise.all(
    site.hosts.map((host) =>
      hostsToClear.includes(host) ? moveAside(site, host, markScript) : runOnHost(site, host, markScript),
    ),
  );
}

/** The servers must be running, and the services not. */
export async function loadBackup(
  site: Installation,
  dir: string,
  manifest: BackupManifest,
  { verify, keepsEstate, isMove }: { verify: boolean; keepsEstate: boolean; isMove?: boolean },
): Promise<void> {
  if (!keepsEstate) await restoreEstate(site, dir);
  await restoreStreams(site, dir, verify, isMove);
  for (const { host, file, unpack } of listFoldersToRestore(site, manifest))
    await runOnHost(site, host, unpack, createReadStream(path.join(dir, file)));
}

async function moveAside(site: Installation, host: string, markScript: string): Promise<void> {
  const asideDir = `${STATE_ROOT}/replaced-${new Date().toISOString().replaceAll(':', '')}`;
  const moves = PARTS.map((part) => `[ ! -e ${STATE_ROOT}/${part} ] || mv ${STATE_ROOT}/${part} ${asideDir}`);
  site.print(`${host}: stopping everything, and moving its data to ${asideDir}`);
  await runOnHost(
    site,
    host,
    [
      buildStopAllScript(site, host),
      `rm -f ${STARTED_DIGESTS_DIR}/*`,
      markScript,
      `mkdir -p ${asideDir}`,
      ...moves,
    ].join('\n'),
  );
}
