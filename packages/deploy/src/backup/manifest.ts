import { open, readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { GITIGNORE_FILE, keepFolderOutOfGit } from '@colonnade/service-kit/git-ignore';
import { z } from 'zod';
import { hashFile } from '../hash-file.ts';
import { writePrivateFile } from '../secrets.ts';
import { getErrorMessage } from '../text.ts';

export const MANIFEST_FILE = 'backup.json';
export const ESTATE_FILE = 'estate.db';
/** The file in `secrets` that records the time of the last backup. */
export const LAST_BACKUP_FILE = 'last-backup';
/** The file in `secrets` that records the time of the newest backup that passed a test restore. */
export const LAST_PROVEN_BACKUP_FILE = 'last-proven-backup';
/** Services whose state folder is in a backup. */
export const STATE_FOLDER_SERVICES = ['audit-sink', 'hook-runner'] as const;
/** A backup's pod ends after this many seconds without a heartbeat from the CLI. */
export const PAUSE_HEARTBEAT_TIMEOUT_S = 120;

/** Where production runs. */
export const zProduction = z.looseObject({
  /** The hosts, or the namespace. */
  places: z.array(z.string()),
  /** The addresses that clients use, keyed by their settings in colonnade.yaml. */
  addresses: z.record(z.string(), z.string()),
  /** The digests of the CAs of production's cluster, but only if this folder was restored into another one. */
  other_cluster: z.array(z.string()).optional(),
});

export type Production = z.infer<typeof zProduction>;

const zName = z.string().regex(/^\w[\w.-]*$/u);
const zBackupManifest = z.object({
  format: z.literal(1),
  version: z.string(),
  created_at: z.string(),
  /** A digest that identifies the root key needed to decrypt the backup. */
  root_key: z.string(),
  streams: z.array(zName),
  /** Set if the secrets had `SEALED_ONLY_FILE`. A scheduled backup has that file in its copy of the folder instead. */
  sealed_only: z.boolean().optional(),
  /** Set if the data came from `colonnade start`. */
  trial: z
    .object({ root_key_file: z.string(), admin_token_id: zName.optional(), has_sample: z.boolean() })
    .optional(),
  /** Tells a rehearsal from production if the operator's folder has no record of its own. */
  production: zProduction.optional(),
  /** The SHA-256 of each file. */
  files: z.record(zName, z.string()),
});

export type BackupManifest = z.infer<typeof zBackupManifest>;

/** Syncs the files of a backup to the disk, and then writes the file that marks it as complete. */
export async function writeManifest(
  dir: string,
  metadata: Omit<BackupManifest, 'format' | 'files'>,
): Promise<BackupManifest> {
  const manifest: BackupManifest = { format: 1, ...metadata, files: {} };
  for (const name of (await readdir(dir)).filter((entry) => entry !== GITIGNORE_FILE)) {
    await using file = await open(path.join(dir, name), 'r+');
    await file.sync();
    manifest.files[name] = await hashFile(path.join(dir, name));
  }
  keepFolderOutOfGit(dir);
  writePrivateFile(path.join(dir, MANIFEST_FILE), `${JSON.stringify(manifest, null, 2)}\n`);
  return manifest;
}

/** @throws ColonnadeError `misconfigured` if the folder is not a complete backup */
export async function readManifest(dir: string): Promise<BackupManifest> {
  return await readFile(path.join(dir, MANIFEST_FILE), 'utf8')
    .then((text) => zBackupManifest.parse(JSON.parse(text)))
    .catch(() => {
      throw new ColonnadeError(
        'misconfigured',
        `${dir} is not a complete backup: its ${MANIFEST_FILE} is missing or unreadable`,
      );
    });
}

/**
 * Verifies the checksum of every file in a backup.
 * @throws ColonnadeError `misconfigured` if the folder is not a backup, `unprocessable` if it is damaged
 */
export async function verifyBackupChecksums(dir: string): Promise<BackupManifest> {
  const manifest = await readManifest(dir);
  await verifyFiles(dir, manifest);
  return manifest;
}

/**
 * @throws ColonnadeError `unprocessable`, listing the missing or changed files; `unavailable` if a file cannot be read
 */
export async function verifyFiles(dir: string, manifest: BackupManifest): Promise<void> {
  const damaged: string[] = [];
  for (const [name, hash] of Object.entries(manifest.files)) {
    const actualHash = await hashFile(path.join(dir, name)).catch((error: NodeJS.ErrnoException) => {
      if (['ENOENT', 'EISDIR', 'ENOTDIR'].includes(error.code ?? '')) return undefined;
      throw new ColonnadeError(
        'unavailable',
        `this machine could not read ${name} of ${dir}: ${getErrorMessage(error)}`,
      );
    });
    if (actualHash !== hash) damaged.push(name);
  }
  if (damaged.length > 0)
    throw new ColonnadeError(
      'unprocessable',
      `${dir} is damaged. Missing or changed: ${damaged.join(', ')}. Use another copy, or another backup`,
    );
}
