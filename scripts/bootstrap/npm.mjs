// Runs npm, the only installer that is sure to be present, quietly and without install scripts.
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';
import { isWritable } from './cache.mjs';
import { hideCredentials, suggestFix } from './install-failure.mjs';
import { getNpmCommand, readNpmSettings, toVariableName } from './npm-settings.mjs';
import { StepError } from './steps.mjs';

const timeoutMs = 15 * 60_000;

const INSTALL_FLAGS = [
  '--ignore-scripts',
  '--no-audit',
  '--no-fund',
  '--loglevel=error',
  // Whatever the user prefers, we need this layout, a lockfile with checksums, and pnpm's optional binary.
  '--install-strategy=hoisted',
  '--save',
  '--package-lock',
  '--lockfile-version=3',
  '--include=optional',
];

/**
 * Builds the environment for installers. If the home directory isn't writable, they get one in the cache, but keep the
 * user's npm configuration (registry, proxy, certificates).
 * @param {string} cache
 * @param {NodeJS.ProcessEnv} env
 * @returns {NodeJS.ProcessEnv}
 */
export function buildInstallEnv(cache, env) {
  const home = os.homedir();
  const result = { ...env };
  // The npm that started us set these for its own project, so they must not reach the npm that we start.
  for (const name of Object.keys(env)) {
    if (/^npm_config_(?:(?:local_|global_)?prefix|global|dry_run|allow_scripts)$/iu.test(name))
      delete result[name];
  }
  if (path.isAbsolute(home) && existsSync(home) && isWritable(path.join(home, '.npm'))) return result;
  for (const name of [
    'npm_config_cache',
    'XDG_DATA_HOME',
    'XDG_STATE_HOME',
    'XDG_CONFIG_HOME',
    'PNPM_HOME',
  ]) {
    delete result[name];
  }
  const userConfig = path.join(home, '.npmrc');
  if (!result.npm_config_userconfig && existsSync(userConfig)) result.npm_config_userconfig = userConfig;
  result.HOME = path.join(cache, 'home');
  result.XDG_CACHE_HOME = path.join(cache, 'home', '.cache');
  return result;
}

/** @typedef {{ name: string, version: string, integrity: string }} Pinned */

/**
 * Installs a package into an empty folder, and verifies its checksum before any of its code runs.
 * @param {string} dir
 * @param {Pinned} pinned
 * @param {NodeJS.ProcessEnv} env
 */
export async function npmInstall(dir, { name, version, integrity }, env) {
  await writeFile(path.join(dir, 'package.json'), '{"private":true}\n');
  // npm runs outside the project, so it would miss the project's file and misread relative paths.
  const settings = await readNpmSettings();
  const npmEnv = { ...env };
  for (const [key, value] of Object.entries(settings)) {
    const variable = toVariableName('npm', key);
    delete npmEnv[variable.toUpperCase()];
    npmEnv[variable] = value;
  }
  const commandLine = [...getNpmCommand(), 'install', ...INSTALL_FLAGS, `${name}@${version}`];
  await runInstaller(commandLine, { cwd: dir, env: npmEnv, settings });
  // npm has already verified the download against the checksum in its lockfile.
  const lock = JSON.parse(await readFile(path.join(dir, 'package-lock.json'), 'utf8'));
  const actualIntegrity = lock.packages?.[`node_modules/${name}`]?.integrity;
  if (actualIntegrity?.split(' ').includes(integrity)) return;
  throw new StepError(`${name} ${version} does not have the expected checksum, so it will not be used`, {
    detail: `expected ${integrity}\nfound    ${actualIntegrity}`,
    fix: 'Check which registry npm uses: npm config get registry.',
  });
}

/**
 * @param {string[]} commandLine
 * @param {{ cwd: string, env: NodeJS.ProcessEnv, settings?: import('./npm-settings.mjs').NpmSettings }} options
 * `settings` has the credentials to hide in an error
 * @returns {Promise<string>} the combined stdout and stderr
 */
export async function runInstaller([command = '', ...args], { cwd, env, settings = {} }) {
  return await new Promise((resolve, reject) => {
    let output = '';
    const commandText = hideCredentials([path.basename(command), ...args].join(' '), settings);
    /** @param {string} reason */
    const fail = (reason) =>
      reject(
        new StepError(`"${commandText}" ${reason}`, {
          where: cwd,
          detail: hideCredentials(output, settings).split('\n').slice(-25).join('\n'),
          fix: suggestFix(output, settings),
        }),
      );
    const child = spawn(command, args, { cwd, env, stdio: ['ignore', 'pipe', 'pipe'], timeout: timeoutMs });
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text) => {
        output += text;
      });
    }
    child.on('error', (error) => fail(`could not be run: ${error.message}`));
    child.on('close', (code, signal) => {
      if (code === 0) resolve(output);
      else fail(signal ? `was killed by ${signal}` : `exited with code ${code}`);
    });
  });
}
