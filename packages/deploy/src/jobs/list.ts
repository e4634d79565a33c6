// Decides which jobs run on which hosts.
import { adviseOnBackupPlacement, listBackupHosts } from '../backup/hosts.ts';
import { getBackupConfig } from '../backup/schema.ts';
import type { Installation } from '../installation.ts';
import { buildBackupJob } from './backup.ts';
import { type HostJob, JOB_NAMES, type JobName } from './job.ts';
import { buildNotifyJob } from './notify.ts';

const JOB_BUILDERS = { backup: buildBackupJob, notify: buildNotifyJob };

/** A host that runs containers need not have systemd or Node.js, so it gets no job. */
export function listJobHosts(site: Installation, name: JobName): readonly string[] {
  const { config, hosts } = site;
  if (name === 'backup') return listBackupHosts(site);
  return config.image === undefined && config[name] !== undefined ? hosts : [];
}

/** Creates the secrets that the jobs need, if they are missing. */
export const listHostJobs = (site: Installation, releaseDir: string): HostJob[] =>
  JOB_NAMES.flatMap((name) =>
    listJobHosts(site, name).map((host) => JOB_BUILDERS[name](site, host, releaseDir)),
  );

/** Tells the operator about the work that no host does. */
export function adviseOnUnscheduledJobs(site: Installation): string[] {
  const { config, hosts } = site;
  if (config.image === undefined || hosts.length === 0) return adviseOnBackupPlacement(site);
  return [
    `Hosts that run containers do not back themselves up. Schedule "colonnade backup run" in this folder (${getBackupConfig(config).at}), on a machine that is always on. See docs/operate/backup.md#where-it-runs.`,
    ...(config.notify
      ? [
          'Hosts that run containers get no notify timer. Run "colonnade deploy notify" in this folder every minute, on a machine that is always on. See docs/operate/hosts.md#timers.',
        ]
      : []),
  ];
}
