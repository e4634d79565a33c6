import path from 'node:path';
import { ensureNpmPackages } from '@colonnade/test-support/npm-packages';

export const NPM_VERSIONS = ['10.9.11', '11.21.3', '12.2.3'] as const;

/** Installs a version of npm in the tools cache, and returns the folder to put on the PATH. */
export async function ensureNpm(version: string = NPM_VERSIONS[2]): Promise<string> {
  return path.join(await ensureNpmPackages('npm', [`npm@${version}`]), '.bin');
}
