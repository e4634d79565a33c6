import { readFileSync } from 'node:fs';
import { glob, stat } from 'node:fs/promises';
import path from 'node:path';
import type { RunOptions } from './options.ts';

/** The folders with the longest files come first, so that no core waits for one of them at the end. */
const FOLDERS = ['infra', 'packages', 'services/tls-rotator', 'test', 'services', 'scripts'];

/** A test that takes minutes, or needs a cluster, outages, upgrades or browsers, says so in its file's name. */
export const isLong = (file: string): boolean => file.endsWith('.long.test.ts');

/** A test that needs more time than each change can give it: many faults, every version, real waiting times. */
export const isSoak = (file: string): boolean => file.endsWith('.soak.test.ts');

/** A file that does more in the soak run imports a seed, or has generated cases or variations. */
const DOES_MORE = /\/support\/(?:seed|property|fuzz)\.ts'|\b(?:generatedCases|soakTest)\(/u;

/**
 * The test files to run, relative to the checkout.
 * With paths, the everyday suite also takes the long tests there, and a soak test that is named in full.
 * @param options.paths files, folders, parts of a path, or globs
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
