import { randomUUID } from 'node:crypto';
import {
  BULK_MEDIA_TYPES,
  LIMITS,
  MERGE_OPTIONS_PILLAR,
  minionTarget,
  type Plan,
} from '@colonnade/contracts';
import type { Mutation } from '@colonnade/estate-store';
import { fromPlain } from '@colonnade/value';
import { type BenchFigure, type BenchRow, withRatioGoal } from '../figure.ts';
import { computeSpread, interleaveTrials, type Spread } from '../measure.ts';
import { type BenchStack, requestPillar, startBenchStack } from '../support/bench-stack.ts';
import { readProcessCpuUs } from '../support/cpu-time.ts';
import { getFillerMinionId, openBenchStore } from '../support/fill-store.ts';

const SMALL = 10_000;
const LARGE = 100_000;
const DEEP_MERGE_PILLARS = { [MERGE_OPTIONS_PILLAR]: { ntp: 'deep' } };
const GOAL_MS = 2000;
const GOAL_GROWTH = 12;
const MAX_PLAN_MS = 60_000;

/**
 * Times a plan for a repository that owns `base`. Each minion overrides part of the pillar, so no two can share a
 * merge.
 */
export const planFigure: BenchFigure = {
  name: 'plan',
  about: 'planning a change to one value in base',
  async measure({ repeats }) {
    await using smallBench = await startBenchStack('sqlite');
    await using largeBench = await startBenchStack('sqlite');
    const smallTrials = await prepareTrials(smallBench, SMALL);
    const largeTrials = await prepareTrials(largeBench, LARGE);
    const { small, large } = await interleaveTrials(repeats, {
      small: smallTrials.plan,
      large: largeTrials.plan,
    });
    const { planMs, mergesMs } = await planWhileMerging(largeTrials);
    const row = { unit: 'ms', better: 'lower' } satisfies Partial<BenchRow>;
    const buildTimeGoal = (ms: number, { median }: Spread) => ({ text: `≤ ${ms} ms`, met: median <= ms });
    const buildGrowthRow = (what: string, metric: keyof typeof small) =>
      withRatioGoal(
        { ...row, what, ours: large[metric], floor: small[metric], floorIs: 'for 10,000' },
        { atMost: GOAL_GROWTH },
      );
    const merges = computeSpread(mergesMs);
    return [
      {
        ...row,
        what: 'planning a value of base for 10,000 minions',
        ours: small.ms,
        goal: buildTimeGoal(GOAL_MS, small.ms),
      },
      buildGrowthRow('the same for 100,000 minions', 'ms'),
      buildGrowthRow("the same, pillar-api's processor time", 'processorMs'),
      {
        ...row,
        what: 'the same, while one master merges',
        ours: planMs,
        goal: buildTimeGoal(MAX_PLAN_MS, planMs),
      },
      {
        ...row,
        what: 'a merge during that plan',
        ours: merges,
        note: `${merges.runs} merges, and none failed`,
      },
    ];
  },
};

/**
 * Fills an estate.
 * @returns functions that time a plan and request a merge
 */
async function prepareTrials(bench: BenchStack, minions: number) {
  const bridge = bench.connect(await bench.addMaster('m'));
  for (const [name, value] of Object.entries({ ...DEEP_MERGE_PILLARS, ntp: { pool: 'a' } }))
    await bench.api.call('POST', '/pillars', fromPlain({ tgt_type: 'root', name, value }));
  await bench.api.call('PUT', '/review', { enabled: true });
  const response = await bench.api.call(
    'POST',
    '/repositories',
    fromPlain({ id: 'main', owns: [{ kind: 'root' }] }),
  );
  const { clock } = response.value as { clock: bigint };
  await addMinions(bench, minions);
  const headers = { 'content-type': BULK_MEDIA_TYPES.json };
  const scope = { kind: 'env', id: 'base' };
  const pillars = Object.entries({ ...DEEP_MERGE_PILLARS, ntp: { pool: 'b' } });
  const records = [
    { kind: 'head', records: pillars.length, repository: 'main', seen: Number(clock) },
    ...pillars.map(([name, form]) => ({ kind: 'pillar', scope, name, form, hidden: false })),
  ];
  const { pid } = bench.stack.api;
  return {
    merge: (index: number) => requestPillar(bridge, getFillerMinionId(index % minions)),
    async plan() {
      const body = new Blob(records.map((record) => `${JSON.stringify(record)}\n`)).stream();
      const startMs = performance.now();
      const startUs = readProcessCpuUs(pid);
      const response = await bench.api.stream('POST', '/estate-files/plan', { body, headers });
      const { effects } = (await response.json()) as Plan;
      if (effects?.affected !== minions) throw new Error(`the plan affects ${effects?.affected} minions`);
      return { ms: performance.now() - startMs, processorMs: (readProcessCpuUs(pid) - startUs) / 1000 };
    },
  };
}

/**
 * Runs merges back to back until the plan finishes.
 * @throws if a merge fails
 */
async function planWhileMerging({ plan, merge }: Awaited<ReturnType<typeof prepareTrials>>) {
  await merge(0);
  const mergesMs: number[] = [];
  let isPlanning = true;
  const planning = plan().finally(() => {
    isPlanning = false;
  });
  const mergeAll = async () => {
    while (isPlanning) {
      const startMs = performance.now();
      await merge(mergesMs.length + 1);
      mergesMs.push(performance.now() - startMs);
    }
  };
  const [{ ms }] = await Promise.all([planning, mergeAll()]);
  return { planMs: computeSpread([ms]), mergesMs };
}

async function addMinions({ storeLocation }: BenchStack, count: number): Promise<void> {
  await using store = await openBenchStore(storeLocation);
  for (let offset = 0; offset < count; offset += LIMITS.pageRows) {
    const ids = Array.from({ length: LIMITS.pageRows }, (_, i) => getFillerMinionId(offset + i));
    const mutations = ids.flatMap((id): Mutation[] => {
      const pillar = { name: 'ntp', value: fromPlain({ source: id }), isSecret: false };
      return [
        {
          kind: 'minion.put',
          expect: 'absent',
          record: { master: 'm', id, collections: [], registeredBy: 'bench' },
        },
        { kind: 'pillar.create', record: { pid: randomUUID(), ...minionTarget(id, 'm'), ...pillar } },
      ];
    });
    await store.write({ mutations, events: [], by: 'bench', atMs: Date.now() });
  }
}
