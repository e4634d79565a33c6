// Finds or installs Node.js 26, and rebuilds the bundles in `lib/` if any source file is newer.
import { existsSync, statSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { resolveCache } from './cache.mjs';
import { ensureDependencies } from './dependencies.mjs';
import { withLock } from './lock.mjs';
import { ensureNode } from './node.mjs';
import { buildInstallEnv, runInstaller } from './npm.mjs';
import { runStep, StepError } from './steps.mjs';

const root = path.resolve(fileURLToPath(import.meta.url), '..', '..', '..');
const bundle = path.join(root, 'lib', 'colonnade.cjs');
const bundler = path.join(root, 'scripts', 'bundle', 'main.ts');

/**
 * @returns {Promise<{node: string, program: string, cache: string}>} a suitable Node.js, the CLI's entry point, and the
 * tools cache
 */
async function prepare() {
  if (process.platform === 'win32') {
    throw new StepError('Colonnade does not run natively on Windows', { fix: 'Use WSL 2, Linux or macOS.' });
  }
  const cache = resolveCache(root, process.env);
  const env = buildInstallEnv(cache, process.env);
  // The published package has bundles but no sources.
  const isCheckout = existsSync(bundler);
  const node = await ensureNode(cache, env, { needsTypeScript: isCheckout });
  const result = { node, cache, program: bundle };
  if (!isCheckout) return result;
  if (await isProductionInstall())
    return { ...result, program: path.join(root, 'packages', 'cli', 'src', 'main.ts') };
  await ensureDependencies(root, cache, node, env);
  if (await isCurrent()) return result;
  await withLock(path.join(root, '.colonnade', 'bundle.lock'), async () => {
    if (await isCurrent()) return;
    await runStep('building the bundles', () => runInstaller([node, bundler], { cwd: root, env }));
  });
  return result;
}

/**
 * @returns {Promise<boolean>} whether the packages were installed with `--prod`, in which case there is no bundler and
 * the registry may be unreachable
 */
async function isProductionInstall() {
  const record = await readFile(path.join(root, 'node_modules', '.modules.yaml'), 'utf8').catch(() => '');
  return /devDependencies"?: false/u.test(record);
}

/** @returns {Promise<boolean>} whether the bundles are newer than all of their sources */
async function isCurrent() {
  const builtAtMs = statSync(path.join(root, 'lib', 'licences.txt'), { throwIfNoEntry: false })?.mtimeMs;
  if (builtAtMs === undefined) return false;
  const listSourceDirs = async (/** @type {string} */ group) =>
    (await readdir(path.join(root, group))).map((name) => `${group}/${name}/src`);
  const folders = [
    'scripts',
    'packages/console/app',
    ...(await listSourceDirs('packages')),
    ...(await listSourceDirs('services')),
  ];
  const files = ['package.json', 'pnpm-lock.yaml'];
  for (const folder of folders.filter((candidate) => existsSync(path.join(root, candidate)))) {
    const entries = await readdir(path.join(root, folder), { recursive: true });
    // Include folders, because deleting a file changes only its folder's mtime.
    files.push(folder, ...entries.map((entry) => `${folder}/${entry}`));
  }
  return files.every(
    (file) => (statSync(path.join(root, file), { throwIfNoEntry: false })?.mtimeMs ?? builtAtMs) < builtAtMs,
  );
}

/** Returns the CLI's entry point and a Node.js to run it with. On failure, prints the reason and exits. */
export function ensureBundle() {
  return prepare().catch((error) => {
    console.error(error instanceof StepError ? error.report() : error);
    process.exit(1);
  });
}
