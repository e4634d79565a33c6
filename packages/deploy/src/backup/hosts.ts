// Decides which hosts take backups. No host has access to another's files, so each saves only its own folders.
import type { BackupUpdate } from '@colonnade/bus';
import { hasHostJobs, type Installation, listHostsRunningPart } from '../installation.ts';
import { parseSchedule } from './schedule.ts';
import { getBackupConfig } from './schema.ts';

/** A backup needs an audit log, and a cluster has two. */
export const listBackupHosts = (site: Installation): readonly string[] =>
  hasHostJobs(site) ? listHostsRunningPart(site, 'audit-sink') : [];

/** Whether a host has the copy of the audit log. */
export const isSecondBackupHost = (site: Installation, host: string | undefined): boolean =>
  host !== undefined && listBackupHosts(site).indexOf(host) > 0;

/** A backup never brings the root key to a host that `instances` keeps it from. */
export const hasRootKeyOnHost = (site: Installation, host: string): boolean =>
  listHostsRunningPart(site, 'crypto-kms').includes(host);

/** Tells `health` which jobs to expect, and how often. */
export function describeBackupSchedule(site: Installation): BackupUpdate {
  const { backup, kubernetes, image } = site.config;
  const hosts = listBackupHosts(site);
  const hostJob = hosts.length === 1 ? { host: hosts[0] } : null;
  const { intervalHours } = parseSchedule(getBackupConfig(site.config).at);
  const intervalMs = intervalHours * 3_600_000;
  // Only a command that has inspected hosts with containers knows whether they have timers.
  if (image && !kubernetes && site.facts.size === 0) return backup ? { backupIntervalMs: intervalMs } : {};
  return {
    backupIntervalMs: backup || kubernetes || hosts.length > 0 ? intervalMs : null,
    backupJob: kubernetes ? { namespace: kubernetes } : hostJob,
    backupHosts: hosts.length > 1 ? hosts : [],
  };
}

/** Says what the backups lack because of `instances`. */
export function adviseOnBackupPlacement(site: Installation): string[] {
  const hosts = listBackupHosts(site);
  const effects = [
    ['hook-runner', "they lack hook-runner's folder"],
    ['crypto-kms', 'their test cannot decrypt the secrets, and none counts as proven'],
  ] as const;
  return effects
    .filter(
      ([part]) => hosts.length > 0 && !listHostsRunningPart(site, part).some((host) => hosts.includes(host)),
    )
    .map(
      ([part, effect]) =>
        `${hosts.join(' and ')} take the backups, but neither runs ${part}, so ${effect}. Put it on one of them with "instances".`,
    );
}
