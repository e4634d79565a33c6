import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { installRelease, LAST_RELEASE } from '@colonnade/test-support/releases';
import { REPO_ROOT } from '@colonnade/test-support/repo-root';
import { createEstateWriter } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { type BenchFigure, type BenchOptions, type BenchRow, tryMeasure, withRatioGoal } from '../figure.ts';
import { computeSpread, interleaveTrials, runLoad, type Spread } from '../measure.ts';
import {
  type BenchStore,
  createUniquePillar,
  FULL_WARM_UP_MERGES,
  fillBenchEstate,
  NO_RATE_LIMIT,
  requestPillar,
  STORE_NAMES,
  startBenchStack,
  useBundles,
  warmUpMerges,
} from '../support/bench-stack.ts';
import {
  connectModule,
  prepareSalt,
  timeExternalPillars,
  writeMasterConfig,
} from '../support/external-pillars.ts';

const MAX_LOSS = 1.1;
const CONCURRENCIES = [1, 64];
/** A shared machine's speed changes within seconds, so whole rounds would differ by more than the goal allows. */
const TURNS_PER_ROUND = 10;
const WARM_UP_WRITES = { concurrency: 64, ms: 20_000 };
const SECRET = 'x'.repeat(200);

type Installation = Awaited<ReturnType<typeof startInstallation>>;
/** `floor` is the last release. */
type Sides<Value> = Record<'ours' | 'floor', Value>;

export const lastReleaseFigure: BenchFigure = {
  name: 'last-release',
  about: 'merges, ext_pillar and secret writes, compared with the last release',
  async measure(options) {
    await useBundles();
    const rows: BenchRow[] = [];
    for (const store of ['sqlite', 'mongo'] as const)
      rows.push(...(await tryMeasure(`last-release on ${store}`, options, () => compare(store, options))));
    return rows;
  },
};

async function compare(store: BenchStore, options: BenchOptions): Promise<BenchRow[]> {
  await using resources = new AsyncDisposableStack();
  const release = await installRelease(LAST_RELEASE);
  const sides = {
    ours: await startInstallation(resources, REPO_ROOT, store, options),
    floor: await startInstallation(resources, release, store, options),
  };
  // Warm both up at once. Otherwise, the one that goes first needs about a third more CPU time for each merge.
  await Promise.all(Object.values(sides).map(({ bridge }) => warmUpMerges(bridge, FULL_WARM_UP_MERGES)));
  const rows: BenchRow[] = [];
  for (const concurrency of CONCURRENCIES) {
    const times = await compareLoad(sides, 'merge', concurrency, options);
    rows.push(buildRow(`a merge, ${concurrency} at once`, store, times));
  }
  const moduleTimes = await takeTurns(sides, options.repeats, ({ timeModule }) => timeModule());
  rows.push(buildRow('time in ext_pillar', store, moduleTimes));
  await Promise.all(Object.values(sides).map(({ writeSecret }) => runLoad(WARM_UP_WRITES, writeSecret)));
  for (const concurrency of CONCURRENCIES) {
    const times = await compareLoad(sides, 'writeSecret', concurrency, options);
    rows.push(buildRow(`writing a secret, ${concurrency} at once`, store, times));
  }
  return rows;
}

/** Returns the spread of the rounds' medians, in milliseconds per request. */
async function compareLoad(
  sides: Sides<Installation>,
  work: 'merge' | 'writeSecret',
  concurrency: number,
  { repeats, trialMs }: BenchOptions,
): Promise<Sides<Spread>> {
  const load = { concurrency, ms: trialMs / TURNS_PER_ROUND };
  const measureMs = async (installation: Installation) => {
    const { p50Ms, perSecond } = await runLoad(load, installation[work]);
    return concurrency === 1 ? p50Ms : 1000 / perSecond;
  };
  const rounds: Sides<Spread>[] = [];
  for (let round = 0; round < repeats; round++)
    rounds.push(await takeTurns(sides, TURNS_PER_ROUND, measureMs));
  return {
    ours: computeSpread(rounds.map(({ ours }) => ours.median)),
    floor: computeSpread(rounds.map(({ floor }) => floor.median)),
  };
}

async function takeTurns(
  { ours, floor }: Sides<Installation>,
  turns: number,
  measureMs: (installation: Installation) => Promise<number>,
): Promise<Sides<Spread>> {
  const results = await interleaveTrials(turns, {
    ours: async () => ({ ms: await measureMs(ours) }),
    floor: async () => ({ ms: await measureMs(floor) }),
  });
  return { ours: results.ours.ms, floor: results.floor.ms };
}

function buildRow(what: string, store: BenchStore, times: Sides<Spread>): BenchRow {
  const row = { what: `${what}, ${STORE_NAMES[store]}`, unit: 'ms', better: 'lower' } as const;
  return withRatioGoal({ ...row, ...times, floorIs: 'the last release' }, { atMost: MAX_LOSS });
}

/** Starts the services and the Salt module of the checkout or release in `root`. */
async function startInstallation(
  resources: AsyncDisposableStack,
  root: string,
  store: BenchStore,
  { report }: BenchOptions,
) {
  const { startStack } = await import(pathToFileURL(path.join(root, 'packages/embedded/src/index.ts')).href);
  const bench = resources.use(await startBenchStack(store, 1, NO_RATE_LIMIT, startStack));
  const credentials = await bench.addMaster('m1');
  await fillBenchEstate(bench.api, 'm1');
  await createEstateWriter(bench.api).collection('vault');
  const dir = resources.use(await tempDir('last-release')).path;
  const python = await prepareSalt(dir, root, report);
  await writeMasterConfig(dir, []);
  const entries = { colonnade: await connectModule(dir, bench.stack, credentials) };
  const bridge = bench.connectSealed(credentials);
  return {
    bridge,
    merge: () => requestPillar(bridge),
    writeSecret: () => createUniquePillar(bench.api, SECRET, true),
    async timeModule(): Promise<number> {
      const { consecutive } = await timeExternalPillars(python, dir, entries, report);
      return new Map(consecutive).get('colonnade') as number;
    },
  };
}
