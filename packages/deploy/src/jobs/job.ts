// Defines a host's scheduled jobs and the locations of their files.
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { DeployConfig } from '../deploy-config.ts';
import { CONFIG_ROOT, STATE_ROOT } from '../parts.ts';
import type { FileMap } from '../text.ts';

/** Each job is named after the key of colonnade.yaml that turns it on. */
export const JOB_NAMES = ['backup', 'notify'] as const;
export type JobName = (typeof JOB_NAMES)[number];
/** Hosts also get the repair job, which needs no key. */
export const HOST_JOB_NAMES = [...JOB_NAMES, 'repair'] as const;
export type HostJobName = (typeof HOST_JOB_NAMES)[number];

/** A command of the CLI that a systemd timer runs in a job folder: a small copy of the operator's folder. */
export type HostJob = {
  name: HostJobName;
  host: string;
  /** The command, such as `backup run`. */
  args: readonly string[];
  /** The settings of the timer's `[Timer]` section. */
  timer: string;
  /** The job's own settings for its `[Service]` section. */
  service: string;
  /** Otherwise the job gets an account of its own. */
  isRoot: boolean;
  /** Its keys of colonnade.yaml, besides those that say where the parts run. */
  config: Partial<DeployConfig>;
  /** The files of its `secrets` folder. */
  secrets: FileMap;
  /** Other files for its folder. */
  files?: FileMap;
  /** Shell commands that run before the CLI, in the same process. */
  prelude?: string;
};

export const JOBS_ROOT = `${CONFIG_ROOT}/jobs`;
export const getJobDir = (name: HostJobName): string => `${JOBS_ROOT}/${name}`;
export const getJobStateDir = (name: HostJobName): string => `${STATE_ROOT}/${name}`;

/** Marks a job folder, and names its host. */
export const JOB_HOST_FILE = '.job-host';

/** Returns the host that this process runs on, if `dir` is a job folder. */
export function findJobHost(dir: string): string | undefined {
  const file = path.join(dir, JOB_HOST_FILE);
  return existsSync(file) ? readFileSync(file, 'utf8').trim() : undefined;
}

/** The script in a job folder that prints a root key. */
export const getRootKeyScriptName = (keyName: string): string => `print-${keyName}`;

type UnitKind = 'service' | 'timer';
export const getJobUnitName = (name: HostJobName, kind: UnitKind): string => `colonnade-${name}.${kind}`;
export const getJobUnitPath = (name: HostJobName, kind: UnitKind): string =>
  `/etc/systemd/system/${getJobUnitName(name, kind)}`;
export const getJobAccountFile = (name: HostJobName): string => `/etc/sysusers.d/colonnade-${name}.conf`;

/** Returns a script that stops a job, if it is installed, and deletes its units and secrets. Backups stay. */
export function buildRemoveJobScript(name: HostJobName): string {
  const service = getJobUnitName(name, 'service');
  const timer = getJobUnitName(name, 'timer');
  const state = name === 'backup' ? '' : `${getJobStateDir(name)} /run/colonnade-${name}`;
  return `(cd /etc/systemd/system 2>/dev/null || exit 0
[ ! -e ${timer} ] || systemctl disable --quiet --now ${timer} || [ ! -e ${timer} ]
[ ! -e ${service} ] || { systemctl stop ${service} || [ ! -e ${service} ]; systemctl reset-failed ${service} 2>/dev/null || true; }
rm -f ${timer} ${service} /var/lib/systemd/timers/stamp-${timer})
rm -rf ${getJobDir(name)} ${getJobAccountFile(name)} ${state}`;
}
