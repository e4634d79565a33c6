import { open, readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { z } from 'zod';
import { hashFile } from '../hash-file.ts';
import { writePrivate } from '../secrets.ts';
import { messageOf } from '../text.ts';

const MANIFEST = 'backup.json';
export const ESTATE = 'estate.db';
/** The file among the secrets that has the time of the last backup. */
export const LAST_BACKUP = 'last-backup';
/** The file among the secrets that has the time of the newest backup that passed a drill. */
export const LAST_PROVEN = 'last-proven-backup';
/** Services whose state folder is in a backup. */
export const FOLDERS = ['audit-sink', 'hook-runner'] as const;
/** Services that stop for a backup. */
export const PAUSED = ['pillar-api', ...FOLDERS] as const;
/** Paused services start again when the command has given no sign of life for so many seconds. */
export const SILENCE_S = 120;

const zName = z.string().regex(/^\w[\w.-]*$/u);
const zManifest = z.object({
  format: z.literal(1),
  version: z.string(),
  created_at: z.string(),
  /** A digest that tells which root key opens the backup. */
  root_key: z.string(),
  streams: z.array(zName),
  /** The SHA-256 of each file. */
  files: z.record(zName, z.string()),
});

export type Manifest = z.infer<typeof zManifest>;

/** Syncs the files of a backup to the disk, and then writes the file that marks it as complete. */
export async function writeManifest(
  dir: string,
  facts: Omit<Manifest, 'format' | 'files'>,
): Promise<Manifest> {
  const manifest: Manifest = { format: 1, ...facts, files: {} };
  for (const name of await readdir(dir)) {
    await using file = await open(path.join(dir, name), 'r+');
    await file.sync();
    manifest.files[name] = await hashFile(path.join(dir, name));
  }
  writePrivate(path.join(dir, MANIFEST), `${JSON.stringify(manifest, null, 2)}\n`);
  return manifest;
}

/** @throws ColonnadeError `misconfigured` if the folder is no complete backup */
export async function readManifest(dir: string): Promise<Manifest> {
  return await readFile(path.join(dir, MANIFEST), 'utf8')
    .then((text) => zManifest.parse(JSON.parse(text)))
    .catch(() => {
      throw new ColonnadeError(
        'misconfigured',
        `${dir} is not a complete backup: its ${MANIFEST} is missing or unreadable`,
      );
    });
}

/** Compares every file of a backup with its checksum. @throws ColonnadeError `misconfigured` for no backup, `unprocessable` for a damaged one */
export async function verifyBackup(dir: string): Promise<Manifest> {
  const manifest = await readManifest(dir);
  await verifyFiles(dir, manifest);
  return manifest;
}

/** @throws ColonnadeError `unprocessable` that names the files that are missing or changed; `unavailable` for one that cannot be read */
export async function verifyFiles(dir: string, manifest: Manifest): Promise<void> {
  const damaged: string[] = [];
  for (const [name, hash] of Object.entries(manifest.files)) {
    const found = await hashFile(path.join(dir, name)).catch((thrown: NodeJS.ErrnoException) => {
      if (['ENOENT', 'EISDIR', 'ENOTDIR'].includes(thrown.code ?? '')) return undefined;
      throw new ColonnadeError(
        'unavailable',
        `this machine could not read ${name} of ${dir}: ${messageOf(thrown)}`,
      );
    });
    if (found !== hash) damaged.push(name);
  }
  if (damaged.length > 0)
    throw new ColonnadeError(
      'unprocessable',
      `${dir} is damaged. Missing or changed: ${damaged.join(', ')}. Use another copy, or another backup`,
    );
}
