import path from 'node:path';
import { withoutRights } from '@colonnade/bus';
import { filesOf } from '../config/files.ts';
import { TPM_DIR } from '../config/root-key.ts';
import { type Installation, type Instance, nameOf, stateDir } from '../installation.ts';
import { CONFIG_ROOT, configDir, isNats, PARTS, type Part } from '../parts.ts';
import { compose } from '../runtimes/compose.ts';
import { type Runtime, TRIAL_DIR } from '../runtimes/runtime.ts';
import { systemd, TPM_CHECK_FILE } from '../runtimes/systemd.ts';
import { briefLog, digest, type Files, messageOf, sha256 } from '../text.ts';
import type { Installed } from './installed.ts';
import type { Release } from './release.ts';
import { runOn } from './shell.ts';

/** For each process, the digest of the files that it was last started with. */
export const STARTED = `${CONFIG_ROOT}/started`;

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
  .map((part) => `${STARTED}/${part}*`)
  .join(' ');

export const runtimeOf = (site: Installation, host: string): Runtime =>
  site.description.image ? compose(site, host) : systemd(site, host);

/**
 * Returns a process's files and their digest. A process that was started with a different digest must restart.
 * @param current the installed process. `reloads` is set if only its certificate or its users' permissions differ
 */
export function wantedOf(
  site: Installation,
  instance: Instance,
  release: Pick<Release, 'folder'>,
  current?: Pick<Installed, 'files' | 'started'>,
) {
  const { part, host } = instance;
  const runtime = runtimeOf(site, host);
  const [files, units] = [filesOf(site, instance), runtime.files(instance, release.folder)];
  // Redis users are updated without a restart.
  const ignored = part === 'redis' && { 'users.acl': '' };
  const digestWith = (overrides: Files) =>
    digest([{ ...files, ...overrides, ...ignored }, runtime.definition?.(instance) ?? units]);
  const currentReloadableFiles = Object.entries(current?.files ?? {}).filter(([name]) =>
    RELOADABLE_FILES[part]?.includes(name),
  );
  const canReload =
    part in RELOADABLE_FILES &&
    current?.started === digestWith(Object.fromEntries(currentReloadableFiles)) &&
    (!isNats(part) ||
      (runtime.signal !== undefined &&
        withoutRights(current.files['nats.conf'] ?? '') === withoutRights(files['nats.conf'] ?? '')));
  return { files, units, wanted: digestWith({}), reloads: canReload };
}

export type Wanted = ReturnType<typeof wantedOf>;

/**
 * Writes a process's files and starts it. A running process restarts only if its files changed.
 * @param beforeRestart a script that runs only in that case
 * @returns whether they changed
 */
export function install(
  site: Installation,
  instance: Instance,
  desired: Wanted,
  beforeRestart = '',
): Promise<boolean> {
  const restartScript = runtimeOf(site, instance.host).restart(nameOf(instance));
  return writeWanted(site, instance, desired, [beforeRestart, restartScript, recordStart(instance, desired)]);
}

/**
 * Writes a process's files. If they changed, this runs `onChange`, and the process counts as outdated until
 * `recordStart`. Otherwise it only starts the process.
 * @returns whether they changed
 */
export async function writeWanted(
  site: Installation,
  instance: Instance,
  { files, units, wanted: desiredDigest }: Wanted,
  onChange: readonly string[],
): Promise<boolean> {
  const { part, host } = instance;
  const runtime = runtimeOf(site, host);
  const name = nameOf(instance);
  const script = `${writeUnits(units)}
${runtime.load(part)}
mkdir -p ${STARTED}
${buildWriteConfigScript(runtime, part, files)}
for old in ${configDir(part)}/*; do case "\${old##*/}" in ${Object.keys(files).join('|')}) ;; *) rm -f "$old" ;; esac; done
${buildStateDirScript(site, runtime, part)}
[ -e ${STARTED}/${part} ] || chown -hR ${runtime.owner(part)} ${stateDir(site, part)}
if [ "$(cat ${STARTED}/${name} 2>/dev/null)" = ${desiredDigest} ]; then ${runtime.start(name)}; exit; fi
: >${STARTED}/${name}
${onChange.join('\n')}
echo changed`;
  return (await runPrivately(site, host, script)).endsWith('changed');
}

/** Returns a script that records which files a process is running with. */
export const recordStart = (instance: Instance, { wanted: desiredDigest }: Wanted): string =>
  `echo ${desiredDigest} >${STARTED}/${nameOf(instance)}`;

export async function restart(site: Installation, instance: Instance): Promise<void> {
  await runOn(site, instance.host, runtimeOf(site, instance.host).restart(nameOf(instance)));
}

export async function isRunning(site: Installation, instance: Instance): Promise<boolean> {
  const test = runtimeOf(site, instance.host).isRunning(nameOf(instance));
  return (await runOn(site, instance.host, `if ${test}; then echo yes; fi`)) === 'yes';
}

