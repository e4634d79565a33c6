// One run of the backup schedule, which is the same on a host, in a pod and on the operator's machine.
import { existsSync, realpathSync } from 'node:fs';
import { mkdir, rename, rm, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { acquireFileLock, type FileLock } from '@colonnade/service-kit/file-lock';
import { replaceFile, syncFolder } from '@colonnade/service-kit/replace-file';
import { getPublicHostname, type Installation } from '../installation.ts';
import { getJobStateDir } from '../jobs/job.ts';
import { startTar } from '../program.ts';
import { loadRootKeys } from '../root-key/keys.ts';
import { writePrivateFile } from '../secrets.ts';
import { writeBackup } from './create.ts';
import { runRestoreDrill } from './drill.ts';
import { encryptStream } from './encryption.ts';
import { readBackupInstallationId } from './estate.ts';
import { monitorFreeSpace, requireFreeSpace } from './free-space.ts';
import { getArchiveName, type LedgerEntry, pruneBackups, readLedger, writeLedger } from './ledger.ts';
import { MANIFEST_FILE } from './manifest.ts';
import { type BackupConfig, listBackupRecipients } from './schema.ts';
import { sendBackup } from './send.ts';
import { withRunStatus } from './status.ts';
import { openWorkspace } from './workspace.ts';

const LOCK_FILE = '.lock';
const DRAFT_FILE = '.partial';

export type BackupCycleResult = { file: string; created_at: string; state: string; pruned: number };

/**
 * Creates, drills, encrypts, sends and prunes.
 * @param backupsDir where the encrypted backups are kept
 * @throws ColonnadeError `misconfigured`; `unavailable` if another run is in progress; any error from a step
 */
export async function runBackupCycle(
  site: Installation,
  backupsDir = getDefaultBackupsDir(site),
): Promise<BackupCycleResult> {
  const { backup } = site.config;
  if (backup === undefined)
    throw new ColonnadeError(
      'misconfigured',
      'colonnade.yaml has no "backup": add it, or use "colonnade backup create". See docs/operate/backup.md#schedule-backups',
    );
  const dir = path.resolve(backupsDir);
  assertAwayFromSecrets(site, dir);
  using lock = await tryLockFolder(dir).catch((error) => withRunStatus(site, () => Promise.reject(error)));
  if (lock === undefined)
    throw new ColonnadeError('unavailable', `another "backup run" is using ${dir}: wait until it is done`);
  return await withRunStatus(site, () => runSteps(site, backup, dir));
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
  return await acquireFileLock(path.join(dir, LOCK_FILE), busy.signal, () => busy.abort());
}

async function runSteps(site: Installation, { keep, send }: BackupConfig, dir: string) {
  await rm(path.join(dir, DRAFT_FILE), { force: true });
  await using workspace = await openWorkspace(dir);
  const earlier = await readLedger(site, dir);
  const disks = [dir, path.dirname(workspace.dir)];
  requireFreeSpace(disks, earlier.at(-1)?.bytes ?? 0);
  // Nothing should be paused for a backup that cannot be drilled.
  loadRootKeys(site);
  const plainDir = path.join(workspace.dir, 'backup');
  const { created_at, ...draft } = await withFreeSpaceMonitor(site, disks, (monitoredSite) =>
    writeProvenDraft(monitoredSite, plainDir, path.join(dir, DRAFT_FILE)),
  );
  await rm(plainDir, { recursive: true });
  const entry: LedgerEntry = { file: getArchiveName(created_at), ...draft, state: send ? 'unsent' : 'local' };
  const entries = [...earlier.filter(({ file }) => file !== entry.file), entry];
  const file = path.join(dir, entry.file);
  // The ledger comes first, so that a kill cannot leave a backup that is never pruned.
  await writeLedger(dir, entries);
  await rename(path.join(dir, DRAFT_FILE), file);
  await syncFolder(dir);
  if (!existsSync(path.join(dir, '.gitignore'))) writePrivateFile(path.join(dir, '.gitignore'), '*\n');
  let remaining = await pruneBackups(site, dir, entries, keep);
  const hold: string | undefined = undefined; // HOLD: why a rehearsal sends nothing
  if (send === undefined) site.print(`there is no backup.send, so the backup is only in ${dir}`);
  else if (hold !== undefined) site.print(`the backup was not sent: ${hold}`);
  else {
    site.print(`sending ${entry.file}`);
    await sendBackup(site, send, file);
    entry.state = 'sent';
    await writeLedger(dir, remaining);
    remaining = await pruneBackups(site, dir, remaining, keep);
  }
  return { file, created_at, state: entry.state, pruned: entries.length - remaining.length };
}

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

async function writeProvenDraft(site: Installation, plainDir: string, draft: string) {
  const { created_at, files, root_key } = await writeBackup(site, plainDir);
  await runRestoreDrill(site, plainDir);
  const names = [MANIFEST_FILE, ...Object.keys(files)];
  // OPERATOR FOLDER: copy it into plainDir, and add its name to `names`.
  site.print('encrypting the backup');
  await encryptFiles(site, plainDir, names, draft);
  // A rehearsal has the same ID, but another address.
  const installation = `${(await readBackupInstallationId(plainDir)) ?? root_key} ${site.url}`;
  return { created_at, installation, bytes: (await stat(draft)).size };
}

async function encryptFiles(site: Installation, dir: string, names: readonly string[], file: string) {
  const tar = startTar(site, '-cf', '-', '-C', dir, ...names);
  tar.input.end();
  const encrypted = encryptStream(tar.output, listBackupRecipients(site.config));
  await Promise.all([replaceFile(file, encrypted, { mode: 0o600 }), tar.ended]);
}
