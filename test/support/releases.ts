import { rm } from 'node:fs/promises';
import path from 'node:path';
import { getToolsCacheDir, installOnce, runCommand } from '@colonnade/embedded/servers';
import { REPO_ROOT } from './repo-root.ts';

/** The commits of the releases from which an upgrade must work. */
export const RELEASES = {
  '0.1': '6d49384',
  '0.2': 'daa8fcdb',
  '0.3': 'f66832f7',
  '0.4': '570dea51',
  '0.5': '90429041',
  '0.6': '6d2be914',
  '0.7': 'a6d998f40',
} as const;
export const LAST_RELEASE = RELEASES['0.7'];

/**
 * Installs a release from this repository's history into the tools cache, once.
 * @returns its folder
 * @throws Error if the commit is not in the history, or its packages cannot be installed
 */
export async function installRelease(commit: string): Promise<string> {
  const target = path.join(getToolsCacheDir(process.env), `release-${commit}`);
  await installOnce(target, async (cwd) => {
    await unpackInto(cwd, commit);
    // The first CLI call installs the packages from the release's own lockfile.
    await runCommand(process.execPath, ['scripts/colonnade.mjs', '--help'], { cwd });
  });
  return target;
}

/** Like `installRelease`, but much quicker because it installs no packages. That is enough for the Salt module. */
export async function unpackRelease(commit: string): Promise<string> {
  const target = path.join(getToolsCacheDir(process.env), `sources-${commit}`);
  await installOnce(target, (cwd) => unpackInto(cwd, commit));
  return target;
}

async function unpackInto(cwd: string, commit: string): Promise<void> {
  const archive = path.join(cwd, 'release.tar');
  await runCommand('git', ['archive', '--output', archive, commit], { cwd: REPO_ROOT }).catch((cause) => {
    throw new Error(`This test needs a clone with commit ${commit}: git fetch --unshallow`, { cause });
  });
  await runCommand('tar', ['-xf', archive], { cwd });
  await rm(archive);
}
