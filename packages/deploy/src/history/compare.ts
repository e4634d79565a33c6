// Compares the operator's folder with what the hosts remember.
import { formatShortList } from '@colonnade/contracts';
import { compareVersions } from '@colonnade/contracts/versions';
import { extractDottedNumber } from '../hosts/survey.ts';
import type { Installation } from '../installation.ts';
import { STATE_ROOT } from '../parts.ts';
import { readKnownRevisionIds, wasDeployed } from './folder-record.ts';
import { getNewestHistory, type HostRecord } from './host-records.ts';
import { listUndoneChanges, SALT_FILE } from './revisions.ts';

/** `effect` completes "this would", and is set if an operator at a terminal should confirm it. */
export type HistoryFinding = { warning: string; effect?: string };

/** Negative for an earlier release than this CLI's. A prerelease counts as its release. */
export const compareWithCli = (site: Installation, version: string): number =>
  compareVersions(extractDottedNumber(version) ?? '', extractDottedNumber(site.version) ?? '');

export const isNewerThanCli = (site: Installation, version: string): boolean =>
  compareWithCli(site, version) > 0;

/** @param changedSecrets the files in `secrets` that are missing, or differ on the hosts */
export function compareWithHosts(
  site: Installation,
  records: readonly HostRecord[],
  changedSecrets: readonly string[],
): HistoryFinding[] {
  return [
    ...checkLostData(site, records),
    // With another salt, no digest matches. Replacing that file needs a confirmation anyway.
    ...(changedSecrets.includes(SALT_FILE) ? [] : checkStaleFolder(site, records)),
  ];
}

function checkLostData(site: Installation, records: readonly HostRecord[]): HistoryFinding[] {
  if (records.some(({ hasData }) => hasData) || !wasDeployed(site)) return [];
  const hosts = records.map(({ host }) => host).join(', ');
  return [
    {
      warning: `this folder has been deployed before, but there is no data in ${STATE_ROOT} on ${hosts}. Applying creates an empty estate, which can give minions empty pillars. To get your data back, mount its volume, or run "colonnade backup restore DIR --replace"`,
      effect: 'replace the lost data with an empty estate',
    },
  ];
}

function checkStaleFolder(site: Installation, records: readonly HostRecord[]): HistoryFinding[] {
  const revisions = getNewestHistory(records);
  const latest = revisions.at(-1);
  if (latest === undefined) return [];
  const undone = listUndoneChanges(site, revisions, readKnownRevisionIds(site));
  if (undone.length === 0) return [];
  return [
    {
      warning: `this folder looks out of date. Applying it undoes changes to ${formatShortList(undone, 10)}. To keep them, update it from ${latest.applied_from}, which was applied at ${latest.applied_at}`,
      effect: 'undo changes that were applied from another folder',
    },
  ];
}
