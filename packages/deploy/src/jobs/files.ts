// Builds a job's folder, its service and its timer.
import { shellQuote } from '@colonnade/contracts/shell-quote';
import { getBundlePath } from '@colonnade/service-kit/programs';
import { readOperatorFiles } from '../config/operator-files.ts';
import type { Installation } from '../installation.ts';
import { listRehearsalSecretFiles } from '../rehearsal.ts';
import { IMAGE_RELEASE_DIR, renderHostPathExports } from '../shipped/path-export.ts';
import { type FileMap, prefixPaths, toYaml } from '../text.ts';
import {
  getJobAccountFile,
  getJobDir,
  getJobStateDir,
  getJobUnitPath,
  type HostJob,
  JOB_HOST_FILE,
} from './job.ts';

/** Both are keyed by absolute path. Only the job's account may read `files`. */
export type JobFiles = { files: FileMap; units: FileMap };

export const getJobUser = ({ name, isRoot }: HostJob): string => (isRoot ? 'root' : `colonnade-${name}`);

/** @throws ColonnadeError `misconfigured` */
export function buildJobFiles(site: Installation, job: HostJob, releaseDir: string): JobFiles {
  const { hosts, url, ports, instances, exchange, mongodb, image } = site.config;
  const rehearsalFiles = listRehearsalSecretFiles(site).map((name) => [name, site.secrets.get(name)]);
  const files = {
    ...prefixPaths('secrets', { ...job.secrets, ...Object.fromEntries(rehearsalFiles) }),
    ...(job.name !== 'repair' && prefixPaths(`files/${job.name}`, readOperatorFiles(site, job.name))),
    ...job.files,
    [JOB_HOST_FILE]: `${job.host}\n`,
    'colonnade.yaml': toYaml({ hosts, url, ports, instances, exchange, mongodb, image, ...job.config }),
    start: renderStartScript(site, job, releaseDir),
  };
  const units = {
    [getJobUnitPath(job.name, 'service')]: renderService(job),
    [getJobUnitPath(job.name, 'timer')]: renderTimer(job),
    ...(!job.isRoot && {
      [getJobAccountFile(job.name)]: `u ${getJobUser(job)} - Colonnade ${getJobStateDir(job.name)}\n`,
    }),
  };
  return { files: prefixPaths(getJobDir(job.name), files), units };
}

function renderStartScript(site: Installation, job: HostJob, releaseDir: string): string {
  const pathExports = renderHostPathExports(site, job.host, ['node', 'nats-server']);
  const folder = site.config.image === undefined ? releaseDir : IMAGE_RELEASE_DIR;
  return `${job.prelude ?? ''}${pathExports}exec node ${folder}/${getBundlePath('colonnade')} ${job.args.map(shellQuote).join(' ')}
`;
}

const renderService = (job: HostJob): string => `[Unit]
Description=Colonnade: ${job.name}
Wants=network-online.target
After=network-online.target
StartLimitIntervalSec=0

[Service]
Type=oneshot
User=${getJobUser(job)}
WorkingDirectory=${getJobDir(job.name)}
ExecStart=/bin/sh -e ${getJobDir(job.name)}/start
SyslogIdentifier=colonnade-${job.name}
UMask=0077
LimitCORE=0
MemorySwapMax=0
${job.service}`;

const renderTimer = (job: HostJob): string => `[Unit]
Description=Colonnade: schedule of ${job.name}

[Timer]
${job.timer}
[Install]
WantedBy=timers.target
`;
