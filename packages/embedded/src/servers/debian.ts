import { existsSync, globSync } from 'node:fs';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { type AptOptions, downloadPackages } from './apt.ts';
import { findOnPath, runCommand } from './tools.ts';

/**
 * Unpacks Debian packages and their dependencies under `dir`, and writes a wrapper script at `dir/bin/<name>`
 * that sets the library path. It does not need root, and leaves the system's packages and package lists untouched.
 * @throws ColonnadeError `unavailable` if apt or a package is missing
 */
export async function unpackDebianPackages(
  name: string,
  packages: readonly string[],
  dir: string,
  env: NodeJS.ProcessEnv,
  options: AptOptions = {},
): Promise<void> {
  for (const tool of ['apt-get', 'dpkg-deb', 'dpkg']) {
    if (findOnPath(tool, env).length === 0)
      throw new ColonnadeError('unavailable', `${tool} is not on the PATH`);
  }
  const downloads = path.join(dir, 'downloads');
  await mkdir(downloads, { recursive: true });
  await downloadPackages(packages, downloads, env, options);
  const root = path.join(dir, 'root');
  for (const file of (await readdir(downloads)).filter((entry) => entry.endsWith('.deb'))) {
    await runCommand('dpkg-deb', ['--extract', path.join(downloads, file), root], { env });
  }
  await rm(downloads, { recursive: true });
  const libraries = await findLibraryDirs(root);
  // A C library works only with its own loader.
  const loaders = options.dependencies === 'all' ? libraries.map((lib) => `${lib}/ld-linux*`) : [];
  const [loader] = loaders.flatMap((pattern) => globSync(pattern, { cwd: root }));
  await writeWrapperScript(name, dir, libraries, loader);
}

/** Finds the shared library folders in the unpacked packages, both multiarch and plain `lib`. */
async function findLibraryDirs(root: string): Promise<string[]> {
  const architecture = (await runCommand('dpkg', ['--print-architecture'])).trim();
  const tripletByArchitecture = { amd64: 'x86_64-linux-gnu', arm64: 'aarch64-linux-gnu' } as Record<
    string,
    string
  >;
  const triplet = tripletByArchitecture[architecture] ?? '';
  const dirs = ['usr/lib', 'lib'].flatMap((base) => [path.join(base, triplet), base]);
  return [...new Set(dirs)].filter((dir) => existsSync(path.join(root, dir)));
}

/** The script finds its folder at run time, because the folder is renamed when the install completes. */
async function writeWrapperScript(
  name: string,
  dir: string,
  libraries: readonly string[],
  loader?: string,
): Promise<void> {
  const programs = ['usr/bin', 'usr/sbin', 'bin', 'sbin'].map((base) => path.join(base, name));
  const program = await findFirstFile(path.join(dir, 'root'), programs);
  if (!program) throw new ColonnadeError('unavailable', `the packages do not contain ${name}`);
  await mkdir(path.join(dir, 'bin'), { recursive: true });
  const searchPath = libraries.map((lib) => `$here/root/${lib}`).join(':');
  const launch = loader
    ? `exec "$here/root/${loader}" --library-path "${searchPath}"`
    : `LD_LIBRARY_PATH="${searchPath}" exec`;
  const script = [
    '#!/bin/sh',
    'here=$(cd "$(dirname "$0")/.." && pwd)',
    `${launch} "$here/root/${program}" "$@"`,
    '',
  ].join('\n');
  await writeFile(path.join(dir, 'bin', name), script, { mode: 0o755 });
}

async function findFirstFile(root: string, candidates: readonly string[]): Promise<string | undefined> {
  for (const candidate of candidates) {
    const content = await readFile(path.join(root, candidate)).catch(() => undefined);
    if (content) return candidate;
  }
  return undefined;
}
