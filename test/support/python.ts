import { execFile, spawn } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile, realpath, rename, rm, symlink } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { findOnPath, getToolsCacheDir } from '@colonnade/embedded/servers';
import { installFromConda } from './conda.ts';
import { withLock } from './lock.ts';
import { skipWithoutPrograms } from './programs.ts';

const run = promisify(execFile);

/**
 * The Pythons that the tests run on, each with the versions that can stand in for it. Salt 3008's official packages
 * bundle 3.14, and those of 3006 and 3007 bundle 3.11. Everything that doesn't run inside Salt uses the latest.
 */
const VERSIONS = {
  '3.15': ['3.15'],
  '3.14': ['3.10', '3.11', '3.12', '3.13', '3.14'],
  '3.11': ['3.10', '3.11', '3.12'],
};
const LATEST = '3.15';

type Version = keyof typeof VERSIONS;
type Python = { command: string; version: string };

/** Salt needs timelib, which pip compiles with Python's headers. */
const PROBE = `import ensurepip, os, sys, sysconfig, venv
assert os.path.exists(sysconfig.get_path("include") + "/Python.h")
print("%d.%d.%d" % sys.version_info[:3])`;

/**
 * Finds a Python that can create virtual environments.
 * @param version the version to look for. Salt's come from conda-forge if possible, and the latest only if it is missing
 * @throws Error that says what to install
 */
export async function findPython(version: Version = LATEST): Promise<Python> {
  const python =
    (version === LATEST ? await findInstalled([version]) : undefined) ??
    (await findInConda(version)) ??
    (await findInstalled([version])) ??
    (await findInstalled(VERSIONS[version]));
  if (python !== undefined) return python;
  throw new Error(`no Python ${version} with venv and headers was found; install it, or micromamba`);
}

/** Returns the reason to skip tests that install Salt, or false if they can run. */
export async function skipWithoutSalt(): Promise<false | string> {
  return (
    skipWithoutPrograms('gcc') ||
    (await findPython('3.14').then(
      () => false as const,
      (error: Error) => error.message,
    ))
  );
}

/** Prefers the system Python: distributions optimize their builds, which cuts Salt's run time by a quarter. */
async function findInstalled(versions: readonly string[]): Promise<Python | undefined> {
  for (const command of ['/usr/bin/python3', 'python3', ...versions.map((version) => `python${version}`)]) {
    const python = await probe(command);
    if (versions.some((version) => python?.version.startsWith(`${version}.`))) return python;
  }
  return undefined;
}

async function findInConda(version: Version): Promise<Python | undefined> {
  if (findOnPath('micromamba', process.env).length === 0) return undefined;
  return await probe(path.join(await installFromConda(`python${version}`), 'python3'));
}

async function probe(command: string): Promise<Python | undefined> {
  const result = await run(command, ['-c', PROBE]).catch(() => undefined);
  return result && { command, version: result.stdout.trim() };
}

/**
 * Creates a virtual environment with exactly these pinned requirements, once and atomically, in the tools cache. If
 * several processes call this at the same time, one builds it and the others wait.
 * @param name a readable prefix for the folder name, which ends in a hash of the Python version and the requirements
 * @param version see `findPython`. By default, an environment with Salt gets the one that Salt's official packages bundle
 * @returns the path of its Python
 * @throws Error with the end of pip's output
 */
export async function ensureVenv(name: string, pins: readonly string[], version?: Version): Promise<string> {
  const salt = pins.find((pin) => pin.startsWith('salt=='));
  const python = await findPython(version ?? (salt === undefined ? LATEST : getBundledPython(salt)));
  // Some of the pinned dependencies of Salt need Python 3.11, so let pip choose older ones.
  const requirements = salt !== undefined && python.version.startsWith('3.10.') ? [salt] : pins;
  // Salt's pins are complete, and its newest patch can ask for a certifi that a mirror doesn't have yet.
  const flags = salt !== undefined && requirements === pins ? ['--no-deps'] : [];
  const identity = JSON.stringify([python.version, [...requirements].sort()]);
  const hash = createHash('sha256').update(identity).digest('hex').slice(0, 16);
  const cache = getToolsCacheDir(process.env);
  const link = path.join(cache, `venv-${name}-${hash}`);
  await mkdir(cache, { recursive: true });
  while (!existsSync(link)) {
    await withLock(`${link}.lock`, async () => {
      if (!existsSync(link)) await build(link, python.command, [...flags, ...requirements]);
    });
  }
  return path.join(await realpath(link), 'bin', 'python');
}

function getBundledPython(salt: string): Version {
  return /^salt==300[67]\./u.test(salt) ? '3.11' : '3.14';
}

/**
 * A virtual environment contains its own path and cannot be moved, so build it in place and link to it once it is
 * complete.
 */
async function build(link: string, python: string, requirements: readonly string[]): Promise<void> {
  const dir = `${link}.${randomBytes(4).toString('hex')}`;
  try {
    await runBuildStep(python, ['-m', 'venv', dir]);
    const pip = [
      '-m',
      'pip',
      'install',
      '--disable-pip-version-check',
      '--no-input',
      '--no-compile',
      '--quiet',
    ];
    if (requirements.length > 0)
      await runBuildStep(path.join(dir, 'bin', 'python'), [...pip, ...requirements]);
    const draft = `${dir}.link`;
    await symlink(path.basename(dir), draft);
    await rename(draft, link);
  } catch (error) {
    await rm(dir, { recursive: true, force: true });
    throw error;
  }
}

async function runBuildStep(command: string, args: readonly string[]): Promise<void> {
  // Salt's timelib is a single C file that takes more than a minute to compile with optimization.
  const env = { ...process.env, CFLAGS: '-O0 -g0' };
  const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'], env });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => {
      output = (output + text).slice(-4_000);
    });
  }
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  child.on('error', reject);
  child.on('close', (code) => {
    if (code === 0) resolve();
    else
      reject(
        new Error(`${command} ${args.slice(0, 3).join(' ')} ended with exit code ${code}: ${output.trim()}`),
      );
  });
  await promise;
}

/** Reads a requirements file with one entry per line. Lines that start with `#` are comments. */
export async function readRequirements(file: string): Promise<string[]> {
  const lines = (await readFile(file, 'utf8')).split('\n').map((line) => line.trim());
  return lines.filter((line) => line !== '' && !line.startsWith('#'));
}
