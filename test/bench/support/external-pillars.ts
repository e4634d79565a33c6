// Measures the time that a real Salt spends in its external pillars.
import { execFile, spawn } from 'node:child_process';
import { cp, mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import type { MasterCredentials, Stack } from '@colonnade/embedded';
import { ensureVenv, readRequirements } from '@colonnade/test-support/python';
import { REPO_ROOT } from '@colonnade/test-support/repo-root';
import { computeSpread } from '../measure.ts';
import { BENCH_MINION } from './bench-stack.ts';
import { buildGrains } from './grains.ts';
import type { PeerModule } from './peer-modules.ts';
import { SALTEXT_VAULT } from './vault.ts';

const run = promisify(execFile);
const LIBRARIES = [
  'saltext-redis==1.0.2',
  'redis==8.2.1',
  // redis needs this before Python 3.11.3.
  'async-timeout==5.0.1',
  SALTEXT_VAULT,
  'pymongo==4.21.0',
];
const ROUNDS = 5;
/** The number of consecutive compiles before the next module gets its turn. */
const CONSECUTIVE_COMPILES = 11;
export const PILLARS = 20;

export type Python = { command: string; env: NodeJS.ProcessEnv };

/**
 * @returns the median milliseconds of each module's consecutive compiles, and of Colonnade's first compiles after a
 * pause
 */
export async function timeExternalPillars(
  { command, env }: Python,
  dir: string,
  entries: object,
  report: (text: string) => void,
): Promise<{ consecutive: [string, number][]; first: number }> {
  const script = path.join(import.meta.dirname, 'time_pillars.py');
  const child = spawn(command, [script], { env, stdio: ['pipe', 'pipe', 'pipe'] });
  const request = {
    config: path.join(dir, 'master'),
    dir,
    grains: buildGrains(BENCH_MINION),
    least: PILLARS,
    entries,
    rounds: ROUNDS,
    row: CONSECUTIVE_COMPILES,
  };
  child.stdin.end(JSON.stringify(request));
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr)]);
  if (stdout === '') throw new Error(stderr.slice(-2000));
  type Times = Record<string, number[]>;
  const { times, first, failed } = JSON.parse(stdout) as {
    times: Times;
    first: Times;
    failed: Record<string, string>;
  };
  if (failed.colonnade !== undefined) throw new Error(failed.colonnade);
  // If one of Salt's modules does not work here, still measure the others.
  for (const [name, reason] of Object.entries(failed)) report(`${name} returned no pillar: ${reason}`);
  const working = Object.entries(times).filter(([name]) => failed[name] === undefined);
  return {
    consecutive: working.map(([name, durations]) => [name, computeSpread(durations).median]),
    first: computeSpread(first.colonnade ?? []).median,
  };
}

/** Installs Salt and Colonnade's module. */
export async function prepareSalt(dir: string, report: (text: string) => void): Promise<Python> {
  report('preparing Salt 3008 and the extensions that replace its former modules');
  const requirements = await readRequirements(path.join(REPO_ROOT, 'test/salt/requirements-3008.txt'));
  const command = await ensureVenv('salt-3008', requirements);
  const lib = path.join(dir, 'lib');
  // Install the libraries separately, because the tests share Salt's virtual environment.
  await run(command, ['-m', 'pip', 'install', '--quiet', '--no-deps', '--target', lib, ...LIBRARIES]);
  // Salt treats paths outside its root directory as relative to it.
  await cp(path.join(REPO_ROOT, 'infra/salt/colonnade_salt'), path.join(dir, 'extmods'), { recursive: true });
  const version = await run(command, ['-c', 'import salt.version; print(salt.version.__version__)']);
  report(`Salt ${version.stdout.trim()}`);
  // Salt reloads a module on every compile, so let it cache bytecode as a real master would.
  const { PYTHONDONTWRITEBYTECODE: _, ...env } = process.env;
  return { command, env: { ...env, PYTHONPATH: lib, PYTHONWARNINGS: 'ignore' } };
}

export async function writeMasterConfig(dir: string, peers: readonly PeerModule[]): Promise<void> {
  const config = {
    root_dir: dir,
    cachedir: path.join(dir, 'cache'),
    pki_dir: path.join(dir, 'pki'),
    log_file: path.join(dir, 'log'),
    extension_modules: path.join(dir, 'extmods'),
    log_level_logfile: 'quiet',
    user: 'root',
    ...Object.assign({}, ...peers.map(({ config: peerConfig = {} }) => peerConfig)),
  };
  await writeFile(path.join(dir, 'master'), JSON.stringify(config));
  // The module sends no inventory for a minion without an accepted key.
  await mkdir(path.join(config.pki_dir, 'minions'), { recursive: true });
  await writeFile(path.join(config.pki_dir, 'minions', BENCH_MINION), 'key');
}

/** Writes the master's credentials, and returns Colonnade's `ext_pillar` entries for the sealed bridge. */
export async function connectModule(
  dir: string,
  stack: Stack,
  { master, redisPassword, redisUser, token }: MasterCredentials,
): Promise<object[]> {
  await writeSecretFile(path.join(dir, 'password'), redisPassword);
  await writeSecretFile(path.join(dir, 'token'), token);
  await writeSecretFile(path.join(dir, 'inventory-token'), stack.secrets.adminToken);
  const { host, port } = stack.redis;
  const colonnade = {
    master,
    host,
    port,
    username: redisUser,
    bridge_key: stack.secrets.bridgeKey?.publicKey,
    allow_pillar_cache: false,
    password_file: path.join(dir, 'password'),
    token_file: path.join(dir, 'token'),
    api_url: stack.api.url,
    inventory_token_file: path.join(dir, 'inventory-token'),
  };
  return [{ colonnade }];
}

async function writeSecretFile(file: string, secret: string): Promise<void> {
  await writeFile(file, `${secret}\n`, { mode: 0o600 });
}
