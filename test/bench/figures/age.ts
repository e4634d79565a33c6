import { randomUUID } from 'node:crypto';
import { createEstateWriter } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type BenchFigure, type BenchOptions, type BenchRow, tryMeasure, withRatioGoal } from '../figure.ts';
import { interleaveCalls, type Spread } from '../measure.ts';
import {
  BENCH_MINION,
  type BenchStack,
  type BenchStore,
  fillBenchEstate,
  NO_RATE_LIMIT,
  requestPillar,
  STORE_NAMES,
  startBenchStack,
  useBundles,
} from '../support/bench-stack.ts';
import { fillHistory, OLD_VERSIONS } from '../support/fill-history.ts';

const YOUNG_VERSIONS = OLD_VERSIONS / 10;
const GOAL = { atMost: 1.5 };

/** Compares two installations that differ only in the length of their history. */
export const ageFigure: BenchFigure = {
  name: 'age',
  about: 'startup, a merge, a write, health and recent changes with ten times the history, on both stores',
  async measure(options) {
    // Loading the sources would hide what the store adds to a start.
    await useBundles();
    const rows: BenchRow[] = [];
    for (const store of ['sqlite', 'mongo'] as const)
      rows.push(...(await tryMeasure(store, options, () => compareAges(store, options))));
    return rows;
  },
};

async function compareAges(store: BenchStore, { repeats, trialMs }: BenchOptions): Promise<BenchRow[]> {
  await using oldBench = await startBenchStack(store, 1, NO_RATE_LIMIT);
  const old = await prepareOperations(oldBench, OLD_VERSIONS);
  await using youngBench = await startBenchStack(store, 1, NO_RATE_LIMIT);
  const young = await prepareOperations(youngBench, YOUNG_VERSIONS);
  const floorIs = `${YOUNG_VERSIONS.toLocaleString('en')} versions`;
  const rows: BenchRow[] = [];
  for (const name of Object.keys(old) as (keyof typeof old)[]) {
    // Trials are short, so that their writes add little history.
    const { ours, floor } = await interleaveCalls(repeats, trialMs / 4, {
      ours: old[name],
      floor: young[name],
    });
    const what = `${STORE_NAMES[store]}, ${OLD_VERSIONS.toLocaleString('en')} versions: ${name}`;
    rows.push(
      withRatioGoal(
        { what, unit: 'ms', better: 'lower', ours: toMs(ours), floor: toMs(floor), floorIs },
        GOAL,
      ),
    );
  }
  return rows;
}

async function prepareOperations(bench: BenchStack, versions: number) {
  const { api, stack } = bench;
  const bridge = bench.connect(await bench.addMaster('m1'));
  await fillBenchEstate(api, 'm1');
  await fillHistory(bench.storeLocation, versions);
  const { clock } = (await api.call('POST', '/collections', { id: 'last', name: 'last' })).value as {
    clock: bigint;
  };
  const get = (url: string) => () => api.call('GET', url);
  const role = { tgt_type: 'collection', collection_id: 'role' };
  return {
    'a merge': () => requestPillar(bridge),
    '`health`': get('/health'),
    'a page of recent changes': get(`/masters/m1/minions/${BENCH_MINION}/changes?limit=50`),
    '`explain --at`': get(`/explain?master=m1&minion_id=${BENCH_MINION}&at=${clock - 2n}`),
    'a write of a secret': () => createEstateWriter(api).pillar(role, randomUUID(), 'x', true),
    'startup of pillar-api and a merger': () => Promise.all([stack.api, ...stack.mergers].map(restart)),
  };
}

async function restart(service: BenchStack['stack']['api']): Promise<void> {
  await service.restart();
  const isReady = async () => (await fetch(`${service.url}/readyz`)).ok;
  await waitFor(service.name, isReady, { limitMs: 60_000, everyMs: 10 });
}

function toMs({ min, median, max, runs }: Spread): Spread {
  return { min: 1000 / max, median: 1000 / median, max: 1000 / min, runs };
}
