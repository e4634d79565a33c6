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
const CONCURRENCY = 64;
/** A shared machine's speed changes within seconds, so whole rounds would differ by more than the goal allows. */
const TURNS_PER_ROUND = 10;
const WARM_UP_MERGES = 20_000;
const WARM_UP_WRITES_MS = 20_000;
const SECRET = 'x'.repeat(200);

type Installation = Awaited<ReturnType<typeof startInstallation>>;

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
  const ours = await startInstallation(resources, REPO_ROOT, store, options);
  const released = await startInstallation(resources, release, store, options);
  // Warm both up at once. Otherwise, the one that goes first needs about a third more CPU time for each merge.
  await Promise.all([ours, released].map(({ bridge }) => warmUpMerges(bridge, WARM_UP_MERGES)));
  const buildRow = (what: string, times: Record<'ours' | 'floor', Spread>) => {
    const row = { what: `${what}, ${STORE_NAMES[store]}`, unit: 'ms', better: 'lower' } as const;
    return withRatioGoal({ ...row, ...times, floorIs: 'the last release' }, { atMost: MAX_LOSS });
  };
  const takeTurns = async (turns: number, measureMs: (installation: Installation) => Promise<number>) => {
    const results = await interleaveTrials(turns, {
      ours: async () => ({ ms: await measureMs(ours) }),
      floor: async () => ({ ms: await measureMs(released) }),
    });
    return { ours: results.ours.ms, floor: results.floor.ms };
  };
  const compareLoads = async (what: string, work: 'merge' | 'writeSecret') => {
    const rows: BenchRow[] = [];
    for (const concurrency of [1, CONCURRENCY]) {
      const measureMs = async (installation: Installation) => {
        const { p50Ms, perSecond } = await runLoad(
          { concurrency, ms: options.trialMs / TURNS_PER_ROUND },
          installation[work],
        );
        return concurrency === 1 ? p50Ms : 1000 / perSecond;
      };
      const medians: Record<'ours' | 'floor', number[]> = { ours: [], floor: [] };
      for (let round = 0; round < options.repeats; round++) {
        const times = await takeTurns(TURNS_PER_ROUND, measureMs);
        medians.ours.push(times.ours.median);
        medians.floor.push(times.floor.median);
      }
      const spreads = { ours: computeSpread(medians.ours), floor: computeSpread(medians.floor) };
      rows.push(buildRow(`${what}, ${concurrency} at once`, spreads));
    }
    return rows;
  };
  const reads = [
    ...(await compareLoads('a merge', 'merge')),
    buildRow('time in ext_pillar', await takeTurns(options.repeats, ({ timeModule }) => timeModule())),
  ];
  const warmUpLoad = { concurrency: CONCURRENCY, ms: WARM_UP_WRITES_MS };
  await Promise.all([ours, released].map(({ writeSecret }) => runLoad(warmUpLoad, writeSecret)));
  return [...reads, ...(await compareLoads('writing a secret', 'writeSecret'))];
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
