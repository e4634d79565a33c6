// One run of the backup schedule, which is the same on a host, in a pod and on the operator's machine.

import { createReadStream, createWriteStream, existsSync, realpathSync } from 'node:fs';
import { mkdir, rename, rm, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import path from 'node:path';
import { pipeline } from 'node:stream/promises';
import { ColonnadeError, formatQuantity } from '@colonnade/contracts';
import { acquireFileLock, type FileLock } from '@colonnade/service-kit/file-lock';
import { addGitIgnorePatterns, GITIGNORE_FILE } from '@colonnade/service-kit/git-ignore';
import { syncFolder } from '@colonnade/service-kit/replace-file';
import { CLUSTER_FILE, FOLDER_COPY_FILE } from '../folder-copy/names.ts';
import { addFolderCopyToBackup } from '../folder-copy/store.ts';
import { getPublicHostname, type Installation } from '../installation.ts';
import { getJobStateDir } from '../jobs/job.ts';
import { startTar } from '../program.ts';
import { isRehearsal } from '../rehearsal.ts';
import { loadRootKeys } from '../root-key/keys.ts';
import { findLocalNatsServer } from '../shipped/local-nats.ts';
import { computeDigest } from '../text.ts';
import { type LostDataHandler, recordLastBackup, writeBackup } from './create.ts';
import { describePartialStreams, runRestoreDrill } from './drill.ts';
import { encryptStream } from './encryption.ts';
import { readBackupInstallationId } from './estate.ts';
import {
  type DiskSpace,
  measureDisk,
  monitorFreeSpace,
  requireFifthFree,
  requireFreeSpace,
} from './free-space.ts';
import { hasRootKeyOnHost, isSecondBackupHost } from './hosts.ts';
import {
  ENCRYPTED_EXTENSION,
  getBackupName,
  holdEarlierBackups,
  LEDGER_FILE,
  type LedgerEntry,
  pruneBackups,
  readLedger,
  writeLedger,
} from './ledger.ts';
import { refuseLocalCopies } from './local-copies.ts';
import { type BackupManifest, MANIFEST_FILE, readManifest } from './manifest.ts';
import { NO_EVIDENCE_WARNING } from './preflight.ts';
import { getBackupConfig, hasEncryptedBackups, listBackupRecipients } from './schema.ts';
import { sendBackup } from './send.ts';
import { withRunStatus } from './status.ts';
import { runTestRestore } from './trial-restore.ts';
import { openWorkspace } from './workspace.ts';

const LOCK_FILE = '.lock';
const DRAFT_FILE = '.partial';
/** The newest backup that may lack messages. The ledger doesn't list it, so it never displaces a proven one. */
const INCOMPLETE_NAME = 'colonnade-incomplete';
/** Names only our own files, because the folder may have others. */
const IGNORED_PATTERNS = ['colonnade-*.tar.age', GITIGNORE_FILE, LEDGER_FILE, LOCK_FILE, DRAFT_FILE].map(
  (name) => `/${name}`,
);

export type BackupCycleDeps = {
  /** Fills a new folder with a backup and, if it will be encrypted, the copy of the operator's folder. */
  write(site: Installation, dir: string, onLostData: LostDataHandler): Promise<BackupManifest>;
  drill(site: Installation, dir: string): Promise<unknown>;
  measureDisk(dir: string): DiskSpace;
};

export type BackupCycleResult = { file: string; created_at: string; state: string; pruned: number };

/**
 * Creates, drills, encrypts, sends and prunes.
 * @param backupsDir where the backups are kept
 * @throws ColonnadeError `misconfigured`; `unavailable` if another run is in progress; `unprocessable` if the backup may lack
 * data; any error from a step
 */
export async function runBackupCycle(
  site: Installation,
  backupsDir = getDefaultBackupsDir(site),
  deps: BackupCycleDeps = { write: writeBackupWithFolder, drill, measureDisk },
): Promise<BackupCycleResult> {
  const dir = path.resolve(backupsDir);
  assertAwayFromSecrets(site, dir);
  using lock = await tryLockFolder(dir).catch((error) => withRunStatus(site, () => Promise.reject(error)));
  if (lock === undefined)
    throw new ColonnadeError('unavailable', `another "backup run" is using ${dir}: wait until it is done`);
  return await withRunStatus(site, () => runSteps(site, dir, deps));
}

async function writeBackupWithFolder(
  site: Installation,
  dir: string,
  onLostData: LostDataHandler,
): Promise<BackupManifest> {
  // These throw if the backup could not be drilled, before anything is copied for it.
  if (canDecrypt(site)) loadRootKeys(site);
  findLocalNatsServer(site);
  const isEncrypted = hasEncryptedBackups(site.config);
  const manifest = await writeBackup(site, dir, onLostData, { withRootKeys: isEncrypted });
  if (isEncrypted) await addFolderCopyToBackup(site, dir, manifest.root_key);
  return manifest;
}

const canDecrypt = (site: Installation): boolean =>
  site.jobHost === undefined || hasRootKeyOnHost(site, site.jobHost);

async function drill(site: Installation, dir: string): Promise<unknown> {
  if (canDecrypt(site)) return await runRestoreDrill(site, dir);
  site.print('this host has no root key, so the test decrypts nothing');
  return await runTestRestore(site, dir, await readManifest(dir), { canDecrypt: false });
}

const remove = (file: string): Promise<void> => rm(file, { recursive: true, force: true });

/** A rename alone cannot replace a folder. */
async function keepDraft(draft: string, file: string): Promise<void> {
  if (!file.endsWith(ENCRYPTED_EXTENSION)) await remove(file);
  await rename(draft, file);
  await syncFolder(path.dirname(file));
}

function getDefaultBackupsDir(site: Installation): string {
  if (site.jobHost !== undefined) return getJobStateDir('backup');
  const stateHome = process.env.XDG_STATE_HOME || path.join(homedir(), '.local/state');
  return path.join(stateHome, 'colonnade/backups', getPublicHostname(site));
}

function assertAwayFromSecrets(site: Installation, dir: string): void {
  const resolveLinks = (file: string): string =>
    existsSync(file) ? realpathSync(file) : path.join(resolveLinks(path.dirname(file)), path.basename(file));
  if (path.relative(resolveLinks(site.dir), resolveLinks(dir)).split(path.sep)[0] === '..') return;
  throw new ColonnadeError(
    'misconfigured',
    `${dir} is in the folder of colonnade.yaml, where backups would be lost or copied along with the root key. Name another place: colonnade backup run DIR`,
  );
}

async function tryLockFolder(dir: string): Promise<FileLock | undefined> {
  await mkdir(dir, { recursive: true, mode: 0o700 });
  const busy = new AbortController();
  return await acquireFileLock(path.join(dir, LOCK_FILE), busy.signal, () => busy.abort()).catch((error) => {
    // Even the lock takes space, and its own error doesn't say so.
    requireFreeSpace([dir], 0);
    throw error;
  });
}

async function runSteps(site: Installation, dir: string, deps: BackupCycleDeps) {
  const { keep, send } = getBackupConfig(site.config);
  const extension = hasEncryptedBackups(site.config) ? ENCRYPTED_EXTENSION : '';
  const draftFile = path.join(dir, DRAFT_FILE);
  const removeDraft = () => remove(draftFile);
  await removeDraft();
  await using _draft = { [Symbol.asyncDispose]: removeDraft };
  await using workspace = await openWorkspace(dir);
  let earlier = await readLedger(site, dir);
  reportHeldBackups(site, dir, earlier);
  const disks = [dir, path.dirname(workspace.dir)];
  const lastBytes = earlier.at(-1)?.bytes ?? 0;
  requireFifthFree(dir, deps.measureDisk(dir), lastBytes);
  requireFreeSpace(disks, lastBytes);
  addGitIgnorePatterns(dir, IGNORED_PATTERNS);
  const plainDir = path.join(workspace.dir, 'backup');
  let lostData: string | undefined;
  let hasEvidence = true;
  // The hold is stored at once, because a backup of lost data may well fail its drill.
  const onLostData: LostDataHandler = async (warnings) => {
    hasEvidence = !warnings.includes(NO_EVIDENCE_WARNING);
    if (!hasEvidence) return;
    lostData = computeDigest(warnings.toSorted().join('\n'));
    earlier = holdEarlierBackups(earlier, getLedgerAddress(site), lostData);
    await writeLedger(dir, earlier);
  };
  const { created_at, problem, ...draft } = await withFreeSpaceMonitor(site, disks, (monitoredSite) =>
    writeDraft(monitoredSite, plainDir, draftFile, deps, onLostData),
  );
  await rm(plainDir, { recursive: true });
  requireFifthFree(dir, deps.measureDisk(dir), 0);
  const incompleteFile = path.join(dir, INCOMPLETE_NAME + extension);
  if (problem !== undefined) {
    // It is not sent, because it might displace a proven backup at the destination.
    await keepDraft(draftFile, incompleteFile);
    await recordLastBackup(site, created_at);
    throw new ColonnadeError(
      'unavailable',
      `${problem}. This one was not tested or sent, but is kept as ${incompleteFile}`,
    );
  }
  const entry: LedgerEntry = {
    // Both hosts of a cluster send to the same place.
    file: getBackupName(created_at) + (isSecondBackupHost(site, site.jobHost) ? '-second' : '') + extension,
    ...draft,
    lost_data: lostData,
    state: send ? 'unsent' : 'local',
  };
  const entries = [...earlier.filter(({ file }) => file !== entry.file), entry];
  const file = path.join(dir, entry.file);
  // The ledger comes first, so that a kill cannot leave a backup that is never pruned.
  await writeLedger(dir, entries);
  await keepDraft(draftFile, file);
  await recordLastBackup(site, created_at);
  if (hasEvidence && lostData === undefined) await remove(incompleteFile);
  const prune = async (listed: LedgerEntry[]) =>
    hasEvidence ? await pruneBackups(site, dir, listed, keep) : listed;
  let remaining = await prune(entries);
  if (send === undefined) site.print(`there is no backup.send, so the backup is only in ${dir}`);
  else if (isRehearsal(site)) site.print('this is a rehearsal, so the backup was not sent');
  else {
    site.print(`sending ${entry.file}`);
    await refuseLocalCopies(site, file, () => sendBackup(site, send, file));
    entry.state = 'sent';
    await writeLedger(dir, remaining);
    remaining = await prune(remaining);
  }
  if (!hasEvidence)
    throw new ColonnadeError(
      'unavailable',
      `${entry.file} was kept, but no earlier backup was deleted, because ${NO_EVIDENCE_WARNING}. Make sure that both are running`,
    );
  if (lostData !== undefined)
    throw new ColonnadeError(
      'unprocessable',
      `${entry.file} may lack your real data, because the services report lost or foreign data. The earlier backups stay in ${dir}: make sure that no retention rule deletes their other copies. See docs/operate/lost-data.md`,
    );
  return { file, created_at, state: entry.state, pruned: entries.length - remaining.length };
}

function reportHeldBackups({ print }: Installation, dir: string, entries: readonly LedgerEntry[]): void {
  const held = entries.filter(({ is_held }) => is_held);
  if (held.length > 0)
    print(
      `keeping ${formatQuantity(held.length, 'backup')} from before a warning of lost data in ${dir}, up to ${held.at(-1)?.file}. Once your data is back, delete what you no longer need`,
    );
}

/** A copy of an installation has the same ID, and a rehearsal may even have the same address. */
const getLedgerAddress = (site: Installation): string =>
  `${site.url}${isRehearsal(site) ? ' rehearsal' : ''}`;

async function withFreeSpaceMonitor<T>(
  site: Installation,
  disks: readonly string[],
  run: (monitoredSite: Installation) => Promise<T>,
): Promise<T> {
  using monitor = monitorFreeSpace(disks);
  return await run({ ...site, signal: AbortSignal.any([site.signal, monitor.signal]) }).catch((error) => {
    monitor.signal.throwIfAborted();
    throw error;
  });
}

async function writeDraft(
  site: Installation,
  plainDir: string,
  draft: string,
  deps: BackupCycleDeps,
  onLostData: LostDataHandler,
) {
  const manifest = await deps.write(site, plainDir, onLostData);
  const { created_at, files, root_key } = manifest;
  const problem = describePartialStreams(manifest);
  if (problem === undefined) await deps.drill(site, plainDir);
  const names = [MANIFEST_FILE, GITIGNORE_FILE, ...Object.keys(files)];
  const bytes = await (hasEncryptedBackups(site.config) ? encryptFiles : copyFiles)(
    site,
    plainDir,
    names,
    draft,
  );
  const id = (await readBackupInstallationId(plainDir)) ?? root_key;
  const installation = `${id} ${getLedgerAddress(site)}`;
  return { created_at, problem, installation, bytes };
}

/** @returns the size of the copy */
async function copyFiles({ signal }: Installation, dir: string, names: readonly string[], target: string) {
  await mkdir(target, { mode: 0o700 });
  let bytes = 0;
  for (const name of names) {
    const output = createWriteStream(path.join(target, name), { mode: 0o600, flush: true });
    await pipeline(createReadStream(path.join(dir, name)), output, { signal });
    bytes += output.bytesWritten;
  }
  await syncFolder(target);
  return bytes;
}

/** Adds the copy of the operator's folder. @returns the size of the file */
async function encryptFiles(site: Installation, dir: string, names: readonly string[], file: string) {
  site.print('encrypting the backup');
  const extras = [FOLDER_COPY_FILE, ...(existsSync(path.join(dir, CLUSTER_FILE)) ? [CLUSTER_FILE] : [])];
  const tar = startTar(site, '-cf', '-', '-C', dir, ...names, ...extras);
  tar.input.end();
  const encrypted = encryptStream(tar.output, listBackupRecipients(site.config));
  const written = pipeline(encrypted, createWriteStream(file, { mode: 0o600, flush: true }));
  const steps = [written.finally(() => tar.output.destroy()), tar.ended];
  await Promise.allSettled(steps);
  await Promise.all(steps);
  return (await stat(file)).size;
}
