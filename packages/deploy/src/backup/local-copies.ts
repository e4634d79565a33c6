// Notices a `send` that only copied the backup next door, as rclone and scp do if their target lacks its colon.
import { existsSync } from 'node:fs';
import { copyFile, lstat, open, readdir, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { hashFile } from '../hash-file.ts';
import type { Installation } from '../installation.ts';

/**
 * Runs `send`, and then looks for the backup's content in the folders that belong to the job.
 * @throws ColonnadeError `unavailable`; any error from `send`
 */
export async function refuseLocalCopies(
  site: Installation,
  file: string,
  send: () => Promise<void>,
): Promise<void> {
  // `send` may move the file.
  await using original = await open(file);
  const { size } = await original.stat();
  await send();
  let hash: string | undefined;
  const isCopy = async (candidate: string) => {
    hash ??= await hashFile(original);
    return (await hashFile(candidate).catch(() => '')) === hash;
  };
  const isJob = site.jobHost !== undefined;
  const copies: string[] = [];
  for (const dir of isJob ? [site.dir, path.dirname(file)] : [site.dir])
    for await (const candidate of findFilesOfSize(dir, (await stat(dir)).dev, size))
      if (candidate !== file && (await isCopy(candidate))) copies.push(candidate);
  const [copy] = copies;
  if (copy === undefined) return;
  if (!existsSync(file)) await copyFile(copy, file);
  // Nothing else would ever prune them.
  if (isJob) for (const stray of copies) await rm(stray);
  throw new ColonnadeError(
    'unavailable',
    `backup.send left a copy of the backup at ${copy}, so it does not count as sent. Check the command's destination, which may lack a colon`,
  );
}

/** Skips links and other file systems, because they may well lead to the storage. */
async function* findFilesOfSize(dir: string, device: number, size: number): AsyncGenerator<string> {
  for (const name of await readdir(dir).catch(() => [])) {
    const file = path.join(dir, name);
    const stats = await lstat(file).catch(() => undefined);
    if (stats?.isDirectory() && stats.dev === device) yield* findFilesOfSize(file, device, size);
    else if (stats?.isFile() && stats.size === size) yield file;
  }
}
