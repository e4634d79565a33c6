import { rm } from 'node:fs/promises';
import path from 'node:path';
import { installOnce, runCommand, toolsCache } from '@colonnade/embedded/servers';
import { CHECKOUT } from '../faults/cluster/replicas.ts';

/** The commit of the last release. */
const RELEASE = '6d49384';

/**
 * Installs the last release from this repository's history into the tools cache, once.
 * @returns its folder
 * @throws Error when the history lacks the commit, or its packages cannot be installed
 */
export async function installRelease(): Promise<string> {
  const cache = toolsCache(process.env);
  const target = path.join(cache, `release-${RELEASE}`);
  await installOnce(target, async (cwd) => {
    const archive = path.join(cwd, 'release.tar');
    await runCommand('git', ['archive', '--output', archive, RELEASE], { cwd: CHECKOUT }).catch((cause) => {
      throw new Error(`This test needs a clone with commit ${RELEASE}: git fetch --unshallow`, { cause });
    });
    await runCommand('tar', ['-xf', archive], { cwd });
    await rm(archive);
    // The first command installs the packages of the release's own lockfile.
    await runCommand(process.execPath, ['scripts/colonnade.mjs', '--help'], { cwd });
  });
  return target;
}
