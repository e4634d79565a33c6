import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { installRelease, LAST_RELEASE } from '@colonnade/test-support/releases';
import { REPO_ROOT } from '@colonnade/test-support/repo-root';
import { createEstateWriter } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { type BenchFigure, type BenchOptions, type BenchRow, tryMeasure, withRatioGoal } from '../figure.ts';
import { interleaveTrials, runLoad } from '../measure.ts';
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
const WARM_UP_MERGES = 20_000;
const WARM_UP_WRITES_MS = 10_000;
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
  const ours = await startInstallation(resources, REPO_ROOT, store, options);
  const released = await startInstallation(resources, await installRelease(LAST_RELEASE), store, options);
  const compareTimes = async (what: string, measureMs: (installation: Installation) => Promise<number>) => {
    const results = await interleaveTrials(options.repeats, {
      ours: async () => ({ ms: await measureMs(ours) }),
      floor: async () => ({ ms: await measureMs(released) }),
    });
    const row = { what: `${what}, ${STORE_NAMES[store]}`, unit: 'ms', better: 'lower' } as const;
    const times = { ours: results.ours.ms, floor: results.floor.ms, floorIs: 'the last release' };
    return withRatioGoal({ ...row, ...times }, { atMost: MAX_LOSS });
  };
  const compareLoads = async (what: string, work: 'merge' | 'writeSecret') => {
    const ms = options.trialMs;
    return [
      await compareTimes(`${what}, one at a time`, async (installation) => {
        return (await runLoad({ concurrency: 1, ms }, installation[work])).p50Ms;
      }),
      await compareTimes(`${what}, ${CONCURRENCY} at once`, async (installation) => {
        return 1000 / (await runLoad({ concurrency: CONCURRENCY, ms }, installation[work])).perSecond;
      }),
    ];
  };
  const reads = [
    ...(await compareLoads('a merge', 'merge')),
    await compareTimes('time in ext_pillar', ({ timeModule }) => timeModule()),
  ];
  for (const { writeSecret } of [ours, released])
    await runLoad({ concurrency: CONCURRENCY, ms: WARM_UP_WRITES_MS }, writeSecret);
  return [...reads, ...(await compareLoads('writing a secret', 'writeSecret'))];
}

/** Starts the services and the Salt module of the checkout or release in `root`, and warms up its merges. */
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
  await warmUpMerges(bridge, WARM_UP_MERGES);
  return {
    merge: () => requestPillar(bridge),
    writeSecret: () => createUniquePillar(bench.api, SECRET, true),
    async timeModule(): Promise<number> {
      const { consecutive } = await timeExternalPillars(python, dir, entries, report);
      return new Map(consecutive).get('colonnade') as number;
    },
  };
}
