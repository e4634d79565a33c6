import { randomUUID } from 'node:crypto';
import { accessSync, constants, existsSync, mkdirSync } from 'node:fs';
import { mkdir, readdir, rename, rm, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { acquireFileLock } from '@colonnade/service-kit/file-lock';
import { runProgram } from '@colonnade/service-kit/subprocess';

/** A partial folder older than this has been abandoned, because no install takes this long. */
const ABANDONED_AFTER_MS = 3_600_000;

/** Receives one human-readable line of progress. */
export type ReportProgress = (text: string) => void;

/**
 * Returns the folder that keeps installed tools between runs: COLONNADE_CACHE, which the bootstrap always sets, or else
 * a folder in the user's cache.
 */
export function getToolsCacheDir(env: NodeJS.ProcessEnv): string {
  if (env.COLONNADE_CACHE) return path.resolve(env.COLONNADE_CACHE);
  return path.join(env.XDG_CACHE_HOME || path.join(homedir(), '.cache'), 'colonnade');
}

/** Returns the environment for an installer. If the home folder is not writable, HOME points into the tools cache. */
export function getInstallerEnv(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  if (isWritable(path.join(homedir(), '.cache'))) return env;
  const home = path.join(getToolsCacheDir(env), 'home');
  return { ...env, HOME: home, XDG_CACHE_HOME: path.join(home, '.cache') };
}

function isWritable(dir: string): boolean {
  try {
    makeDir(dir);
    accessSync(dir, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/**
 * Creates one level at a time, because Node's recursive mkdir hangs where folders cannot be created, such as under
 * /proc.
 */
function makeDir(dir: string): void {
  if (existsSync(dir)) return;
  makeDir(path.dirname(dir));
  try {
    mkdirSync(dir);
  } catch (error) {
    // Another process may have just created it.
    if (!existsSync(dir)) throw error;
  }
}

/** Returns every file with this name on the PATH, in PATH order. */
export function findOnPath(name: string, env: NodeJS.ProcessEnv): string[] {
  const dirs = (env.PATH ?? '').split(path.delimiter).filter((dir) => path.isAbsolute(dir));
  return dirs.map((dir) => path.join(dir, name)).filter((file) => existsSync(file));
}

export function isOnPath(name: string, env: NodeJS.ProcessEnv): boolean {
  return findOnPath(name, env).length > 0;
}

/**
 * Populates `dir` once. `build` works in a sibling folder that is renamed when complete, so a partial install is never
 * visible. A second run waits for the first, and builds only if the first fails or is killed.
 * @param onWait called once if this run has to wait
 */
export async function installOnce(
  dir: string,
  build: (partial: string) => Promise<void>,
  onWait: () => void = () => {},
): Promise<void> {
  if (existsSync(dir)) return;
  await mkdir(path.dirname(dir), { recursive: true });
  const signal = new AbortController().signal;
  // On a file system without locks, both runs build and the slower one discards its copy.
  using _lock = await acquireFileLock(`${dir}.install-lock`, signal, onWait).catch(() => undefined);
  if (existsSync(dir)) return;
  const partial = `${dir}.${randomUUID()}.partial`;
  try {
    await mkdir(partial, { recursive: true });
    await removeAbandonedInstalls(dir);
    await build(partial);
    await rename(partial, dir).catch((error: unknown) => {
      if (!existsSync(dir)) throw error;
    });
  } finally {
    await rm(partial, { recursive: true, force: true });
  }
}

/** Removes partial folders left by killed runs. Recent ones are kept, because they may still be in use. */
async function removeAbandonedInstalls(dir: string): Promise<void> {
  for (const name of await readdir(path.dirname(dir))) {
    if (!name.startsWith(`${path.basename(dir)}.`) || !name.endsWith('.partial')) continue;
    const file = path.join(path.dirname(dir), name);
    const { mtimeMs } = await stat(file).catch(() => ({ mtimeMs: Date.now() }));
    if (Date.now() - mtimeMs > ABANDONED_AFTER_MS) await rm(file, { recursive: true, force: true });
  }
}

export type CommandOptions = { cwd?: string; env?: NodeJS.ProcessEnv; limitMs?: number };

/**
 * @returns the command's standard output
 * @throws ColonnadeError `unavailable` with the last lines that the command printed
 */
export async function runCommand(
  command: string,
  args: readonly string[],
  { cwd, env, limitMs = 15 * 60_000 }: CommandOptions = {},
): Promise<string> {
  const combinedOutput: Buffer[] = [];
  const { exitCode, signal, error, stdout } = await runProgram(command, args, {
    cwd,
    env,
    timeoutMs: limitMs,
    onOutput: (chunk) => combinedOutput.push(chunk),
  });
  if (exitCode === 0) return String(stdout);
  const ending = signal ? `was killed by ${signal}` : `ended with exit code ${exitCode}`;
  const reason = error ? 'could not be run' : ending;
  const commandLine = [path.basename(command), ...args.slice(0, 3)].join(' ');
  const outputTail = String(Buffer.concat(combinedOutput)).trim().split('\n').slice(-5).join('\n');
  throw new ColonnadeError('unavailable', `"${commandLine}" ${reason}${outputTail && `: ${outputTail}`}`, {
    cause: error,
  });
}
