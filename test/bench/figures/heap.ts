import { setTimeout as delay } from 'node:timers/promises';
import { createEstateWriter } from '@colonnade/test-support/stack';
import { type BenchFigure, type BenchOptions, type BenchRow, tryMeasure, withRatioGoal } from '../figure.ts';
import { computeSpread } from '../measure.ts';
import {
  type BenchStack,
  type BenchStore,
  fillBenchEstate,
  requestPillar,
  startBenchStack,
} from '../support/bench-stack.ts';
import { createHeapProbe } from '../support/heap-probe.ts';

const MASTER = 'main';
const MINIONS = Array.from({ length: 500 }, (_, index) => `host-${index}.example`);
const MERGES_PER_ROUND = 2000;
const CONCURRENCY = 250;
const SETTLE_MS = 5000;

/** Looks for leaks, by comparing each service's live heap after some work and after ten times as much. */
export const heapFigure: BenchFigure = {
  name: 'heap',
  about: "each service's heap after 10,000 and 100,000 merges with writes (--large: ten times as many)",
  async measure(options) {
    const rows: BenchRow[] = [];
    for (const store of ['sqlite', 'mongo'] as const)
      rows.push(...(await tryMeasure(store, options, () => measureStore(store, options))));
    return rows;
  },
};

async function measureStore(store: BenchStore, { large, report }: BenchOptions): Promise<BenchRow[]> {
  await using probe = await createHeapProbe();
  await using bench = await startBenchStack(store, 1, probe.env);
  const { api, mergers, kms, sink, hooks } = bench.stack;
  const services = [api, ...mergers, kms, sink, hooks];
  const runRound = await prepareRounds(bench);
  const step = large ? 100_000 : 10_000;
  const sizes: number[][] = [];
  for (let merges = MERGES_PER_ROUND; merges <= 10 * step; merges += MERGES_PER_ROUND) {
    await runRound(merges / MERGES_PER_ROUND);
    if (merges % step !== 0) continue;
    await delay(SETTLE_MS);
    const currentSizes = await Promise.all(services.map(({ pid }) => probe.readMiB(pid)));
    report(`${store}, ${merges} merges: ${currentSizes.map((size) => size.toFixed(1)).join(', ')} MiB`);
    sizes.push(currentSizes);
  }
  return services.map(({ name }, index) => {
    const serviceSizes = sizes.map((sample) => Number(sample[index]));
    const what = `${name} on ${store}, heap after ${(10 * step).toLocaleString('en')} merges`;
    const ours = computeSpread(serviceSizes.slice(-1));
    const floor = computeSpread(serviceSizes.slice(0, 1));
    const floorIs = 'after a tenth of them';
    return withRatioGoal({ what, unit: 'MiB', better: 'lower', ours, floor, floorIs }, { atMost: 1.1 });
  });
}

/** During each round of sealed merges, a shared secret changes, and one minion gains a pillar and loses it again. */
async function prepareRounds(bench: BenchStack): Promise<(round: number) => Promise<unknown>> {
  const credentials = await bench.addMaster(MASTER);
  const bridges = Array.from({ length: CONCURRENCY }, () => bench.connectSealed(credentials));
  const write = createEstateWriter(bench.api);
  await fillBenchEstate(bench.api, MASTER);
  for (const id of MINIONS) await write.minion(MASTER, id, ['role']);
  const shared = await write.pillar({ tgt_type: 'collection', collection_id: 'role' }, 'rotated', '0', true);
  const pickMinion = (index: number) => String(MINIONS[index % MINIONS.length]);
  const change = async (round: number) => {
    const route = `/pillars/${shared.pid}`;
    const etag = String((await bench.api.call('GET', route)).headers.get('etag'));
    await bench.api.call('POST', `${route}/replace`, { value: String(round) }, { 'if-match': etag });
    const target = { tgt_type: 'minion', master: MASTER, minion_id: pickMinion(round) };
    await write.remove((await write.pillar(target, `brief_${round}`, 'x', true)).pid);
  };
  return (round) => {
    let remaining = MERGES_PER_ROUND;
    const workers = bridges.map(async (bridge) => {
      while (remaining-- > 0) await requestPillar(bridge, pickMinion(remaining));
    });
    return Promise.all([change(round), ...workers]);
  };
}
