import { execFile } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { startJanitor } from './janitor.ts';
import { type TempDir, tempDir } from './temp.ts';

const run = promisify(execFile);

/** A small in-memory file system that fills up quickly, and is removed on disposal. */
export type SmallDisk = AsyncDisposable & { readonly path: string };

/**
 * Returns the reason to skip tests that mount a file system, or false if they can run. Mounting needs Linux and root.
 */
export function skipWithoutMount(): false | string {
  if (process.platform !== 'linux') return 'a small file system needs Linux';
  return process.getuid?.() === 0 ? false : 'a small file system needs root';
}

/** @throws Error if the system does not allow the mount */
export async function mountSmallDisk(megabytes: number): Promise<SmallDisk> {
  const dir: TempDir = await tempDir('disk');
  const mountPoint = path.join(dir.path, 'mount');
  await mkdir(mountPoint);
  await run('mount', ['-t', 'tmpfs', '-o', `size=${megabytes}m,mode=0700`, 'tmpfs', mountPoint]);
  const janitor = startJanitor();
  janitor.defer('umount', '-l', mountPoint);
  return {
    path: mountPoint,
    async [Symbol.asyncDispose]() {
      await janitor[Symbol.asyncDispose]();
      await dir[Symbol.asyncDispose]();
    },
  };
}
