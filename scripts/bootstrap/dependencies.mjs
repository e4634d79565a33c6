// Installs the workspace's packages with pnpm, but only if they are out of sync with the lockfile.
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import process from 'node:process';
import { installOnce } from './cache.mjs';
import { withLock } from './lock.mjs';
import { npmInstall, runInstaller } from './npm.mjs';
import { readNpmSettings } from './npm-settings.mjs';
import { writePnpmSettings } from './pnpm-settings.mjs';
import { runStep } from './steps.mjs';

const pnpmVersion = '12.31.0';
const pnpmIntegrity =
  'sha512-kM3+6MZe+YIIFSUmk7DKFNFrsVKD+1cp2Cs33DPEb2mg3CU5wMyop/c3paHiCjUdYwYRzggJUE+CTap+NvS50A==';

/**
 * @param {string} root the checkout
 * @param {string} cache the tools cache
 * @param {string} node the Node.js to run pnpm with
 * @param {NodeJS.ProcessEnv} env the installers' environment
 */
export async function ensureDependencies(root, cache, node, env) {
  const stamp = path.join(root, 'node_modules', '.colonnade-installed');
  const expectedHash = await computeFingerprint(root);
  const isCurrent = async () => (await readFile(stamp, 'utf8').catch(() => '')) === expectedHash;
  if (await isCurrent()) return;
  await withLock(path.join(root, '.colonnade', 'install.lock'), async () => {
    if (await isCurrent()) return;
    const pnpm = await ensurePnpm(cache, env);
    const settings = await readNpmSettings();
    const { args, env: pnpmEnv } = await writePnpmSettings(root, settings, env);
    await runStep('installing the workspace packages', () =>
      runInstaller([node, pnpm, 'install', '--frozen-lockfile', '--reporter=append-only', ...args], {
        cwd: root,
        settings,
        env: { ...pnpmEnv, PATH: `${path.dirname(node)}${path.delimiter}${env.PATH ?? ''}`, CI: 'true' },
      }),
    );
    await writeFile(stamp, expectedHash);
  });
}

/**
 * Installs pnpm in the tools cache rather than using npx, because concurrent npx runs corrupt each other's folder.
 * @param {string} cache
 * @param {NodeJS.ProcessEnv} env
 * @returns {Promise<string>} the script to run with Node.js
 */
async function ensurePnpm(cache, env) {
  const dir = path.join(cache, `pnpm-${pnpmVersion}-${process.platform}-${process.arch}`);
  const script = path.join(dir, 'node_modules', 'pnpm', 'bin', 'pnpm.mjs');
  if (existsSync(script)) return script;
  await withLock(`${dir}.lock`, async () => {
    if (existsSync(script)) return;
    await runStep(`pnpm ${pnpmVersion} from npm`, () =>
      installOnce(dir, (partial) =>
        npmInstall(partial, { name: 'pnpm', version: pnpmVersion, integrity: pnpmIntegrity }, env),
      ),
    );
  });
  return script;
}

/**
 * @param {string} root
 * @returns {Promise<string>} a hash of everything that can affect an install
 */
async function computeFingerprint(root) {
  const hash = createHash('sha256').update(`pnpm ${pnpmVersion} ${process.platform} ${process.arch}\n`);
  for (const file of await listManifests(root)) {
    hash.update(`${file}\n`).update(await readFile(path.join(root, file)));
  }
  return hash.digest('hex');
}

/** @param {string} root */
async function listManifests(root) {
  const files = [
    'pnpm-lock.yaml',
    'pnpm-workspace.yaml',
    '.npmrc',
    'package.json',
    'test/package.json',
    'test/support/package.json',
  ];
  for (const group of ['packages', 'services']) {
    const names = await readdir(path.join(root, group)).catch(() => []);
    files.push(...names.sort().map((name) => `${group}/${name}/package.json`));
  }
  return files.filter((file) => existsSync(path.join(root, file)));
}
