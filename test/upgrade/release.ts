import { rm } from 'node:fs/promises';
import path from 'node:path';
import { installOnce, runCommand, toolsCache } from '@colonnade/embedded/servers';
import { CHECKOUT } from '../faults/cluster/replicas.ts';

/** The commits of the releases from which an upgrade must work. */
export const RELEASES = { '0.1': '6d49384', '0.2': 'daa8fcdb', '0.3': 'f66832f7' } as const;
export const LAST_RELEASE = RELEASES['0.3'];

/**
 * Installs a release from this repository's history into the tools cache, once.
 * @returns its folder
 * @throws Error if the commit is not in the history, or its packages cannot be installed
 */
export async function installRelease(commit: string): Promise<string> {
  const cache = toolsCache(process.env);
  const target = path.join(cache, `release-${commit}`);
  await installOnce(target, async (cwd) => {
    const archive = path.join(cwd, 'release.tar');
    await runCommand('git', ['archive', '--output', archive, commit], { cwd: CHECKOUT }).catch((cause) => {
      throw new Error(`This test needs a clone with commit ${commit}: git fetch --unshallow`, { cause });
    });
    await runCommand('tar', ['-xf', archive], { cwd });
    await rm(archive);
    // The first CLI call installs the packages from the release's own lockfile.
    await runCommand(process.execPath, ['scripts/colonnade.mjs', '--help'], { cwd });
  });
  return target;
}
