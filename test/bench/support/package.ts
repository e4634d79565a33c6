import path from 'node:path';
import manifest from '../../../package.json' with { type: 'json' };
import { writeRelease } from '../../../packages/deploy/src/release-files.ts';
import { ensureBundle } from '../../../scripts/bootstrap/bundle.mjs';

/**
 * Writes the package into a folder, as users get it.
 * @returns the path of its `colonnade` program
 */
export async function installPackage(dir: string): Promise<string> {
  // Users have no shared compile cache.
  delete process.env.NODE_COMPILE_CACHE;
  await ensureBundle();
  writeRelease(path.join(dir, 'package'));
  return path.join(dir, 'package', manifest.bin.colonnade);
}
