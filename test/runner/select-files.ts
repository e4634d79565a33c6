import { glob, stat } from 'node:fs/promises';
import path from 'node:path';
import type { RunOptions } from './options.ts';

export const TEST_FOLDERS = ['infra', 'packages', 'scripts', 'services', 'test'];

/** Long tests take minutes, or need a cluster, outages, upgrades or a browser. */
export const isLongTestFile = (file: string): boolean => file.endsWith('.long.test.ts');

/** Soak tests are too slow to run on every change: they try many faults, every version or real waiting times. */
export const isSoakTestFile = (file: string): boolean => file.endsWith('.soak.test.ts');

/**
 * Returns the test files to run, relative to the checkout. With paths, the everyday suite also includes the long tests
 * under them, and any soak test named in full. The soak run has every file, so that it misses no variation.
 * @param options.paths files, folders, partial paths or globs
 * @param cwd a folder of the checkout, such as a workspace, limits the run to its tests, and paths start there
 * @throws Error when a path matches no test
 */
export async function selectFiles(
  root: string,
  { paths, suite }: Pick<RunOptions, 'paths' | 'suite'>,
  cwd = root,
): Promise<string[]> {
  const scope = cwd.startsWith(`${root}/`) ? `${path.relative(root, cwd)}/` : '';
  const allFiles = new Set<string>();
  for (const folder of TEST_FOLDERS) {
    const folderFiles = await Array.fromAsync(
      glob(`${folder}/**/*.test.ts`, { cwd: root, exclude: (name) => name === 'node_modules' }),
    );
    for (const file of folderFiles.sort()) allFiles.add(file);
  }
  const isNamed = (file: string) =>
    paths.some((name) => path.resolve(root, scope, name) === path.join(root, file));
  const suiteFilters = {
    everyday: (file: string) =>
      isSoakTestFile(file) ? isNamed(file) : !isLongTestFile(file) || paths.length > 0,
    long: isLongTestFile,
    soak: () => true,
  };
  const candidates = [...allFiles].filter((file) => file.startsWith(scope)).filter(suiteFilters[suite]);
  if (paths.length === 0) return candidates;
  const selected = new Set<string>();
  for (const name of paths) {
    const matching = await matchFiles(root, scope, candidates, name);
    if (matching.length === 0)
      throw new Error(`no ${suite === 'everyday' ? 'test' : `${suite} test`} file matches "${name}"`);
    for (const file of matching) selected.add(file);
  }
  return candidates.filter((file) => selected.has(file));
}

async function matchFiles(
  root: string,
  scope: string,
  files: readonly string[],
  name: string,
): Promise<string[]> {
  const relative = path.relative(root, path.resolve(root, scope, name));
  const info = await stat(path.join(root, relative)).catch(() => undefined);
  if (info?.isFile()) return files.filter((file) => file === relative);
  if (info?.isDirectory()) return files.filter((file) => file.startsWith(relative ? `${relative}/` : ''));
  return files.filter((file) => file.includes(name) || path.matchesGlob(file, scope + name));
}
