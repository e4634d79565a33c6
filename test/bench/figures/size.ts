import type { BenchFigure, BenchRow } from '../figure.ts';
import { computeSpread, runLoad } from '../measure.ts';
import { fillBenchEstate, requestPillar, startBenchStack } from '../support/bench-stack.ts';
import { fillPillars, openBenchStore } from '../support/fill-store.ts';

/** Without these, the first size would be measured before the services' code has been optimized. */
const WARM_UP_MERGES = 5000;

/** Repeats the same merge as the estate grows. */
export const sizeFigure: BenchFigure = {
  name: 'size',
  about: 'one merge while the estate grows from 10² to 10⁵ pillars (--large: 10⁶)',
  async measure({ repeats, trialMs, large, report }) {
    await using bench = await startBenchStack('sqlite');
    const bridge = bench.connect(await bench.addMaster('m1'));
    await fillBenchEstate(bench.api, 'm1');
    await using store = await openBenchStore(bench.storeLocation);
    const runMerge = () => requestPillar(bridge);
    for (let merges = 0; merges < WARM_UP_MERGES; merges++) await runMerge();
    const rows: BenchRow[] = [];
    let filled = 0;
    for (const pillars of [100, 1000, 10_000, 100_000, ...(large ? [1_000_000] : [])]) {
      await fillPillars(store, 'm1', filled, pillars);
      filled = pillars;
      report(`${pillars} pillars`);
      await runLoad({ concurrency: 1, ms: trialMs }, runMerge);
      const times: number[] = [];
      for (let i = 0; i < repeats; i++)
        times.push((await runLoad({ concurrency: 1, ms: trialMs }, runMerge)).p50Ms);
      const [first] = rows;
      const row: BenchRow = {
        what: `merge among ${pillars.toLocaleString('en')} pillars, p50`,
        unit: 'ms',
        better: 'lower',
        ours: computeSpread(times),
      };
      if (first === undefined) rows.push(row);
      else {
        const growth = row.ours.median / first.ours.median;
        const goal = { text: '≤ 1.2 × the time with 100', met: growth <= 1.2 };
        rows.push({ ...row, floor: first.ours, floorIs: 'among 100 pillars', goal });
      }
    }
    return rows;
  },
};
