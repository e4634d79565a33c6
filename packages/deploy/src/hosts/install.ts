import path from 'node:path';
import { stripPermissions } from '@colonnade/bus';
import { buildInstanceFiles } from '../config/files.ts';
import { TPM_DIR } from '../config/root-key.ts';
import { getInstanceName, getStateDir, type Installation, type Instance } from '../installation.ts';
import { buildRemoveJobScript, HOST_JOB_NAMES } from '../jobs/job.ts';
import { CONFIG_ROOT, getConfigDir, isNats, PARTS, type Part } from '../parts.ts';
import { createComposeRuntime } from '../runtimes/compose.ts';
import { type HostRuntime, TRIAL_RUN_DIR } from '../runtimes/runtime.ts';
import { createSystemdRuntime, TPM_CHECK_UNIT_FILE } from '../runtimes/systemd.ts';
import { computeDigest, condenseLog, type FileMap, getErrorMessage, sha256 } from '../text.ts';
import type { InstalledInstance } from './installed.ts';
import type { ReleaseLocation } from './release.ts';
import { runOnHost } from './shell.ts';

/** For each process, the digest of the files that it was last started with. */
export const STARTED_DIGESTS_DIR = `${CONFIG_ROOT}/started`;

const CERTIFICATE_FILES = ['tls.crt', 'tls.key', 'tls.pem', 'route.crt', 'route.key'];
/** The files that a running server can take over. A restart would trigger leader elections or weaken a quorum. */
const RELOADABLE_FILES: Partial<Record<Part, readonly string[]>> = {
  nats: [...CERTIFICATE_FILES, 'nats.conf'],
  exchange: CERTIFICATE_FILES,
  mongodb: CERTIFICATE_FILES,
  redis: CERTIFICATE_FILES,
  sentinel: ['users.acl'],
};

/** These are shell patterns, so that they also match the extra processes. */
const STOP_ORDER = PARTS.toReversed()
  .map((part) => `${STARTED_DIGESTS_DIR}/${part}*`)
  .join(' ');

export const getHostRuntime = (site: Installation, host: string): HostRuntime =>
  site.config.image ? createComposeRuntime(site, host) : createSystemdRuntime(site, host);

/**
 * Returns a process's files and their digest. A process that was started with a different digest must restart.
 * @param current the installed process. `canReload` is set if only its certificate or its users' permissions differ
 */
export function computeDesiredInstanceState(
  site: Installation,
  instance: Instance,
  release: Pick<ReleaseLocation, 'folder'>,
  current?: Pick<InstalledInstance, 'files' | 'started'>,
) {
  const { part, host } = instance;
  const runtime = getHostRuntime(site, host);
  const files = buildInstanceFiles(site, instance);
  const units = runtime.files(instance, release.folder);
  // Redis users are updated without a restart.
  const ignored = part === 'redis' && { 'users.acl': '' };
  const digestWith = (overrides: FileMap) =>
    computeDigest([{ ...files, ...overrides, ...ignored }, runtime.definition?.(instance) ?? units]);
  const currentReloadableFiles = Object.entries(current?.files ?? {}).filter(([name]) =>
    RELOADABLE_FILES[part]?.includes(name),
  );
  const canReload =
    part in RELOADABLE_FILES &&
    current?.started === digestWith(Object.fromEntries(currentReloadableFiles)) &&
    (!isNats(part) ||
      (runtime.signal !== undefined &&
        stripPermissions(current.files['nats.conf'] ?? '') === stripPermissions(files['nats.conf'] ?? '')));
  return { files, units, digest: digestWith({}), canReload };
}

export type DesiredInstanceState = ReturnType<typeof computeDesiredInstanceState>;

/**
 * Writes a process's files and starts it. A running process restarts only if its files changed.
 * @param beforeRestart a script that runs only in that case
 * @returns whether they changed
 */
