// The folders in which the CronJobs run. Their files are keys of the Secret `operator`, so applying the Secrets without
// `backup` or `notify` also takes that job's configuration and credentials away.
import { shellQuote } from '@colonnade/contracts/shell-quote';
import { readOperatorFiles } from '../../config/operator-files.ts';
import type { Installation } from '../../installation.ts';
import { JOB_NAMES, type JobName } from '../../jobs/job.ts';
import { buildNotifySecrets } from '../../notify/observe.ts';
import { buildNotifyConfig } from '../../notify/schema.ts';
import { listRehearsalSecretFiles } from '../../rehearsal.ts';
import { listRootKeysInUse } from '../../root-key/keys.ts';
import { computeDigest, toYaml } from '../../text.ts';

/** Where the backup job mounts its volume. */
export const BACKUPS_DIR = '/backups';

/** File contents, keyed by name. Only a wrapped root key is binary. */
export type JobFolder = Readonly<Record<string, string | Buffer>>;

export const listJobs = ({ config }: Installation): JobName[] =>
  JOB_NAMES.filter((name) => name === 'backup' || config[name] !== undefined);

export const getJobFileKey = (job: JobName, file: string): string => `${job}.${file.replaceAll('/', '.')}`;

/** The keys that the jobs add to the Secret `operator`. */
export const buildJobSecretData = (site: Installation): JobFolder =>
  Object.fromEntries(
    listJobs(site).flatMap((job) =>
      Object.entries(buildJobFolder(site, job)).map(([file, data]) => [getJobFileKey(job, file), data]),
    ),
  );

/** The files that only this job has, keyed by their paths in its folder. */
export function buildJobFolder(site: Installation, job: JobName): JobFolder {
  const { kubernetes, image, url, size, mongodb } = site.config;
  const config =
    job === 'backup'
      ? buildBackupConfig(site)
      : { kubernetes, image, url, size, mongodb, ...buildNotifyConfig(site.config) };
  const secrets = [
    ...Object.entries(job === 'backup' ? readProtectedKeys(site) : buildNotifySecrets(site)),
    ...listRehearsalSecretFiles(site).map((name) => [name, site.secrets.get(name)]),
  ];
  return Object.fromEntries([
    ['colonnade.yaml', toYaml(config)],
    ...secrets.map(([name, data]) => [`secrets/${name}`, data]),
    ...Object.entries(readOperatorFiles(site, job)).map(([name, text]) => [`files/${job}/${name}`, text]),
  ]);
}

function buildBackupConfig(site: Installation): object {
  const { notify: _, ...config } = site.config;
  const { root_key } = config;
  return {
    ...config,
    root_key: root_key && { ...root_key, unwrap: renderUnwrapExports(site) + root_key.unwrap },
  };
}

/**
 * Gives `unwrap` the settings of crypto-kms. A recipe remembers a refused PIN in KMS_STATE_DIR, so that it cannot lock
 * the HSM. Nobody can easily delete that mark from the job's volume, so corrected files get a new folder.
 */
function renderUnwrapExports(site: Installation): string {
  const settings = { ...site.config.settings.all, ...site.config.settings['crypto-kms'] };
  // The seed keeps the PIN from being guessed from the digest.
  const inputs = [site.secrets.nkey('operator').seed, settings, readOperatorFiles(site, 'crypto-kms')];
  return Object.entries({ ...settings, KMS_STATE_DIR: `${BACKUPS_DIR}/.unwrap-${computeDigest(inputs)}` })
    .map(([name, value]) => `export ${name}=${shellQuote(value)}\n`)
    .join('');
}

function readProtectedKeys(site: Installation): JobFolder {
  if (site.config.root_key === undefined) return {};
  const { get } = site.secrets;
  return Object.fromEntries(
    listRootKeysInUse(site).flatMap((key) => [
      [`${key}.id`, get(`${key}.id`)],
      [`${key}.age`, get(`${key}.age`)],
      [`${key}.wrapped`, Buffer.from(get(`${key}.wrapped`), 'base64')],
    ]),
  );
}
