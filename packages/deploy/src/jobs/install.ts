// Installs, updates and removes the jobs on the hosts.
import path from 'node:path';
import { buildWriteFileScript, buildWriteUnitsScript, runPrivately } from '../hosts/install.ts';
import type { ReleaseLocation } from '../hosts/release.ts';
import { runOnHost } from '../hosts/shell.ts';
import { filterReachable, hasHostJobs, type Installation } from '../installation.ts';
import { computeDigest } from '../text.ts';
import { buildJobFiles, getJobUser, type JobFiles } from './files.ts';
import { copyProgramsFromImages } from './image-programs.ts';
import {
  buildRemoveJobScript,
  getJobDir,
  getJobUnitName,
  getJobUnitPath,
  HOST_JOB_NAMES,
  type HostJob,
  type HostJobName,
} from './job.ts';
import { listHostJobs, listJobHosts } from './list.ts';
import { listRepairJobs } from './repair.ts';

/** `digest` is empty if the job lacks a file, or its timer is off. */
export type InstalledJob = { name: HostJobName; host: string; digest: string };

/** Holds the digest of a job's files, and then their paths. It is written last. */
const getRecordFile = (name: HostJobName): string => `${getJobDir(name)}/.installed`;

const READ_SCRIPT = HOST_JOB_NAMES.map((name) => {
  const timer = getJobUnitName(name, 'timer');
  const record = getRecordFile(name);
  return `if [ -e ${getJobDir(name)} ] || [ -e ${getJobUnitPath(name, 'timer')} ]; then
  echo ${name} $({ systemctl is-enabled ${timer} && systemctl is-active ${timer} && ls $(sed 1d ${record}); } >/dev/null 2>&1 && head -n 1 ${record})
fi`;
}).join('\n');

/** @throws ColonnadeError `unavailable` */
export async function readInstalledJobs(site: Installation): Promise<InstalledJob[]> {
  const readHost = async (host: string) =>
    [...(await runOnHost(site, host, READ_SCRIPT)).matchAll(/^(\w+) ?(\w*)$/gmu)].map(
      ([, name, digest = '']) => ({ name: name as HostJobName, host, digest }),
    );
  return (await Promise.all(filterReachable(site, site.hosts).map(readHost))).flat();
}

const listSurplusJobs = (site: Installation, installed: readonly InstalledJob[]): InstalledJob[] =>
  installed.filter(({ name, host }) =>
    name === 'repair' ? !hasHostJobs(site) : !listJobHosts(site, name).includes(host),
  );

function listOutdatedJobs(site: Installation, installed: readonly InstalledJob[], release: ReleaseLocation) {
  const jobs = [...listHostJobs(site, release.folder), ...listRepairJobs(site)];
  return filterReachable(site, jobs).flatMap((job) => {
    const desired = buildJobFiles(site, job, release.folder);
    const current = installed.find(({ name, host }) => name === job.name && host === job.host);
    return current?.digest === computeDigest(desired) ? [] : { job, desired, isNew: current === undefined };
  });
}

/** Lists what `removeSurplusJobs` and `installJobs` would do. */
export const listJobChanges = (
  site: Installation,
  installed: readonly InstalledJob[],
  release: ReleaseLocation,
): { where: string; what: string; change: string }[] => [
  ...listSurplusJobs(site, installed).map(({ name, host }) => ({
    where: host,
    what: `${name} timer`,
    change: name === 'backup' ? 'remove; the backups stay' : 'remove',
  })),
  ...listOutdatedJobs(site, installed, release).map(({ job, isNew }) => ({
    where: job.host,
    what: `${job.name} timer`,
    change: isNew ? 'install' : 'update',
  })),
];

/** @throws ColonnadeError `unavailable` */
export async function removeSurplusJobs(
  site: Installation,
  installed: readonly InstalledJob[],
): Promise<void> {
  for (const { name, host } of listSurplusJobs(site, installed)) {
    await runOnHost(site, host, buildRemoveJobScript(name));
    site.print(`${host}: removed the ${name} timer`);
  }
}

/**
 * Call this once the services are ready, because a timer may fire at once. An unchanged job is left alone, so its
 * command can keep a refreshed token in its files.
 * @throws ColonnadeError `unavailable`
 */
export async function installJobs(
  site: Installation,
  installed: readonly InstalledJob[],
  release: ReleaseLocation,
): Promise<void> {
  await copyProgramsFromImages(site);
  for (const { job, desired, isNew } of listOutdatedJobs(site, installed, release)) {
    await runPrivately(site, job.host, buildInstallScript(job, desired));
    site.print(`${job.host}: ${isNew ? 'installed' : 'updated'} the ${job.name} timer`);
  }
}

function buildInstallScript(job: HostJob, desired: JobFiles): string {
  const { files, units } = desired;
  const paths = Object.keys(files);
  const user = getJobUser(job);
  const timer = getJobUnitName(job.name, 'timer');
  const writes = Object.entries(files).map(
    ([file, text]) =>
      `${buildWriteFileScript(file, text, `${user}:${user}`)}${text.startsWith('#!') ? `; chmod 700 ${file}` : ''}`,
  );
  const record = [computeDigest(desired), ...paths, ...Object.keys(units), ''].join('\n');
  return `rm -f ${getRecordFile(job.name)}
${buildWriteUnitsScript(units)}
${job.isRoot ? '' : `systemd-sysusers ${user}.conf`}
mkdir -p ${[...new Set(paths.map((file) => path.posix.dirname(file)))].join(' ')}
umask 077
${writes.join('\n')}
find ${getJobDir(job.name)} ! -type d ${paths.map((file) => `! -path ${file}`).join(' ')} -delete
systemctl enable --quiet ${timer}; systemctl restart ${timer}
${buildWriteFileScript(getRecordFile(job.name), record)}`;
}
