import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type BenchFigure, type BenchOptions, type BenchRow, tryMeasure, withRatioGoal } from '../figure.ts';
import { interleaveTrials } from '../measure.ts';
import {
  type BenchStack,
  type BenchStore,
  NO_RATE_LIMIT,
  STORE_NAMES,
  startBenchStack,
  useBundles,
} from '../support/bench-stack.ts';
import { readChildrenCpuUs, readProcessCpuUs } from '../support/cpu-time.ts';
import { computeEstateShape, fillGrowingEstate } from '../support/growing-estate.ts';
import { type GrowthOperation, prepareGrowthOperations } from '../support/growth-operations.ts';

const MINIONS = { small: 500, usual: 5000, large: 100_000 };
/** How much more an operation may grow than its job needs. */
const MARGIN = 1.5;
const IDLE = { duringMs: 2000, usedMs: 200, limitMs: 600_000 };

/** Compares the CPU time of everyday operations in two estates that differ only in size. */
export const growthFigure: BenchFigure = {
  name: 'growth',
  about: 'everyday operations with 500 and 5,000 minions, on both stores (--large: 100,000, on SQLite)',
  async measure(options) {
    // Starting the CLI from its sources would take longer than a search of the audit log.
    await useBundles();
    const rows: BenchRow[] = [];
    for (const store of options.large ? (['sqlite'] as const) : (['sqlite', 'mongo'] as const))
      rows.push(...(await tryMeasure(store, options, () => compareSizes(store, options))));
    return rows;
  },
};

async function compareSizes(store: BenchStore, options: BenchOptions): Promise<BenchRow[]> {
  const { repeats, large: isLarge, report } = options;
  const minions = isLarge ? MINIONS.large : MINIONS.usual;
  await using smallBench = await startBenchStack(store, 1, NO_RATE_LIMIT);
  const small = await prepareTrials(smallBench, MINIONS.small, options);
  await using largeBench = await startBenchStack(store, 1, NO_RATE_LIMIT);
  const large = await prepareTrials(largeBench, minions, options);
  const rows: BenchRow[] = [];
  for (const [i, { what, needs, trial: ours }] of large.entries()) {
    const measure = async () => {
      const results = await interleaveTrials(repeats, {
        ours,
        floor: (small[i] as (typeof small)[number]).trial,
      });
      const largeMs = results.ours.ms;
      const smallMs = results.floor.ms;
      // A run takes minutes, so report each figure as soon as it is ready.
      report(`${what}: ${smallMs.median.toFixed(1)} ms, then ${largeMs.median.toFixed(1)} ms`);
      const title = `${STORE_NAMES[store]}, ${minions.toLocaleString('en')} minions: ${what}`;
      const row = withRatioGoal(
        {
          what: title,
          unit: 'CPU ms',
          better: 'lower',
          ours: largeMs,
          floor: smallMs,
          floorIs: `${MINIONS.small} minions`,
        },
        needs === undefined
          ? { atMost: MARGIN, label: 'needs no growth' }
          : { atMost: (MARGIN * minions) / MINIONS.small, label: `needs ${needs}` },
      );
      return [row];
    };
    rows.push(...(await tryMeasure(what, options, measure)));
  }
  return rows;
}

/** Fills an estate, and returns a trial for each operation. */
async function prepareTrials(bench: BenchStack, minions: number, { trialMs, report }: BenchOptions) {
  const { stack, storePids } = bench;
  // Generations run in the background, and have a figure of their own.
  await stack.hooks.kill('SIGTERM');
  const shape = computeEstateShape(minions);
  await fillGrowingEstate(bench, shape);
  report(`filled an estate with ${minions} minions`);
  const pids = [stack.api.pid, stack.sink.pid, ...storePids];
  const readCpuMs = () => pids.reduce((sum, pid) => sum + readProcessCpuUs(pid), readChildrenCpuUs()) / 1000;
  // A trial is limited by CPU time, so that a busy machine gives it as many samples as an idle one.
  const repeat = async ({ prepare, run }: GrowthOperation) => {
    let ms = 0;
    let runs = 0;
    for (; ms < trialMs / 10; runs++) {
      await prepare?.();
      const beforeMs = readCpuMs();
      await run();
      ms += readCpuMs() - beforeMs;
    }
    return { ms: ms / runs };
  };
  const operations = await prepareGrowthOperations(bench, shape);
  // The background jobs are still catching up with the new estate, which would be charged to the first operations.
  await bench.api.call('GET', '/health');
  const isIdle = async () => {
    const beforeMs = readCpuMs();
    await sleep(IDLE.duringMs);
    return readCpuMs() - beforeMs < IDLE.usedMs;
  };
  await waitFor('the background jobs', isIdle, { limitMs: IDLE.limitMs });
  return operations.map((operation) => ({ ...operation, trial: () => repeat(operation) }));
}