export function installInstance(
  site: Installation,
  instance: Instance,
  desired: DesiredInstanceState,
  beforeRestart = '',
): Promise<boolean> {
  const restartScript = getHostRuntime(site, instance.host).restart(getInstanceName(instance));
  return writeDesiredInstanceState(site, instance, desired, [
    beforeRestart,
    restartScript,
    buildRecordDigestScript(instance, desired),
  ]);
}

/**
 * Writes a process's files. If they changed, this runs `onChange`, and the process counts as outdated until
 * `buildRecordDigestScript`. Otherwise it only starts the process.
 * @returns whether they changed
 */
export async function writeDesiredInstanceState(
  site: Installation,
  instance: Instance,
  { files, units, digest: desiredDigest }: DesiredInstanceState,
  onChange: readonly string[],
): Promise<boolean> {
  const { part, host } = instance;
  const runtime = getHostRuntime(site, host);
  const name = getInstanceName(instance);
  const script = `${buildWriteUnitsScript(units)}
${runtime.load(part)}
mkdir -p ${STARTED_DIGESTS_DIR}
${buildWriteConfigScript(runtime, part, files)}
for old in ${getConfigDir(part)}/*; do case "\${old##*/}" in ${Object.keys(files).join('|')}) ;; *) rm -f "$old" ;; esac; done
${buildStateDirScript(site, runtime, part)}
[ -e ${STARTED_DIGESTS_DIR}/${part} ] || chown -hR ${runtime.owner(part)} ${getStateDir(site, part)}/
if [ "$(cat ${STARTED_DIGESTS_DIR}/${name} 2>/dev/null)" = ${desiredDigest} ]; then ${runtime.start(name)}; exit; fi
: >${STARTED_DIGESTS_DIR}/${name}
${onChange.join('\n')}
echo changed`;
  return (await runPrivately(site, host, script)).endsWith('changed');
}

/** Returns a script that records which files a process is running with. */
export const buildRecordDigestScript = (
  instance: Instance,
  { digest: desiredDigest }: DesiredInstanceState,
): string => `echo ${desiredDigest} >${STARTED_DIGESTS_DIR}/${getInstanceName(instance)}`;

export async function restartInstance(site: Installation, instance: Instance): Promise<void> {
  await runOnHost(
    site,
    instance.host,
    getHostRuntime(site, instance.host).restart(getInstanceName(instance)),
  );
}

export async function isRunning(site: Installation, instance: Instance): Promise<boolean> {
  const test = getHostRuntime(site, instance.host).isRunning(getInstanceName(instance));
  return (await runOnHost(site, instance.host, `if ${test}; then echo yes; fi`)) === 'yes';
}

/**
 * Runs the `start` script from a trial set of files once, in the same environment as the real process, which is left
 * alone.
 * @returns the script's standard output
 * @throws ColonnadeError `unavailable` with the tail of its standard error
 */
export function runTrialStartScript(
  site: Installation,
  { part, host }: Instance,
  release: ReleaseLocation,
  files: FileMap,
): Promise<string> {
  const runtime = getHostRuntime(site, host);
  const trial = runtime.trial(part, release.folder);
  // Remove the state folder afterward, or a restore would think that the host has data.
  const script = `clean() {
  rm -rf ${TRIAL_RUN_DIR} ${Object.keys(trial.files).join(' ')}
  [ -e ${STARTED_DIGESTS_DIR}/${part} ] || rmdir --ignore-fail-on-non-empty ${getStateDir(site, part)}
}
rm -rf ${TRIAL_RUN_DIR}; mkdir -p ${getConfigDir(part)}
${buildWriteUnitsScript(trial.files)}
${trial.load}
${buildStateDirScript(site, runtime, part)}
trap clean EXIT
${buildWriteConfigScript(runtime, part, files, `${TRIAL_RUN_DIR}/config`)}
${trial.run}`;
  return runPrivately(site, host, script);
}

