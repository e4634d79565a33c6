import { setTimeout as sleep } from 'node:timers/promises';
import { tempDir } from '@colonnade/test-support/temp';
import { startMergeBaseline } from '../baseline/merge-baseline.ts';
import { type BenchFigure, type BenchOptions, type BenchRow, tryMeasure, withRatioGoal } from '../figure.ts';
import { computeSpread } from '../measure.ts';
import {
  BENCH_MINION,
  type BenchStore,
  FULL_WARM_UP_MERGES,
  fillBenchEstate,
  startBenchStack,
  warmUpMerges,
} from '../support/bench-stack.ts';
import {
  connectModule,
  PILLARS,
  type Python,
  prepareSalt,
  timeExternalPillars,
  writeMasterConfig,
} from '../support/external-pillars.ts';
import { type PeerModule, type PeerModules, startPeerModules } from '../support/peer-modules.ts';

/** The most time that Colonnade may take on each store, as a multiple of OpenBao's. */
const GOALS = { sqlite: 0.5, mongo: 0.6 };
const BASELINE_REPLY_BYTES = 3000;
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
  await fillBenchEstate(bench.api, 'm1');
  await warmUpMerges(bench.connectSealed(credentials), FULL_WARM_UP_MERGES);
  const entries = {
    colonnade: await connectModule(dir, bench.stack, credentials),
    ...Object.fromEntries(Object.entries(peerModules).map(([name, peer]) => [name, peer.entries])),
  };
  const timings: Timings = { consecutive: new Map(), first: [] };
  for (let i = 0; i < repeats; i++) {
    const { consecutive, first } = await timeExternalPillars(python, dir, entries, report);
    for (const [name, median] of consecutive)
      timings.consecutive.set(name, [...(timings.consecutive.get(name) ?? []), median]);
    timings.first.push(first);
  }
  return timings;
}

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
      ...(unavailablePeers.length === 0
        ? {}
        : { note: `unavailable on this machine: ${unavailablePeers.join('; ')}` }),
    },
  ];
  for (const [name, { is: floorIs }] of Object.entries(peerModules)) {
    if (failedPeers.includes(name)) continue;
    const floor = computeSpread(consecutive.get(name) ?? []);
    const peerRow = { ...row, what: `… and Salt's ${name}`, floor, floorIs };
    rows.push(name === 'vault' ? withRatioGoal(peerRow, { atMost: GOALS.sqlite }) : peerRow);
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
    { atMost: GOALS.mongo },
  );
}

/**
 * Any process responds slowly after a few idle seconds, so this row's baseline pauses for as long as Colonnade does.
 */
async function measureAfterPause({ first }: Timings, repeats: number): Promise<BenchRow> {
  await using baseline = await startMergeBaseline(BASELINE_REPLY_BYTES);
  for (let i = 0; i < FULL_WARM_UP_MERGES; i++) await baseline.request();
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
