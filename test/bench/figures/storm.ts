import { setTimeout as delay } from 'node:timers/promises';
import { openEstateStore, parseEstateLocation } from '@colonnade/estate-store';
import { type MergeBaseline, startMergeBaseline } from '../baseline/merge-baseline.ts';
import { measureCosts, STORM } from '../capacity/costs.ts';
import { type BenchFigure, type BenchOptions, type BenchRow, withRatioGoal } from '../figure.ts';
import { computeSpread, repeatConcurrently } from '../measure.ts';
import { fillBenchEstate, startBenchStack } from '../support/bench-stack.ts';
import { readResidentMiB } from '../support/memory.ts';
import { requestAllPillars, type SimulatedMaster } from '../support/request-all-pillars.ts';

const { masters: MASTERS, workers: WORKERS, minions: MINIONS } = STORM;
const BATCH = 500;
const REPLY_BYTES = 2500;
const SETTLE_MS = 3000;

/** Every minion in the estate requests its pillar at once, as after a power outage. */
export const stormFigure: BenchFigure = {
  name: 'storm',
  about: 'a highstate storm: 50 masters × 5 workers, 10,000 minions, with one merger and with two',
  async measure(options) {
    return [...(await measureStorms(1, options)), ...(await measureStorms(2, options))];
  },
};

async function measureStorms(mergers: number, { repeats, report }: BenchOptions): Promise<BenchRow[]> {
  await using bench = await startBenchStack('sqlite', mergers, {}, { exchangePort: 0 });
  const masters: SimulatedMaster[] = [];
  for (let masterIndex = 0; masterIndex < MASTERS; masterIndex++) {
    const id = `m${masterIndex}`;
    const credentials = await bench.addMaster(id);
    const bridges = Array.from({ length: WORKERS }, () => bench.connect(credentials));
    const minions = Array.from({ length: MINIONS / MASTERS }, (_, i) => `minion-${masterIndex}-${i}.example`);
    masters.push({ id, bridges, minions });
  }
  await fillBenchEstate(bench.api, 'm0');
  await putMinions(bench.storeLocation, masters);
  await using baseline = await startMergeBaseline(REPLY_BYTES);
  const readMergerMemory = async () =>
    (await Promise.all(bench.stack.mergers.map(({ pid }) => readResidentMiB(pid)))).reduce(
      (a, b) => a + b,
      0,
    );
  const times: number[] = [];
  const baselineTimes: number[] = [];
  const memory: number[] = [];
  const costs: BenchRow[] = [];
  let cold = { durationS: 0, baselineS: 0 };
  for (let round = 0; round <= repeats; round++) {
    const finish =
      mergers === 1 && round < 2 ? measureCosts(bench.stack, round === 0 ? 'cold' : 'warm') : undefined;
    const durationS = await requestAllPillars(masters);
    if (finish) costs.push(...(await finish(durationS)));
    const baselineS = await timeBaselineStorm(baseline);
    await delay(SETTLE_MS);
    memory.push(await readMergerMemory());
    report(
      `${mergers} merger(s): ${durationS.toFixed(1)} s, baseline ${baselineS.toFixed(1)} s, ${memory.at(-1)?.toFixed(0)} MiB after`,
    );
    if (round === 0) {
      cold = { durationS, baselineS };
      continue;
    }
    times.push(durationS);
    baselineTimes.push(baselineS);
  }
  // Skip the warm-up round, which fills the caches and the heap.
  const memorySamples = memory.slice(1);
  const [first = 0] = memorySamples;
  const after = computeSpread(memorySamples);
  const what = `storm of ${MINIONS.toLocaleString('en')} minions, ${mergers} merger${mergers > 1 ? 's' : ''}`;
  const row = {
    unit: 's',
    better: 'lower',
    floor: computeSpread(baselineTimes),
    floorIs: 'the same number of requests to the two baseline processes of `merge`, 250 at once',
  } as const;
  const coldRow = {
    ...row,
    what: `${what}, empty caches`,
    ours: computeSpread([cold.durationS]),
    note: `the first storm after startup; the baseline's first storm took ${cold.baselineS.toFixed(1)} s`,
  };
  return [
    withRatioGoal(
      { ...row, what, ours: computeSpread(times), note: 'every minion got its own pillar' },
      { atMost: 1.5 },
    ),
    ...(mergers === 1 ? [withRatioGoal(coldRow, { atMost: 2.6 })] : []),
    {
      what: `${what}: memory afterwards`,
      unit: 'MiB',
      better: 'lower',
      ours: after,
      floor: computeSpread([first]),
      floorIs: 'memory after the first storm',
      goal: { text: 'flat: ≤ 1.2 ×', met: after.max <= 1.2 * first },
    },
    ...costs,
  ];
}

/**
 * Writes directly to the store, because registration is not being measured. Each minion gets a unique pillar, so that a
 * wrong reply can be detected.
 */
async function putMinions(storeLocation: string, masters: readonly SimulatedMaster[]): Promise<void> {
  await using store = await openEstateStore(parseEstateLocation(storeLocation));
  const write = (mutations: Parameters<typeof store.write>[0]['mutations']) =>
    store.write({ mutations, events: [], by: 'bench', atMs: Date.now() });
  for (const { id: master, minions } of masters) {
    for (let offset = 0; offset < minions.length; offset += BATCH) {
      const ids = minions.slice(offset, offset + BATCH);
      await write(
        ids.map((id) => ({
          kind: 'minion.put',
          expect: 'absent',
          record: { master, id, collections: ['role'], registeredBy: 'bench' },
        })),
      );
      await write(
        ids.map((id) => ({
          kind: 'pillar.create',
          record: {
            pid: `own-${id}`,
            tgtType: 'minion',
            tgtId: id,
            pillarenv: `minion_id:${id};master:${master}`,
            name: 'own',
            value: id,
            isSecret: false,
          },
        })),
      );
    }
  }
}

async function timeBaselineStorm(baseline: MergeBaseline): Promise<number> {
  const startedMs = performance.now();
  await repeatConcurrently({ count: MINIONS, concurrency: MASTERS * WORKERS }, () => baseline.request());
  return (performance.now() - startedMs) / 1000;
}
