import { glob, stat } from 'node:fs/promises';
import path from 'node:path';
import { createModuleGraph, type ModuleGraph } from './module-graph.ts';
import type { RunOptions } from './options.ts';

export const TEST_FOLDERS = ['infra', 'packages', 'scripts', 'services', 'test'];

/** Long tests take minutes, or need a cluster, outages, upgrades or a browser. */
export const isLongTestFile = (file: string): boolean => file.endsWith('.long.test.ts');

/** Soak tests are too slow to run on every change: they try many faults, every version or real waiting times. */
export const isSoakTestFile = (file: string): boolean => file.endsWith('.soak.test.ts');

/** `soakTest`, `isSoakTest`, `getCaseCount` and `fc` all come down to these two variables. */
const READS_SOAK_SETTING = /\benv\.COLONNADE_TEST_(?:SOAK|SEED)\b/u;

/** The soak run has a newer MongoDB, but that alone is no reason to repeat a file. */
const isServerChoice = (importer: string, file: string) =>
  importer === 'test/support/replica-set.ts' && file === 'test/support/generated-cases.ts';

/** Whether a file has variations, generated cases or a seed, either itself or in anything that it imports. */
function doesMoreInSoak(modules: ModuleGraph, file: string): boolean {
  return modules
    .listLoadedFiles([file], isServerChoice)
    .some((loadedFile) => READS_SOAK_SETTING.test(modules.getSource(loadedFile)));
}

/** Whether a soak file of the same name imports this one, and so already runs it in full. */
function hasSoakWrapper(modules: ModuleGraph, file: string): boolean {
  return modules.listLoadedFiles([file.replace(/(?:\.long)?\.test\.ts$/u, '.soak.test.ts')]).includes(file);
}

/**
 * Returns the test files to run, relative to the checkout. With paths, the everyday suite also includes the long tests
 * under them, and any soak test named in full.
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
  const modules = createModuleGraph(root);
  const suiteFilters = {
    everyday: (file: string) =>
      isSoakTestFile(file) ? isNamed(file) : !isLongTestFile(file) || paths.length > 0,
    long: isLongTestFile,
    soak: (file: string) =>
      isSoakTestFile(file) ||
      (doesMoreInSoak(modules, file) && (isNamed(file) || !hasSoakWrapper(modules, file))),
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
