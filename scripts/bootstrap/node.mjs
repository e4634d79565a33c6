// Finds a Node.js that can run our TypeScript, or installs this platform's build from npm.
import { execFile, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import path from 'node:path';
import process from 'node:process';
import { installOnce } from './cache.mjs';
import { withLock } from './lock.mjs';
import { NODE_PACKAGES } from './node-packages.mjs';
import { npmInstall } from './npm.mjs';
import { runStep, StepError } from './steps.mjs';

const requiredMajor = 26;
/** Node.js's Linux builds need this library, which a minimal system lacks. */
const LIBATOMIC_FIX =
  'As root, run "apt-get install libatomic1" (or "dnf install libatomic"). Then run the same command again.';

/**
 * @param {string} cache the tools cache
 * @param {NodeJS.ProcessEnv} env the installers' environment
 * @param {{ needsTypeScript: boolean }} options Debian builds Node.js without TypeScript support
 * @returns {Promise<string>} the path of a suitable `node`
 */
export async function ensureNode(cache, env, { needsTypeScript }) {
  if (isNewEnough(process.version) && (process.features.typescript || !needsTypeScript))
    return process.execPath;
  const onPath = await findOnPath(process.env.PATH ?? '', needsTypeScript);
  if (onPath) return onPath;
  const platform = `${process.platform}-${process.arch}`;
  const nodePackage = NODE_PACKAGES[platform];
  const fix = `Install an official build of Node.js ${requiredMajor} or later as "node" on your PATH, then run the same command again.`;
  if (!nodePackage)
    throw new StepError(`Node.js ${requiredMajor} cannot be installed automatically on ${platform}`, { fix });
  const dir = path.join(cache, `node-${nodePackage.version}-${platform}`);
  const binary = path.join(dir, 'bin', 'node');
  if (existsSync(binary)) return binary;
  await withLock(`${dir}.lock`, async () => {
    if (existsSync(binary)) return;
    const limitation = isNewEnough(process.version) ? ', without TypeScript support' : '';
    await runStep(
      `Node.js ${nodePackage.version} from npm, packed by a third party (this is ${process.version}${limitation})`,
      () => installOnce(dir, (partial) => installNode(partial, nodePackage, env, fix)),
    );
  });
  return binary;
}

/**
 * @param {string} dir
 * @param {import('./npm.mjs').Pinned} nodePackage
 * @param {NodeJS.ProcessEnv} env
 * @param {string} fix
 */
async function installNode(dir, nodePackage, env, fix) {
  await npmInstall(dir, nodePackage, env);
  await rename(path.join(dir, 'node_modules', nodePackage.name, 'bin'), path.join(dir, 'bin'));
  const binary = path.join(dir, 'bin', 'node');
  const { status, stderr, error } = spawnSync(binary, ['--version'], { encoding: 'utf8' });
  if (status === 0) return;
  throw new StepError(`${nodePackage.name} does not run on this system`, {
    detail: error?.message ?? stderr,
    fix: stderr?.includes('libatomic.so') ? LIBATOMIC_FIX : fix,
  });
}

/**
 * @param {string} searchPath
 * @param {boolean} needsTypeScript
 */
async function findOnPath(searchPath, needsTypeScript) {
  for (const dir of searchPath.split(path.delimiter)) {
    const binary = path.join(dir, 'node');
    if (!path.isAbsolute(dir) || !existsSync(binary)) continue;
    // Every command pays for this search, and --version is much faster than running a script.
    if (!isNewEnough(await runNode(binary, ['--version']))) continue;
    if (!needsTypeScript) return binary;
    if (/^(?:strip|transform)$/mu.test(await runNode(binary, ['--print', 'process.features.typescript'])))
      return binary;
  }
  return undefined;
}

/**
 * @param {string} binary
 * @param {string[]} args
 * @returns {Promise<string>} its output, or an empty string if the binary can't be run
 */
async function runNode(binary, args) {
  return await new Promise((resolve) => {
    execFile(binary, args, { timeout: 10_000 }, (error, stdout) => resolve(error ? '' : stdout.trim()));
  });
}

/** @param {string} version */
function isNewEnough(version) {
  return Number.parseInt(version.slice(1), 10) >= requiredMajor;
}
