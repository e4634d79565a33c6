// The temporary folder for everything that a scheduled backup holds unencrypted.
import { lstat, mkdtemp, readdir, realpath, rm } from 'node:fs/promises';
import { tmpdir, uptime } from 'node:os';
import path from 'node:path';
import { startProgram } from '@colonnade/service-kit/subprocess';
import { computeDigest } from '../text.ts';

/** Its input closes when this process ends, even by SIGKILL. The second try is for a child that was still writing. */
const CLEANUP_SCRIPT = `trap '' HUP INT TERM PIPE; read -r _; rm -rf -- "$1" || { sleep 5; rm -rf -- "$1"; }`;

/**
 * Creates a private folder, and points TMPDIR at it until it is disposed of. Also deletes what a power failure left.
 * @param backupsDir must be locked. Without it, only folders from before the last boot are known to be unused
 */
export async function openWorkspace(backupsDir?: string): Promise<AsyncDisposable & { dir: string }> {
  const parent = path.resolve(tmpdir());
  const prefix = `colonnade-backup-${backupsDir === undefined ? 'file' : computeDigest(await realpath(backupsDir))}-`;
  const unusedBeforeMs = backupsDir === undefined ? Date.now() - uptime() * 1000 : Number.POSITIVE_INFINITY;
  for (const name of (await readdir(parent)).filter((entry) => entry.startsWith(prefix))) {
    const leftover = path.join(parent, name);
    const stats = await lstat(leftover).catch(() => undefined);
    if (stats && stats.uid === process.getuid?.() && stats.mtimeMs < unusedBeforeMs)
      await rm(leftover, { recursive: true, force: true });
  }
  const dir = await mkdtemp(path.join(parent, prefix));
  const cleanup = startProgram('/bin/sh', ['-c', CLEANUP_SCRIPT, 'sh', dir], { detached: true });
  const cleanupEnded = cleanup.ended.catch(() => {});
  const { TMPDIR } = process.env;
  process.env.TMPDIR = dir;
  return {
    dir,
    async [Symbol.asyncDispose]() {
      if (TMPDIR === undefined) delete process.env.TMPDIR;
      else process.env.TMPDIR = TMPDIR;
      cleanup.input.end();
      await cleanupEnded;
      await rm(dir, { recursive: true, force: true });
    },
  };
}
