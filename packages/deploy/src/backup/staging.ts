// Fills a backup's folder all at once, so that a run that fails or is killed never blocks the next one.
import { existsSync, mkdirSync, readdirSync, renameSync, rmdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { acquireFileLock } from '@colonnade/service-kit/file-lock';
import { GITIGNORE_FILE, keepFolderOutOfGit } from '@colonnade/service-kit/git-ignore';
import { syncFolder } from '@colonnade/service-kit/replace-file';
import { type BackupManifest, MANIFEST_FILE, readManifest } from './manifest.ts';

const STAGING_DIR = '.colonnade-unfinished';

/** The folder holds something else, or another backup is writing to it. */
export class FolderInUseError extends ColonnadeError {}

/** Whether a folder has files that cannot be those of an unfinished backup. */
export const isOccupied = (dir: string): boolean =>
  existsSync(dir) && readdirSync(dir).length > 0 && !existsSync(path.join(dir, STAGING_DIR));

/**
 * Lets `write` fill a hidden folder inside `dir`, and then moves the files up.
 * @throws FolderInUseError `misconfigured`; whatever `write` throws
 */
export async function withStagingFolder(
  dir: string,
  write: (filesDir: string) => Promise<BackupManifest>,
): Promise<BackupManifest> {
  const isNew = mkdirSync(dir, { recursive: true, mode: 0o700 }) !== undefined;
  const stagingDir = path.join(dir, STAGING_DIR);
  const filesDir = path.join(stagingDir, 'files');
  const isEmpty = () => readdirSync(dir).every((name) => name === STAGING_DIR);
  const refuse = (reason: string) =>
    new FolderInUseError('misconfigured', `${dir} ${reason}: name a new folder`);
  if (isOccupied(dir)) throw refuse('is not empty');
  mkdirSync(stagingDir, { recursive: true, mode: 0o700 });
  const busy = new AbortController();
  const lock = await acquireFileLock(path.join(stagingDir, 'lock'), busy.signal, () => busy.abort());
  if (lock === undefined) throw refuse('is being written by another backup');
  try {
    await removeUnfinishedFiles(dir, filesDir);
    if (!isEmpty()) throw refuse('is not empty');
    keepFolderOutOfGit(stagingDir);
    mkdirSync(filesDir, { mode: 0o700 });
    const manifest = await write(filesDir);
    if (!isEmpty()) throw refuse('got other files during the backup');
    for (const name of [...Object.keys(manifest.files), MANIFEST_FILE])
      renameSync(path.join(filesDir, name), path.join(dir, name));
    renameSync(path.join(stagingDir, GITIGNORE_FILE), path.join(dir, GITIGNORE_FILE));
    await syncFolder(dir);
    return manifest;
  } finally {
    await removeUnfinishedFiles(dir, filesDir);
    // On NFS, a folder cannot be removed while it has an open file.
    lock[Symbol.dispose]();
    rmSync(stagingDir, { recursive: true, force: true });
    if (isNew && readdirSync(dir).length === 0) rmdirSync(dir);
  }
}

/** The manifest moves last. Until then, the files that it lists but that are gone from its folder were moved by us. */
async function removeUnfinishedFiles(dir: string, filesDir: string): Promise<void> {
  const manifest = await readManifest(filesDir).catch(() => undefined);
  for (const name of Object.keys(manifest?.files ?? {}))
    if (!existsSync(path.join(filesDir, name))) rmSync(path.join(dir, name), { force: true });
  rmSync(path.join(filesDir, MANIFEST_FILE), { force: true });
  rmSync(filesDir, { recursive: true, force: true });
}
