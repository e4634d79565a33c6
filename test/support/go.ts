import { createHash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { findOnPath, getToolsCacheDir, installOnce, runCommand } from '@colonnade/embedded/servers';

/** Returns the reason to skip tests that build Go programs, or false if they can run. */
export function skipWithoutGo(): false | string {
  return findOnPath('go', process.env).length > 0 ? false : 'no go on the PATH: install Go 1.27 or later';
}

/**
 * Builds the Go program in a folder into the tools cache, once for each version of its sources. Concurrent callers wait
 * for the same build. The first build takes a minute or two because it compiles the dependencies.
 * @param main the package to build, if it is a tool in the folder's go.mod
 * @returns the program's path
 * @throws ColonnadeError `unavailable` with the last lines of the compiler's output
 */
export async function buildGo(dir: string, main = '.'): Promise<string> {
  const name = path.basename(dir);
  const folder = `go-${name}-${await hashSources(dir)}-${process.platform}-${process.arch}`;
  const target = path.join(getToolsCacheDir(process.env), folder);
  // The runner kills a test file that stays silent for minutes.
  using _progress = setInterval(() => console.error(`colonnade: still building ${name}`), 60_000);
  await installOnce(target, (partial) => compile(dir, main, path.join(partial, name)));
  return path.join(target, name);
}

async function compile(dir: string, main: string, program: string): Promise<void> {
  const flags = ['-trimpath', '-ldflags=-s -w', '-mod=readonly', '-buildvcs=false'];
  await runCommand('go', ['build', ...flags, '-o', program, main], {
    cwd: dir,
    env: { ...process.env, GOFLAGS: '', CGO_ENABLED: '0' },
  });
}

async function hashSources(dir: string): Promise<string> {
  const files = (await readdir(dir)).filter((file) => /\.go$|^go\.(?:mod|sum)$/u.test(file)).sort();
  const hash = createHash('sha256');
  for (const file of files) hash.update(`${file}\0`).update(await readFile(path.join(dir, file)));
  return hash.digest('hex').slice(0, 16);
}
