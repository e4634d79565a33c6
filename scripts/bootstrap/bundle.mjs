// Finds or installs a Node.js 24, and bundles the command when its sources are newer than the bundle.
import { existsSync } from 'node:fs';
import { readdir, readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { resolveCache } from './cache.mjs';
import { ensureDependencies } from './dependencies.mjs';
import { withLock } from './lock.mjs';
import { ensureNode } from './node.mjs';
import { installEnv, runInstaller } from './npm.mjs';
import { StepError } from './steps.mjs';

const root = path.resolve(fileURLToPath(import.meta.url), '..', '..', '..');
const bundle = path.join(root, '.colonnade', 'cli', 'colonnade.cjs');

/** @returns {Promise<{node: string, program: string}>} the command, which is there and current, and a Node.js that runs it */
async function prepare() {
  if (process.platform === 'win32') {
    throw new StepError('Colonnade does not run on Windows itself', { fix: 'Use WSL 2, Linux or macOS.' });
  }
  const cache = resolveCache(root, process.env);
  const env = installEnv(cache, process.env);
  const node = await ensureNode(cache, env);
  if (await isProductionInstall())
    return { node, program: path.join(root, 'packages', 'cli', 'src', 'main.ts') };
  await ensureDependencies(root, cache, node, env);
  if (await isCurrent()) return { node, program: bundle };
  await withLock(`${bundle}.lock`, async () => {
    if (await isCurrent()) return;
    await runInstaller([node, path.join(root, 'scripts', 'bundle-cli.ts'), bundle], { cwd: root, env });
  });
  return { node, program: bundle };
}

/** @returns {Promise<boolean>} whether the packages were installed with `--prod`: such a host may have no registry, and has no bundler */
async function isProductionInstall() {
  const record = await readFile(path.join(root, 'node_modules', '.modules.yaml'), 'utf8').catch(() => '');
  return /devDependencies"?: false/u.test(record);
}

/** @returns {Promise<boolean>} whether nothing the bundle is made of has changed since */
async function isCurrent() {
  const made = (await stat(bundle).catch(() => undefined))?.mtimeMs;
  if (made === undefined) return false;
  const files = [path.join(root, 'pnpm-lock.yaml'), path.join(root, 'scripts', 'bundle-cli.ts')];
  for (const name of await readdir(path.join(root, 'packages'))) {
    const dir = path.join(root, 'packages', name, 'src');
    if (!existsSync(dir)) continue;
    const inside = await readdir(dir, { recursive: true });
    // Folders too: a file that was removed leaves its trace only there.
    files.push(dir, ...inside.map((one) => path.join(dir, one)));
  }
  const times = await Promise.all(files.map(async (file) => (await stat(file)).mtimeMs));
  return times.every((time) => time < made);
}

/** The command and a Node.js that runs it. After a fault it says why, and ends the process. */
export function ensureBundle() {
  return prepare().catch((error) => {
    console.error(error instanceof StepError ? error.report() : error);
    process.exit(1);
  });
}
