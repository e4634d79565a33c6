// Compares the operator's folder with what the hosts remember.
import { ColonnadeError, formatShortList } from '@colonnade/contracts';
import { compareVersions } from '@colonnade/contracts/versions';
import { extractDottedNumber } from '../hosts/survey.ts';
import type { Installation } from '../installation.ts';
import { STATE_ROOT } from '../parts.ts';
import { readKnownRevisionIds, wasDeployed } from './folder-record.ts';
import { getNewestHistory, type HostRecord } from './host-records.ts';
import { findAdminTokenId, listUndoneChanges, SALT_FILE } from './revisions.ts';

/** `effect` completes "this would", and must be confirmed. */
export type HistoryFinding = { warning: string; effect: string };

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
  // With another salt, no digest matches. Replacing that file needs a confirmation anyway.
  return changedSecrets.includes(SALT_FILE) ? [] : checkStaleFolder(site, records);
}

/** @throws ColonnadeError `misconfigured` if the services have run, and no host has their data */
export function assertDataNotLost(site: Installation, records: readonly HostRecord[]): void {
  if (records.some(({ hasData }) => hasData)) return;
  if (!wasDeployed(site) && !records.some(({ hasServices }) => hasServices)) return;
  const hosts = records.map(({ host }) => host).join(', ');
  throw new ColonnadeError(
    'misconfigured',
    `nothing was changed: this installation has been deployed before, but there is no data in ${STATE_ROOT} on ${hosts}. To get your data back, mount its volume, or run "colonnade backup restore DIR --replace". To start over with an empty estate instead, run "colonnade deploy uninstall --delete-data" first`,
  );
}

export function isAdminTokenReplaced(id: string | undefined, records: readonly HostRecord[]): boolean {
  const replacedIds = getNewestHistory(records).at(-1)?.admin_token_ids?.slice(0, -1) ?? [];
  return id !== undefined && replacedIds.includes(id);
}

/** @throws ColonnadeError `misconfigured` if the folder's admin token is one that a renewal has replaced */
export function assertAdminTokenNotReplaced(site: Installation, records: readonly HostRecord[]): void {
  if (!isAdminTokenReplaced(findAdminTokenId(site), records)) return;
  throw new ColonnadeError(
    'misconfigured',
    `nothing was changed: ${site.secrets.path('admin-token')} is out of date, because that token has been replaced. Delete the file and run "colonnade deploy recover" to get the current one, or add --renew admin-token`,
  );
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