/**
 * Runs the `start` script from a trial set of files once, in the same environment as the real process, which is left
 * alone.
 * @returns the script's standard output
 * @throws ColonnadeError `unavailable` with the tail of its standard error
 */
export function runTrial(
  site: Installation,
  { part, host }: Instance,
  release: Release,
  files: Files,
): Promise<string> {
  const runtime = runtimeOf(site, host);
  const trial = runtime.trial(part, release.folder);
  // Remove the state folder afterward, or a restore would think that the host has data.
  const script = `clean() {
  rm -rf ${TRIAL_DIR} ${Object.keys(trial.files).join(' ')}
  [ -e ${STARTED}/${part} ] || rmdir --ignore-fail-on-non-empty ${stateDir(site, part)}
}
rm -rf ${TRIAL_DIR}; mkdir -p ${configDir(part)}
${writeUnits(trial.files)}
${trial.load}
${buildStateDirScript(site, runtime, part)}
trap clean EXIT
${buildWriteConfigScript(runtime, part, files, `${TRIAL_DIR}/config`)}
${trial.run}`;
  return runPrivately(site, host, script);
}

/** Stops a process permanently and deletes its secrets. Its data stays, except for crypto-kms's copy of the keys. */
export async function uninstall(site: Installation, instance: Instance): Promise<void> {
  const { part, host } = instance;
  const name = nameOf(instance);
  const pathsToDelete = [
    ...(part === 'crypto-kms' ? [stateDir(site, part), TPM_DIR, TPM_CHECK_FILE] : []),
    `${STARTED}/${name}`,
  ];
  // The part's files stay for as long as another of its processes uses them.
  const script = `${runtimeOf(site, host).remove(name)}
ls ${STARTED} | grep -vx ${name} | grep -q '^${part}' || rm -rf ${configDir(part)}
rm -rf ${pathsToDelete.join(' ')}`;
  await runOn(site, host, script);
}

/** A script that permanently stops everything that is installed on a host, the servers last. */
export const stopEverything = (site: Installation, host: string): string =>
  `for file in ${STOP_ORDER}; do
  name=\${file##*/}; [ ! -e $file ] || ${runtimeOf(site, host).remove('$name')}
done`;

/** Returns the end of a process's log as one line, or the reason that it cannot be read. */
export async function readLog(site: Installation, instance: Instance): Promise<string> {
  const { host } = instance;
  return briefLog(await runOn(site, host, runtimeOf(site, host).log(nameOf(instance))).catch(messageOf));
}

/** Replaces some of a process's files without restarting it. */
export async function replaceFiles(
  site: Installation,
  { part, host }: Instance,
  files: Files,
): Promise<void> {
  await runPrivately(site, host, buildWriteConfigScript(runtimeOf(site, host), part, files));
}

/** The braces make the shell read the whole script before it runs any of it. */
const runPrivately = (site: Installation, host: string, script: string) =>
  runOn(site, host, 'sh -e', `{\n${script}\n} </dev/null\n`);

/**
 * Only resets the owner and mode of an unchanged file, because systemd asks for a reload as soon as a unit file is
 * rewritten.
 */
export const writeUnits = (units: Files): string =>
  Object.entries(units)
    .map(([file, text]) => {
      const isSame = `[ "$(cat ${file} 2>/dev/null | sha256sum)" = '${sha256(text)}  -' ]`;
      const reset = `chown 0:0 ${file}; chmod 644 ${file}`;
      return `if [ ! -L ${file} ] && ${isSame}; then ${reset}; else ${buildWriteFileScript(file, text)}; fi`;
    })
    .join('\n');

function buildStateDirScript(site: Installation, runtime: Runtime, part: Part): string {
  const dir = stateDir(site, part);
  return `mkdir -p ${dir}; chmod 700 ${dir}; chown ${runtime.owner(part)} ${dir}`;
}

/**
 * Returns a script that writes a part's files. Root keeps ownership of the folder, so that no part can plant a symlink
 * where root writes.
 */
function buildWriteConfigScript(runtime: Runtime, part: Part, files: Files, dir = configDir(part)): string {
  const writes = Object.entries(files).map(([name, text]) =>
    buildWriteFileScript(`${dir}/${name}`, text, runtime.owner(part)),
  );
  return [`mkdir -p ${dir}`, 'umask 077', ...writes].join('\n');
}

function buildWriteFileScript(file: string, text: string, owner = '0:0'): string {
  const tempFile = `${file}.$$`;
  return `mkdir -p ${path.posix.dirname(file)}; echo ${Buffer.from(text).toString('base64')} | base64 -d >${tempFile}; chown ${owner} ${tempFile}; mv ${tempFile} ${file}`;
}
