// Finds or installs a Node.js 24, and writes the bundles of `lib/` when a source is newer than they are.
import { existsSync, statSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { resolveCache } from './cache.mjs';
import { ensureDependencies } from './dependencies.mjs';
import { withLock } from './lock.mjs';
import { ensureNode } from './node.mjs';
import { installEnv, runInstaller } from './npm.mjs';
import { StepError, step } from './steps.mjs';

const root = path.resolve(fileURLToPath(import.meta.url), '..', '..', '..');
const bundle = path.join(root, 'lib', 'colonnade.cjs');
const bundler = path.join(root, 'scripts', 'bundle', 'main.ts');

/** @returns {Promise<{node: string, program: string, cache: string}>} the command, a Node.js that runs it, and the tools cache */
async function prepare() {
  if (process.platform === 'win32') {
    throw new StepError('Colonnade does not run on Windows itself', { fix: 'Use WSL 2, Linux or macOS.' });
  }
  const cache = resolveCache(root, process.env);
  const env = installEnv(cache, process.env);
  const node = await ensureNode(cache, env);
  const ready = { node, cache, program: bundle };
  // The package has its bundles, and no sources.
  if (!existsSync(bundler)) return ready;
  if (await isProductionInstall())
    return { ...ready, program: path.join(root, 'packages', 'cli', 'src', 'main.ts') };
  await ensureDependencies(root, cache, node, env);
  if (await isCurrent()) return ready;
  await withLock(path.join(root, '.colonnade', 'bundle.lock'), async () => {
    if (await isCurrent()) return;
    await step('bundles of the programs', () => runInstaller([node, bundler], { cwd: root, env }));
  });
  return ready;
}

/** @returns {Promise<boolean>} whether the packages were installed with `--prod`: such a host may have no registry, and has no bundler */
async function isProductionInstall() {
  const record = await readFile(path.join(root, 'node_modules', '.modules.yaml'), 'utf8').catch(() => '');
  return /devDependencies"?: false/u.test(record);
}

/** @returns {Promise<boolean>} whether nothing that the bundles are made of has changed since */
async function isCurrent() {
  const made = statSync(path.join(root, 'lib', 'licences.txt'), { throwIfNoEntry: false })?.mtimeMs;
  if (made === undefined) return false;
  const sources = async (/** @type {string} */ group) =>
    (await readdir(path.join(root, group))).map((name) => `${group}/${name}/src`);
  const folders = [
    'scripts',
    'packages/console/app',
    ...(await sources('packages')),
    ...(await sources('services')),
  ];
  const files = ['package.json', 'pnpm-lock.yaml'];
  for (const folder of folders.filter((one) => existsSync(path.join(root, one)))) {
    const inside = await readdir(path.join(root, folder), { recursive: true });
    // Folders too: a file that was removed leaves its trace only there.
    files.push(folder, ...inside.map((one) => `${folder}/${one}`));
  }
  return files.every(
    (file) => (statSync(path.join(root, file), { throwIfNoEntry: false })?.mtimeMs ?? made) < made,
  );
}

/** The command and a Node.js that runs it. After a fault it says why, and ends the process. */
export function ensureBundle() {
  return prepare().catch((error) => {
    console.error(error instanceof StepError ? error.report() : error);
    process.exit(1);
  });
}
