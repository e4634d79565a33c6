import { execFile, spawn } from 'node:child_process';
import { cp, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { ensureVenv, readRequirements } from '@colonnade/test-support/python';
import { tempDir } from '@colonnade/test-support/temp';
import { startMergeBaseline } from '../baseline/merge-baseline.ts';
import { type BenchFigure, type BenchOptions, type BenchRow, tryMeasure, withRatioGoal } from '../figure.ts';
import { computeSpread } from '../measure.ts';
import {
  BENCH_MINION,
  type BenchStore,
  fillBenchEstate,
  startBenchStack,
  warmUpMerges,
} from '../support/bench-stack.ts';
import { type PeerModule, type PeerModules, startPeerModules } from '../support/peer-modules.ts';
import { SALTEXT_VAULT } from '../support/vault.ts';

const run = promisify(execFile);
const saltDir = path.join(import.meta.dirname, '..', '..', 'salt');
const modulesDir = path.join(import.meta.dirname, '..', '..', '..', 'infra', 'salt', 'colonnade_salt');
const LIBRARIES = [
  'saltext-redis==1.0.2',
  'redis==8.1.0',
  // redis needs this before Python 3.11.3.
  'async-timeout==5.0.1',
  SALTEXT_VAULT,
  'pymongo==4.20.0',
];
const ROUNDS = 5;
/** The number of consecutive compiles before the next module gets its turn. */
const CONSECUTIVE_COMPILES = 11;
const PILLARS = 20;
const GOAL_MS = 4;
/** A result within 10% counts as a tie, as in `open`. */
const TIE_RATIO = 1.1;
const MONGO_GOAL = 0.7;
const BASELINE_REPLY_BYTES = 3000;
const WARM_UP_MERGES = 20_000;
/** Roughly how long Colonnade sits idle while the other modules take their turns. */
const PAUSE_MS = 3000;
const PAUSES = 5;

/** Compares Colonnade's external pillar with Salt's own, using the same minion and the same Salt. */
export const peersFigure: BenchFigure = {
  name: 'peers',
  about:
    "time in ext_pillar for one compile, compared with Salt's stack, cmd_json, redis, mongo, gpg and vault",
  async measure(options) {
    const { repeats, report } = options;
    await using folder = await tempDir('peers');
    const dir = folder.path;
    const python = await prepareSalt(dir, report);
    const pillars = Object.fromEntries(
      Array.from({ length: PILLARS }, (_, i) => [`pillar_${i}`, { n: i, ratio: 0.5, text: 'x'.repeat(150) }]),
    );
    await using saltPeers = await startPeerModules(dir, BENCH_MINION, pillars, python.command, report);
    await writeMasterConfig(dir, Object.values(saltPeers.peers));
    const time = (store: BenchStore, peerModules: PeerModules['peers']) =>
      timeStore(store, peerModules, python, dir, options);
    const timings = await time('sqlite', saltPeers.peers);
    const mongoRows = await tryMeasure('ext_pillar on mongo', options, async () => {
      const { vault } = saltPeers.peers;
      return [buildMongoRow(await time('mongo', vault === undefined ? {} : { vault }), vault)];
    });
    return [...toRows(timings, saltPeers), ...mongoRows, await measureAfterPause(timings, repeats)];
  },
};

/** Starts Colonnade on a store, and lets its module take turns with the others. */
async function timeStore(
  store: BenchStore,
  peerModules: PeerModules['peers'],
  python: Python,
  dir: string,
  { repeats, report }: BenchOptions,
): Promise<Timings> {
  await using bench = await startBenchStack(store);
  const credentials = await bench.addMaster('m1');
  const { redisPassword, redisUser, token } = credentials;
  await fillBenchEstate(bench.api, 'm1');
  await warmUpMerges(bench.connectSealed(credentials), WARM_UP_MERGES);
  await writeSecretFile(path.join(dir, 'password'), redisPassword);
  await writeSecretFile(path.join(dir, 'token'), token);
  const { host, port } = bench.stack.redis;
  const colonnade = {
    master: 'm1',
    host,
    port,
    username: redisUser,
    bridge_key: bench.stack.secrets.bridgeKey?.publicKey,
    allow_pillar_cache: false,
    password_file: path.join(dir, 'password'),
    token_file: path.join(dir, 'token'),
  };
  const entries = {
    colonnade: [{ colonnade }],
    ...Object.fromEntries(Object.entries(peerModules).map(([name, peer]) => [name, peer.entries])),
  };
  const timings: Timings = { consecutive: new Map(), first: [] };
  for (let i = 0; i < repeats; i++) {
    const { consecutive, first } = await timeOnce(python, dir, entries, report);
    for (const [name, median] of consecutive)
      timings.consecutive.set(name, [...(timings.consecutive.get(name) ?? []), median]);
    timings.first.push(first);
  }
  return timings;
}

type Python = { command: string; env: NodeJS.ProcessEnv };

/**
 * Each round's time in milliseconds: `consecutive` for every module's consecutive compiles, and `first` for Colonnade's first
 * compile after a pause.
 */
type Timings = { consecutive: Map<string, number[]>; first: number[] };

function toRows({ consecutive }: Timings, { peers: peerModules, missing }: PeerModules): BenchRow[] {
  const ours = computeSpread(consecutive.get('colonnade') ?? []);
  const failedPeers = Object.keys(peerModules).filter((name) => !consecutive.has(name));
  const unavailablePeers = [...missing, ...failedPeers.map((name) => `${name}: returned no pillar`)];
  const row = { unit: 'ms', better: 'lower', ours } as const;
  const rows: BenchRow[] = [
    {
      ...row,
      what: 'time in ext_pillar, 20 pillars, 5 secrets opened',
      goal: { text: `≤ ${GOAL_MS} ms`, met: ours.median <= GOAL_MS },
      ...(unavailablePeers.length === 0
        ? {}
        : { note: `unavailable on this machine: ${unavailablePeers.join('; ')}` }),
    },
  ];
  for (const [name, { is: floorIs }] of Object.entries(peerModules)) {
    if (failedPeers.includes(name)) continue;
    const floor = computeSpread(consecutive.get(name) ?? []);
    const goal = { text: `level: ≤ ${TIE_RATIO} ×`, met: ours.median <= TIE_RATIO * floor.median };
    rows.push({ ...row, what: `… and Salt's ${name}`, floor, floorIs, goal });
  }
  return rows;
}

function buildMongoRow({ consecutive }: Timings, vault: PeerModule | undefined): BenchRow {
  const ours = computeSpread(consecutive.get('colonnade') ?? []);
  const row = {
    what: "time in ext_pillar on MongoDB, and Salt's vault",
    unit: 'ms',
    better: 'lower',
    ours,
  } as const;
  const vaultTimes = consecutive.get('vault');
  if (vault === undefined || vaultTimes === undefined)
    return { ...row, note: 'vault is unavailable on this machine' };
  return withRatioGoal(
    { ...row, floor: computeSpread(vaultTimes), floorIs: vault.is },
    { atMost: MONGO_GOAL },
  );
}

/**
 * Any process responds slowly after a few idle seconds, so this row's baseline pauses for as long as Colonnade does.
 */
async function measureAfterPause({ first }: Timings, repeats: number): Promise<BenchRow> {
  await using baseline = await startMergeBaseline(BASELINE_REPLY_BYTES);
  for (let i = 0; i < WARM_UP_MERGES; i++) await baseline.request();
  const medians: number[] = [];
  for (let i = 0; i < repeats; i++) {
    const times: number[] = [];
    for (let pause = 0; pause < PAUSES; pause++) {
      await sleep(PAUSE_MS);
      const startedMs = performance.now();
      await baseline.request();
      times.push(performance.now() - startedMs);
    }
    medians.push(computeSpread(times).median);
  }
  return {
    what: 'time in ext_pillar, the first after seconds of nothing',
    unit: 'ms',
    better: 'lower',
    ours: computeSpread(first),
    floor: computeSpread(medians),
    floorIs: 'without Salt: the two processes of `merge`, after three idle seconds',
    note: 'on this machine, the first memory access after an idle second is slow',
  };
}

/**
 * @returns the median milliseconds of each module's consecutive compiles, and of Colonnade's first compiles after a
 * pause
 */
async function timeOnce(
  { command, env }: Python,
  dir: string,
  entries: object,
  report: (text: string) => void,
): Promise<{ consecutive: [string, number][]; first: number }> {
  const script = path.join(import.meta.dirname, '..', 'support', 'time_pillars.py');
  const child = spawn(command, [script], { env, stdio: ['pipe', 'pipe', 'pipe'] });
  const request = {
    config: path.join(dir, 'master'),
    dir,
    minion: BENCH_MINION,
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

async function prepareSalt(dir: string, report: (text: string) => void): Promise<Python> {
  report('preparing Salt 3008 and the extensions that replace its former modules');
  const requirements = await readRequirements(path.join(saltDir, 'requirements-3008.txt'));
  const command = await ensureVenv('salt-3008', requirements);
  const lib = path.join(dir, 'lib');
  // Install the libraries separately, because the tests share Salt's virtual environment.
  await run(command, ['-m', 'pip', 'install', '--quiet', '--no-deps', '--target', lib, ...LIBRARIES]);
  // Salt treats paths outside its root directory as relative to it.
  await cp(modulesDir, path.join(dir, 'extmods'), { recursive: true });
  const version = await run(command, ['-c', 'import salt.version; print(salt.version.__version__)']);
  report(`Salt ${version.stdout.trim()}`);
  // Salt reloads a module on every compile, so let it cache bytecode as a real master would.
  const { PYTHONDONTWRITEBYTECODE: _, ...env } = process.env;
  return { command, env: { ...env, PYTHONPATH: lib, PYTHONWARNINGS: 'ignore' } };
}

async function writeMasterConfig(dir: string, peers: readonly PeerModule[]): Promise<void> {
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
}

async function writeSecretFile(file: string, secret: string): Promise<void> {
  await writeFile(file, `${secret}\n`, { mode: 0o600 });
}
