// The steps under "What you must do" in the changelog that apply to an installation on hosts.
import { globSync } from 'node:fs';
import path from 'node:path';
import { formatShortList } from '@colonnade/contracts';
import { MANIFEST_FILE } from './backup/manifest.ts';
import { listMasterIds } from './config/redis.ts';
import { getNewestHistory, listInstalledVersions } from './history/host-records.ts';
import { type Installation, listHostsRunningPart } from './installation.ts';
import { PARTS, SERVER_PROGRAMS } from './parts.ts';
import type { DeploymentPlan } from './plan.ts';
import { listDefaultImageParts } from './server-versions.ts';
import { compareVersions, isVersionAtLeast } from './text.ts';

export type UpgradeStep = { when: 'Before' | 'After'; text: string };

/** The steps below lead from this release to the next. */
const PREVIOUS_RELEASE = '0.6.0';
const MAX_NAMES = 10;

/** Returns nothing unless the hosts run an earlier release than this CLI's. */
export function listUpgradeSteps(
  site: Installation,
  { records }: Pick<DeploymentPlan, 'records'>,
): UpgradeStep[] {
  if (!records.some(({ hasServices }) => hasServices)) return [];
  const [oldest] = listInstalledVersions(site, records).sort(compareVersions);
  const hasHistory = getNewestHistory(records).length > 0;
  if (hasHistory && isVersionAtLeast(oldest ?? site.version, site.version)) return [];
  const before = [
    'Take a backup with "colonnade backup create DIR", unless you just did.',
    adviseOnSkippedReleases(oldest),
    adviseOnImages(site),
    adviseOnAuditSpace(site),
    adviseOnRollback(site),
  ];
  const after = [adviseOnMasters(site), adviseOnMisplacedBackups(site)];
  return [...toSteps('Before', before), ...toSteps('After', after)];
}

const toSteps = (when: UpgradeStep['when'], texts: readonly (string | undefined)[]): UpgradeStep[] =>
  texts.flatMap((text) => (text === undefined ? [] : { when, text }));

function adviseOnSkippedReleases(version: string | undefined): string | undefined {
  const advice = 'read "What you must do" in CHANGELOG.md for each release that you skip.';
  if (version === undefined) return `If the hosts have a release before ${PREVIOUS_RELEASE}, ${advice}`;
  return isVersionAtLeast(version, PREVIOUS_RELEASE) ? undefined : `The hosts have ${version}, so ${advice}`;
}

function adviseOnImages(site: Installation): string | undefined {
  if (site.config.image === undefined) return undefined;
  const parts = PARTS.filter((part) => listHostsRunningPart(site, part).length > 0);
  const images = new Set(listDefaultImageParts(site, parts).map((part) => SERVER_PROGRAMS[part].image));
  if (images.size === 0) return undefined;
  return `If you mirror images, make sure that the mirror has ${[...images].join(', ')}.`;
}

function adviseOnAuditSpace(site: Installation): string | undefined {
  const settings = { ...site.config.settings.all, ...site.config.settings['audit-sink'] };
  if (settings.AUDIT_LOG_MAXBACKUP || settings.AUDIT_LOG_KEPT_MAXSIZE) return undefined;
  return `Allow 2 GiB more for the audit log on ${listHostsRunningPart(site, 'audit-sink').join(' and ')}, which now keeps changes and reveals for longer.`;
}

function adviseOnRollback({ config }: Installation): string | undefined {
  const { backup, notify, console_url, sign_in } = config;
  const keys = Object.entries({ backup, notify, console_url, 'sign_in.teams': sign_in?.teams })
    .filter(([, value]) => value !== undefined)
    .map(([key]) => `"${key}"`);
  if (keys.length === 0) return undefined;
  return `${PREVIOUS_RELEASE} refuses ${keys.join(', ')} in colonnade.yaml. For an easier rollback, add new keys only after the upgrade (docs/operate/upgrade.md#roll-back).`;
}

function adviseOnMasters({ secrets }: Installation): string | undefined {
  const masters = listMasterIds(secrets);
  if (masters.length === 0) return undefined;
  return `Update the Salt module on ${formatShortList(masters, MAX_NAMES)}. Run "colonnade master module DIR", copy that folder to each master, and run "sh DIR/join" there. If you left an admin token on a master for the export, revoke it.`;
}

/** The manual of 0.6.0 put backups in the operator's folder. */
function adviseOnMisplacedBackups({ dir }: Installation): string | undefined {
  const backups = globSync(`{*,*/*}/${MANIFEST_FILE}`, { cwd: dir }).map((file) => path.dirname(file));
  if (backups.length === 0) return undefined;
  return `Move ${formatShortList(backups.sort(), MAX_NAMES)} away from "secrets", so that one lost or stolen disk doesn't hold both the backups and their key.`;
}
