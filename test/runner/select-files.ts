import { readFileSync } from 'node:fs';
import { glob, stat } from 'node:fs/promises';
import path from 'node:path';
import type { RunOptions } from './options.ts';

/** The folders with the slowest files come first, so that the run does not end with idle cores waiting for one file. */
const FOLDERS = ['infra', 'packages', 'services/tls-rotator', 'test', 'services', 'scripts'];

/** Long tests take minutes, or need a cluster, outages, upgrades or a browser. */
export const isLong = (file: string): boolean => file.endsWith('.long.test.ts');

/** Soak tests are too slow to run on every change: they try many faults, every version or real waiting times. */
export const isSoak = (file: string): boolean => file.endsWith('.soak.test.ts');

/** Matches files that do more in the soak run, because they import a seed or have generated cases or variations. */
const DOES_MORE = /\/support\/(?:seed|property|fuzz)\.ts'|\b(?:generatedCases|soakTest)\(/u;

/**
 * Returns the test files to run, relative to the checkout. With paths, the everyday suite also includes the long tests
 * under them, and any soak test named in full.
 * @param options.paths files, folders, partial paths or globs
 * @throws Error when a path matches no test
 */
export async function selectFiles(root: string, { paths, suite }: RunOptions): Promise<string[]> {
  const all = new Set<string>();
  for (const folder of FOLDERS) {
    const found = await Array.fromAsync(
      glob(`${folder}/**/*.test.ts`, { cwd: root, exclude: (name) => name === 'node_modules' }),
    );
    for (const file of found.sort()) all.add(file);
  }
  const isNamed = (file: string) => paths.some((name) => path.resolve(root, name) === path.join(root, file));
  const belongs = {
    everyday: (file: string) => (isSoak(file) ? isNamed(file) : !isLong(file) || paths.length > 0),
    long: isLong,
    soak: (file: string) => isSoak(file) || DOES_MORE.test(readFileSync(path.join(root, file), 'utf8')),
  };
  const candidates = [...all].filter(belongs[suite]);
  if (paths.length === 0) return candidates;
  const chosen = new Set<string>();
  for (const name of paths) {
    const matching = await match(root, candidates, name);
    if (matching.length === 0)
      throw new Error(`no ${suite === 'everyday' ? 'test' : `${suite} test`} file matches "${name}"`);
    for (const file of matching) chosen.add(file);
  }
  return candidates.filter((file) => chosen.has(file));
}

async function match(root: string, all: readonly string[], name: string): Promise<string[]> {
  const relative = path.relative(root, path.resolve(root, name));
  const info = await stat(path.join(root, relative)).catch(() => undefined);
  if (info?.isFile()) return all.filter((file) => file === relative);
  if (info?.isDirectory()) return all.filter((file) => file.startsWith(relative ? `${relative}/` : ''));
  return all.filter((file) => file.includes(name) || path.matchesGlob(file, name));
}
