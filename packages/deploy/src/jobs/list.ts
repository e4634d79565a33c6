// Decides which jobs run on which hosts.
import { adviseOnBackupPlacement, listBackupHosts } from '../backup/hosts.ts';
import { getBackupConfig } from '../backup/schema.ts';
import { hasHostJobs, type Installation } from '../installation.ts';
import { buildBackupJob } from './backup.ts';
import { type HostJob, JOB_NAMES, type JobName } from './job.ts';
import { buildNotifyJob } from './notify.ts';

const JOB_BUILDERS = { backup: buildBackupJob, notify: buildNotifyJob };

export function listJobHosts(site: Installation, name: JobName): readonly string[] {
  const { config, hosts } = site;
  if (name === 'backup') return listBackupHosts(site);
  return hasHostJobs(site) && config[name] !== undefined ? hosts : [];
}

/** Creates the secrets that the jobs need, if they are missing. */
export const listHostJobs = (site: Installation, releaseDir: string): HostJob[] =>
  JOB_NAMES.flatMap((name) =>
    listJobHosts(site, name).map((host) => JOB_BUILDERS[name](site, host, releaseDir)),
  );

/** Tells the operator about the work that no host does. */
export function adviseOnUnscheduledJobs(site: Installation): string[] {
  const { config, hosts } = site;
  if (hasHostJobs(site) || hosts.length === 0) return adviseOnBackupPlacement(site);
  return [
    `Hosts that run containers back themselves up only if "deploy apply" finds systemd 247 or later and tar on all of them. Otherwise, schedule "colonnade backup run" in this folder (${getBackupConfig(config).at}), on a machine that is always on. See docs/operate/backup.md#where-it-runs.`,
    ...(config.notify
      ? [
          'They then get no notify timer either, so run "colonnade deploy notify" in this folder every minute, on a machine that is always on. See docs/operate/hosts.md#timers.',
        ]
      : []),
  ];
}
