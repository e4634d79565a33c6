// The tools cache, which persists between runs and can be shared by concurrent ones.
import { randomUUID } from 'node:crypto';
import { accessSync, constants, existsSync, mkdirSync } from 'node:fs';
import { mkdir, readdir, rename, rm } from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';
import { StepError } from './steps.mjs';

/**
 * @param {string} dir
 * @returns {boolean} whether the folder is writable, after creating it if necessary
 */
export function isWritable(dir) {
  try {
    makeDir(dir);
    accessSync(dir, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/**
 * Creates folders one level at a time, because Node.js's recursive mkdir hangs where none can be created, such as under
 * /proc.
 * @param {string} dir
 */
function makeDir(dir) {
  if (existsSync(dir)) return;
  makeDir(path.dirname(dir));
  try {
    mkdirSync(dir);
  } catch (error) {
    // Another run may have just created it.
    if (!existsSync(dir)) throw error;
  }
}

/**
 * Picks the tools cache: COLONNADE_CACHE if it is set, otherwise a folder in the user's cache or, failing that, in the
 * checkout.
 * @param {string} root the checkout
 * @param {NodeJS.ProcessEnv} env
 * @returns {string} the absolute path of a writable folder
 */
export function resolveCache(root, env) {
  const configuredDir = env.COLONNADE_CACHE;
  if (configuredDir) {
    const dir = path.resolve(configuredDir);
    if (isWritable(dir)) return dir;
    throw new StepError('The tools cache is not writable', {
      where: dir,
      fix: 'Set COLONNADE_CACHE to a writable folder, or unset it.',
    });
  }
  const base = env.XDG_CACHE_HOME || path.join(os.homedir(), '.cache');
  const candidates = [path.join(base, 'colonnade'), path.join(root, '.colonnade', 'cache')];
  const writableDir = candidates.find((dir) => path.isAbsolute(dir) && isWritable(dir));
  if (writableDir) return writableDir;
  throw new StepError('There is no writable folder for the tools cache', {
    where: candidates.join(' and '),
    fix: 'Set COLONNADE_CACHE to a writable folder.',
  });
}

/**
 * Populates `dir` unless it exists. `build` works in a sibling folder that is renamed when complete, so no one sees a
 * partial install, even after a killed run. The caller must hold the lock for `dir`.
 * @param {string} dir
 * @param {(partial: string) => Promise<void>} build
 */
export async function installOnce(dir, build) {
  if (existsSync(dir)) return;
  const partial = `${dir}.${randomUUID()}.partial`;
  try {
    await removePartials(dir);
    await mkdir(partial, { recursive: true });
    await build(partial);
    await rename(partial, dir).catch((error) => {
      // Another run finished first, and its copy is as good as ours.
      if (!existsSync(dir)) throw error;
    });
  } finally {
    await rm(partial, { recursive: true, force: true });
  }
}

/**
 * Removes partial folders left by killed runs. This is safe because the lock keeps anyone else from building one.
 * @param {string} dir
 */
async function removePartials(dir) {
  for (const name of await readdir(path.dirname(dir))) {
    if (!name.startsWith(`${path.basename(dir)}.`) || !name.endsWith('.partial')) continue;
    await rm(path.join(path.dirname(dir), name), { recursive: true, force: true });
  }
}