/** Stops a process permanently and deletes its secrets. Its data stays, except for crypto-kms's copy of the keys. */
export async function uninstallInstance(site: Installation, instance: Instance): Promise<void> {
  const { part, host } = instance;
  const name = getInstanceName(instance);
  const pathsToDelete = [
    ...(part === 'crypto-kms' ? [getStateDir(site, part), TPM_DIR, TPM_CHECK_UNIT_FILE] : []),
    `${STARTED_DIGESTS_DIR}/${name}`,
  ];
  // The part's files stay for as long as another of its processes uses them.
  const script = `${getHostRuntime(site, host).remove(name)}
ls ${STARTED_DIGESTS_DIR} | grep -vx ${name} | grep -q '^${part}' || rm -rf ${getConfigDir(part)}
rm -rf ${pathsToDelete.join(' ')}`;
  await runOnHost(site, host, script);
}

/** A script that permanently stops everything that is installed on a host, the servers last. */
export const buildStopAllScript = (site: Installation, host: string): string =>
  `${HOST_JOB_NAMES.map(buildRemoveJobScript).join('\n')}
for file in ${STOP_ORDER}; do
  name=\${file##*/}; [ ! -e $file ] || ${getHostRuntime(site, host).remove('$name')}
done`;

/** Returns the end of a process's log as one line, or the reason that it cannot be read. */
export async function readInstanceLogTail(site: Installation, instance: Instance): Promise<string> {
  const { host } = instance;
  return condenseLog(
    await runOnHost(site, host, getHostRuntime(site, host).log(getInstanceName(instance))).catch(
      getErrorMessage,
    ),
  );
}

/** Replaces some of a process's files without restarting it. */
export async function replaceFiles(
  site: Installation,
  { part, host }: Instance,
  files: FileMap,
): Promise<void> {
  await runPrivately(site, host, buildWriteConfigScript(getHostRuntime(site, host), part, files));
}

/** The braces make the shell read the whole script before it runs any of it. */
export const runPrivately = (site: Installation, host: string, script: string): Promise<string> =>
  runOnHost(site, host, 'sh -e', `{\n${script}\n} </dev/null\n`);

/**
 * Only resets the owner and mode of an unchanged file, because systemd asks for a reload as soon as a unit file is
 * rewritten.
 */
export const buildWriteUnitsScript = (units: FileMap): string =>
  Object.entries(units)
    .map(([file, text]) => {
      const isSame = `[ "$(cat ${file} 2>/dev/null | sha256sum)" = '${sha256(text)}  -' ]`;
      const reset = `chown 0:0 ${file}; chmod 644 ${file}`;
      return `if [ ! -L ${file} ] && ${isSame}; then ${reset}; else ${buildWriteFileScript(file, text)}; fi`;
    })
    .join('\n');

function buildStateDirScript(site: Installation, runtime: HostRuntime, part: Part): string {
  const dir = getStateDir(site, part);
  return `mkdir -p ${dir}; chmod 700 ${dir}; chown ${runtime.owner(part)} ${dir}`;
}

/**
 * Returns a script that writes a part's files. Root keeps ownership of the folder, so that no part can plant a symlink
 * where root writes.
 */
function buildWriteConfigScript(
  runtime: HostRuntime,
  part: Part,
  files: FileMap,
  dir = getConfigDir(part),
): string {
  const writes = Object.entries(files).map(([name, text]) =>
    buildWriteFileScript(`${dir}/${name}`, text, runtime.owner(part)),
  );
  return [`mkdir -p ${dir}`, 'umask 077', ...writes].join('\n');
}

export function buildWriteFileScript(file: string, text: string, owner = '0:0'): string {
  const tempFile = `${file}.$$`;
  return `mkdir -p ${path.posix.dirname(file)}; echo ${Buffer.from(text).toString('base64')} | base64 -d >${tempFile}; chown ${owner} ${tempFile}; mv ${tempFile} ${file}`;
}
