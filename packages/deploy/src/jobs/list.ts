// Decides which jobs run on which hosts.
import type { Installation } from '../installation.ts';
import { buildBackupJob } from './backup.ts';
import { type HostJob, JOB_NAMES, type JobName } from './job.ts';
import { buildNotifyJob } from './notify.ts';

const JOB_BUILDERS = { backup: buildBackupJob, notify: buildNotifyJob };

/**
 * A host that runs containers need not have systemd or Node.js, so it gets no job. Backing up several hosts takes root
 * on all of them, which no host may have.
 */
export function listJobHosts({ config, hosts }: Installation, name: JobName): readonly string[] {
  const canRun = config.image === undefined && (name !== 'backup' || hosts.length === 1);
  return canRun && config[name] !== undefined ? hosts : [];
}

/** Creates the secrets that the jobs need, if they are missing. */
export const listHostJobs = (site: Installation, releaseDir: string): HostJob[] =>
  JOB_NAMES.flatMap((name) =>
    listJobHosts(site, name).map((host) => JOB_BUILDERS[name](site, host, releaseDir)),
  );

/** Tells the operator about the jobs that colonnade.yaml asks for, but that no host runs. */
export function adviseOnUnscheduledJobs(site: Installation): string[] {
  const { config, hosts } = site;
  const reason = config.image ? 'Hosts that run containers get no' : 'Several hosts get no';
  const advice = {
    backup: `${reason} backup timer. Schedule "colonnade backup run" in this folder (${config.backup?.at}), on a machine that is always on. See docs/operate/backup.md#schedule-backups.`,
    notify: `${reason} notify timer. Run "colonnade deploy notify" in this folder every minute, on a machine that is always on. See docs/operate/hosts.md#timers.`,
  };
  return JOB_NAMES.filter(
    (name) => hosts.length > 0 && config[name] !== undefined && listJobHosts(site, name).length === 0,
  ).map((name) => advice[name]);
}
