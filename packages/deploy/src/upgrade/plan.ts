// Decides whether `apply` is an upgrade, and of which kind.
import { hostname } from 'node:os';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { canRunBeside } from '@colonnade/contracts/handover';
import { compareVersions } from '@colonnade/contracts/versions';
import { compareWithCli, isNewerThanCli } from '../history/compare.ts';
import { getNewestHistory, type HostRecord, listInstalledVersions } from '../history/host-records.ts';
import type { InstalledInstance } from '../hosts/installed.ts';
import type { Installation } from '../installation.ts';
import { isService, SERVICES } from '../parts.ts';
import { isRotationRequested } from '../root-key/keys.ts';
import { listRunningProcesses } from '../servers/nats.ts';
import type { UpgradeMark } from './mark.ts';

export type Upgrade = UpgradeMark & {
  /** Whether an earlier run has taken the backup and begun to change the hosts. */
  isResumed: boolean;
  /** Whether the installed services cannot run beside this release's. */
  stopsServices: boolean;
};

type UpgradeEvidence = {
  records: readonly HostRecord[];
  installed: readonly InstalledInstance[];
  /** The files in `secrets` whose value on the hosts will change. */
  replaced: readonly string[];
  /** The processes on the bus. */
  running: readonly { name: string; version: string }[];
};

export const UPGRADE_PAGE = 'docs/operate/upgrade.md';

const createRefusal = (reason: string) =>
  new ColonnadeError('misconfigured', `nothing was changed: ${reason}`);

/** @throws ColonnadeError `misconfigured` if the hosts have a newer release than this CLI's */
export function assertNoDowngrade(site: Installation, records: readonly HostRecord[]): void {
  const newer = listInstalledVersions(site, records).find((version) => isNewerThanCli(site, version));
  if (newer === undefined) return;
  throw createRefusal(
    `the hosts have version ${newer}, whose data ${site.version} cannot read. Use version ${newer} of the CLI. To go back, restore the backup from before the upgrade with "colonnade backup restore DIR --replace" (${UPGRADE_PAGE}#roll-back)`,
  );
}

/** Asks the bus only where the hosts can't tell: about containers, and about a host that is unreachable. */
export async function findRunningServices(
  site: Installation,
  records: readonly HostRecord[],
): Promise<UpgradeEvidence['running']> {
  const isNeeded = site.config.image !== undefined || site.missing.size > 0;
  if (!isNeeded || !records.some(({ hasServices }) => hasServices) || !site.secrets.has('operator.nk'))
    return [];
  const processes = await listRunningProcesses(site).catch(() => []);
  return processes.filter(({ name }) => SERVICES.some((service) => service === name));
}

/**
 * Returns undefined unless the services have an earlier release than this CLI's, or an upgrade is unfinished. A host that
 * has missed a finished upgrade is simply updated.
 * @throws ColonnadeError `misconfigured`
 */
export function planUpgrade(site: Installation, evidence: UpgradeEvidence): Upgrade | undefined {
  const mark = evidence.records.find(({ upgrade }) => upgrade?.to === site.version)?.upgrade;
  const upgrade = mark ?? findNewUpgrade(site, evidence);
  if (upgrade === undefined) return undefined;
  assertEveryServiceReachable(site, evidence);
  // The backup would name a key that cannot decrypt it.
  if (mark === undefined && (evidence.replaced.includes('root-key') || isRotationRequested(site)))
    throw createRefusal(
      'an upgrade cannot change the root key too. Put the current key back, upgrade, and change the key afterward',
    );
  const stopsServices = upgrade.from === undefined || !canRunBeside(upgrade.from);
  return { ...upgrade, isResumed: mark !== undefined, stopsServices };
}

function findNewUpgrade(site: Installation, { records, running }: UpgradeEvidence): UpgradeMark | undefined {
  if (!records.some(({ hasServices }) => hasServices)) return undefined;
  const versions =
    site.config.image !== undefined && running.length > 0
      ? running.map(({ version }) => version)
      : listInstalledVersions(site, records);
  if (versions.some((version) => compareWithCli(site, version) >= 0)) return undefined;
  const time = new Date().toISOString().replaceAll(/:|\.\d+/gu, '');
  const backup = { dir: path.join(site.dir, `before-${site.version}-${time}`), machine: hostname() };
  return { from: versions.toSorted(compareVersions)[0], to: site.version, backup };
}

/** pillar-api would wait forever for a process that `apply` cannot restart. */
function assertEveryServiceReachable(site: Installation, { installed, running }: UpgradeEvidence): void {
  if (site.missing.size === 0 || running.length <= installed.filter(({ part }) => isService(part)).length)
    return;
  throw createRefusal(
    `services still run on ${[...site.missing.keys()].join(' or ')}, which SSH cannot reach, and an upgrade must restart them all. Make that host reachable or shut it down`,
  );
}

/** Warns about the data of an uninstalled release, which has no servers to take a backup from. @returns the effect to confirm */
export function warnAboutUninstalledData(site: Installation, records: readonly HostRecord[]): string[] {
  const hasIdleData =
    records.some(({ hasData }) => hasData) && !records.some(({ hasServices }) => hasServices);
  const version = getNewestHistory(records).at(-1)?.version;
  if (!hasIdleData || version === undefined || compareWithCli(site, version) >= 0) return [];
  site.print(
    `warning: the hosts have data of version ${version} but no services, so this upgrade takes no backup. To get one, apply with version ${version} of the CLI first`,
  );
  return ['upgrade the data without a backup'];
}
