// Decides whether `apply` grows one host into a cluster, and how far an earlier run got.
import path from 'node:path';
import { ColonnadeError, formatShortList } from '@colonnade/contracts';
import { listMasterIds } from '../config/redis.ts';
import { type HostRecord, readHostRecords } from '../history/host-records.ts';
import { findSingleHost, INSTALLATION_MARKER_FILE } from '../hosts/prepare.ts';
import { runOnHost } from '../hosts/shell.ts';
import type { Installation } from '../installation.ts';
import { GROWTH_MARK_FILE, type GrowthMark, parseGrowthMark } from './mark.ts';

/**
 * While `copying`, the first host is still the installation, so every run takes a fresh copy. While `loading`, no
 * service runs anywhere, so a run can load the copy again. Once `starting`, the cluster may have accepted writes, and
 * the rest is an ordinary `apply`.
 */
export type Growth = { phase: 'copying' } | { phase: 'loading' | 'starting'; mark: GrowthMark };

type GrowthEvidence = {
  /** Whether the first host was installed as a single host. */
  isSingleHost: boolean;
  mark: GrowthMark | undefined;
  records: readonly HostRecord[];
};

export const GROWTH_PAGE = 'docs/operate/scaling.md';
const MAX_NAMES = 10;

export const createGrowthRefusal = (reason: string): ColonnadeError =>
  new ColonnadeError('misconfigured', `nothing was changed: ${reason}`);

/** The folder that has the data on its way to the cluster. It is an ordinary backup. */
export const getGrowthCopyDir = ({ dir }: Installation): string => path.join(dir, 'before-growth');

/** Whether the cluster doesn't have the data yet. */
export const isMovingData = (growth: Growth | undefined): boolean =>
  growth !== undefined && growth.phase !== 'starting';

/** @throws ColonnadeError `misconfigured` if colonnade.yaml doesn't fit an unfinished growth; `unavailable` */
export async function findGrowth(site: Installation): Promise<Growth | undefined> {
  const [first] = site.hosts;
  if (first === undefined || site.missing.has(first)) return undefined;
  const script = `echo "$(cat ${GROWTH_MARK_FILE} 2>/dev/null)."; cat ${INSTALLATION_MARKER_FILE} 2>/dev/null || true`;
  // If this fails, the other checks explain why. They also refuse a host that is growing.
  const [markLine = '', ...markerLines] = (await runOnHost(site, first, script).catch(() => '')).split('\n');
  const mark = parseGrowthMark(markLine.slice(0, -1));
  const isSingleHost = findSingleHost(markerLines.join('\n')) === first;
  if (mark === undefined && !(isSingleHost && site.isCluster)) return undefined;
  const records = await readHostRecords(site).catch((error: Error) => {
    throw createGrowthRefusal(error.message);
  });
  return decideGrowth(site, { isSingleHost, mark, records });
}

/** @throws ColonnadeError `misconfigured` */
export function decideGrowth(
  site: Installation,
  { isSingleHost, mark, records: [first, ...others] }: GrowthEvidence,
): Growth | undefined {
  if (first === undefined) return undefined;
  if (mark === undefined) {
    if (!isSingleHost || !site.isCluster) return undefined;
    if (first.hasServices && first.restore === undefined && first.upgrade === undefined)
      return { phase: 'copying' };
    throw createGrowthRefusal(
      `${first.host} has no finished installation to grow. Apply with only that host in "hosts" first`,
    );
  }
  // A restore has replaced the data since, or services are using it.
  if (first.restore !== undefined && first.restore.id !== mark.id) return undefined;
  const isLoaded = first.restore?.phase === 'starting' || others.some(({ hasServices }) => hasServices);
  if (isLoaded && site.isCluster) return { phase: 'starting', mark };
  if (site.hosts.join() === mark.hosts.join()) return { phase: 'loading', mark };
  throw createGrowthRefusal(
    `growing to ${mark.hosts.join(', ')} has not finished, and the data has already left ${first.host}. Put these hosts back in colonnade.yaml, and apply again. To give up, see ${GROWTH_PAGE}#if-growing-is-interrupted`,
  );
}

/** A single host has no Sentinels, so each of its masters has only that host's address. */
export function adviseOnGrownMasters(site: Installation): string[] {
  const masters = listMasterIds(site.secrets);
  if (masters.length === 0) return [];
  const commands = masters.map((id) => `colonnade deploy master ${id} --installer join-${id}`);
  return [
    `The masters know only ${site.hosts[0]} (${formatShortList(masters, MAX_NAMES)}), so they get no pillars once it fails or another Redis takes over. Run these commands now, and then run each installer on its master (docs/salt/salt-master.md#update-the-connection):`,
    ...commands.map((command) => `  ${command}`),
  ];
}
