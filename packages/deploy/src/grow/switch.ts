// Replaces a single host's servers with a cluster's, and gives them its data.
import { isDeepStrictEqual } from 'node:util';
import { isEstateRestored } from '../backup/estate.ts';
import { beginLoading, hasState, loadBackup } from '../backup/load.ts';
import { markRestoreLoaded } from '../history/host-records.ts';
import { uninstallInstance } from '../hosts/install.ts';
import { type InstalledInstance, listSurplusInstances } from '../hosts/installed.ts';
import { findConflicts } from '../hosts/prepare.ts';
import { type ReleaseLocation, uploadRelease } from '../hosts/release.ts';
import { type Installation, listInstances } from '../installation.ts';
import { startTogether } from '../roll-out.ts';
import { copySingleHost, readGrowthCopy } from './copy.ts';
import type { GrowthMark } from './mark.ts';
import { createGrowthRefusal, findGrowth, type Growth, getGrowthCopyDir, isMovingData } from './plan.ts';

/**
 * A plan is older than the lock. If another run has grown the host since, acting on it would load the copy again, or
 * turn a member of the cluster into an empty single host.
 * @throws ColonnadeError `misconfigured`
 */
export async function assertNotGrownMeanwhile(site: Installation, growth: Growth | undefined): Promise<void> {
  if (site.isCluster && !isMovingData(growth)) return;
  const isSamePhase = isDeepStrictEqual(await findGrowth(site), growth);
  if (!isSamePhase || (await findConflicts(site, String(site.hosts[0]), site.isCluster)).length > 0)
    throw createGrowthRefusal('another run has changed the hosts in the meantime. Apply again');
}

/**
 * Copies the data unless an earlier run has, and leaves every host empty. The hosts must be locked.
 * @throws ColonnadeError
 */
export async function clearHostsForCluster(
  site: Installation,
  growth: Growth,
  installed: readonly InstalledInstance[],
  release: ReleaseLocation,
): Promise<GrowthMark> {
  // Whatever is slow and can be done beforehand belongs above the copy, which begins the pause.
  await uploadRelease(site, release);
  const mark = growth.phase === 'copying' ? await copySingleHost(site, installed) : growth.mark;
  site.print(`the data is in ${mark.copied_to}. If this run stops, keep that folder and apply again`);
  const isUsed = await Promise.all(site.hosts.map((host) => hasState(site, host)));
  await beginLoading(
    site,
    mark.id,
    site.hosts.filter((_, index) => isUsed[index]),
  );
  // A part that leaves the first host must not leave its secrets there.
  for (const instance of listSurplusInstances(site, installed)) await uninstallInstance(site, instance);
  return mark;
}

/** The masters know only this Redis, and the Sentinels would promote another if it were late. */
export const startFirstRedis = (site: Installation, release: ReleaseLocation): Promise<void> =>
  startTogether(site, listInstances(site, ['redis']).slice(0, 1), release);

/** Call this once the cluster's servers run, and before its services do. @throws ColonnadeError */
export async function loadIntoCluster(site: Installation, mark: GrowthMark): Promise<void> {
  const dir = getGrowthCopyDir(site);
  site.print('loading the data into the cluster');
  const manifest = await readGrowthCopy(site, mark);
  const keepsEstate = await isEstateRestored(site, dir);
  await loadBackup(site, dir, manifest, { verify: true, keepsEstate, isMove: true });
  await markRestoreLoaded(site, mark.id);
  site.print('starting the services');
}
