import { randomUUID } from 'node:crypto';
import { mkdir, open, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { minionTarget, rootTarget } from '@colonnade/contracts';
import type { BridgeClient } from '@colonnade/embedded';
import type { EstateStore, Mutation, PillarRecord } from '@colonnade/estate-store';
import { createEstateWriter } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, toPlain } from '@colonnade/value';
import { type BenchFigure, type BenchOptions, type BenchRow, withRatioGoal } from '../figure.ts';
import { computeSpread } from '../measure.ts';
import { type BenchStack, startBenchStack } from '../support/bench-stack.ts';
import { getFillerMinionId, openBenchStore } from '../support/fill-store.ts';

const MASTER = 'm1';
const MINIONS = 10_000;
const ROOT_PILLARS = 10;
const BATCH = 500;
const VALUE = fromPlain({ port: 8080, hosts: ['a.example', 'b.example'], text: 'x'.repeat(120) });
const LONG_WAIT = { limitMs: 300_000, everyMs: 50 };

type Generation = { id: string; ended_at: string; updated_count: bigint | number };

/** Measures how long a change takes to reach the policies of the affected minions. */
export const generationsFigure: BenchFigure = {
  name: 'generations',
  about: 'a change to one of 10,000 minions, and a root change that affects them all',
  async measure(options) {
    await using bench = await startBenchStack('sqlite', 2);
    const credentials = await bench.addMaster(MASTER);
    {
      await using store = await openBenchStore(bench.storeLocation);
      await fillStore(store);
    }
    options.report(`${MINIONS} minions, with ${ROOT_PILLARS} shared pillars and one pillar each`);
    const write = createEstateWriter(bench.api);
    const { pid } = await write.pillar({ tgt_type: 'root' }, 'motd', 'round 0');
    await waitForGeneration(bench, '', MINIONS);
    const minionRows = await measureMinionChange(bench, bench.connect(credentials), options);
    const rootRows = await measureRootChange(bench, pid, options);
    return [...minionRows, ...rootRows];
  },
};

/** Writes directly to the store, because HTTP would take minutes. A later change over HTTP makes everything compile. */
async function fillStore(store: EstateStore): Promise<void> {
  const write = (mutations: readonly Mutation[]) =>
    store.write({ mutations, events: [], by: 'bench', atMs: Date.now() });
  const buildCreateMutation = (
    target: Pick<PillarRecord, 'tgtType' | 'tgtId' | 'pillarenv'>,
    name: string,
  ): Mutation => ({
    kind: 'pillar.create',
    record: { pid: randomUUID(), ...target, name, value: VALUE, isSecret: false },
  });
  await write(Array.from({ length: ROOT_PILLARS }, (_, i) => buildCreateMutation(rootTarget, `pillar_${i}`)));
  for (let offset = 0; offset < MINIONS; offset += BATCH) {
    const ids = Array.from({ length: BATCH }, (_, i) => getFillerMinionId(offset + i));
    await write(
      ids.map((id) => {
        const record = { master: MASTER, id, collections: [], registeredBy: 'bench' };
        return { kind: 'minion.put', expect: 'absent', record };
      }),
    );
    await write(ids.map((id) => buildCreateMutation(minionTarget(id, MASTER), 'of_minion')));
  }
}

/** Waits for a generation that is newer than `after` and updated exactly `count` minions. */
async function waitForGeneration({ api }: BenchStack, after: string, count: number): Promise<Generation> {
  return await waitFor(
    'the generation',
    async () => {
      const { value } = await api.call('GET', '/generations?limit=20');
      const { items } = toPlain(value ?? null) as unknown as { items: Generation[] };
      return items.find(({ id, updated_count }) => id > after && Number(updated_count) === count);
    },
    LONG_WAIT,
  );
}

function getDurationMs({ id, ended_at }: Generation): number {
  return Date.parse(ended_at) - Date.parse(id);
}

async function measureMinionChange(
  bench: BenchStack,
  bridge: BridgeClient,
  options: BenchOptions,
): Promise<BenchRow[]> {
  const minionId = getFillerMinionId(17);
  const write = createEstateWriter(bench.api);
  const target = { tgt_type: 'minion', master: MASTER, minion_id: minionId };
  const { pid } = await write.pillar(target, 'own', 'round 0');
  let last = await waitForGeneration(bench, '', 1);
  const generationsMs: number[] = [];
  const mergesMs: number[] = [];
  const hooksMs: number[] = [];
  for (let round = 1; round <= 2 * options.repeats; round++) {
    await write.update(pid, `round ${round}`);
    last = await waitForGeneration(bench, last.id, 1);
    generationsMs.push(getDurationMs(last));
    hooksMs.push(await fetchHookDurationMs(bench, last.id));
    const startMs = performance.now();
    await bridge.requestPillar({ minionId, pillarenv: 'auto', ttlMs: 10_000 });
    mergesMs.push(performance.now() - startMs);
  }
  const generation = computeSpread(generationsMs);
  const merge = computeSpread(mergesMs);
  const hook = computeSpread(hooksMs);
  return [
    {
      what: "generation, one minion's change among 10,000",
      unit: 'ms',
      better: 'lower',
      ours: generation,
      floor: merge,
      floorIs: 'one merge of that minion over the bridge',
      goal: { text: '≤ 3 × + hooks', met: generation.median <= 3 * merge.median + hook.median },
      note: `from start to finish, including ${hook.median.toFixed(0)} ms for its hooks`,
    },
  ];
}

/** Looks up how many milliseconds the hooks at the end of a generation took. */
async function fetchHookDurationMs({ api }: BenchStack, generation: string): Promise<number> {
  const { value } = await api.call('GET', '/hooks/runs?limit=5&event=policy-generation-finished');
  type Run = { run: string; begun_at: string; ended_at: string };
  const { items } = toPlain(value ?? null) as unknown as { items: Run[] };
  const run = items.find((candidate) => candidate.run.includes(generation));
  return run === undefined ? 0 : Date.parse(run.ended_at) - Date.parse(run.begun_at);
}

async function measureRootChange(
  bench: BenchStack,
  pid: string,
  { repeats, report }: BenchOptions,
): Promise<BenchRow[]> {
  // Remove the hooks so that only Colonnade's own time is measured.
  for (const event of ['policy-generation-finished', 'policy-generation-failed']) {
    await rm(path.join(bench.stack.hooksDir, event, '50-salt-refresh-pillar'), { force: true });
  }
  const write = createEstateWriter(bench.api);
  const text = await readPolicyText(bench);
  await using dir = await tempDir('bench-floor');
  const ours: number[] = [];
  const syncedRates: number[] = [];
  const unsyncedRates: number[] = [];
  let last = '';
  for (let round = 0; round <= Math.min(repeats, 3); round++) {
    const before = (await waitForGeneration(bench, '', last === '' ? 1 : MINIONS)).id;
    await write.update(pid, `another round ${round}`);
    const generation = await waitForGeneration(bench, before, MINIONS);
    last = generation.id;
    const syncedRate = await measureBareWrites(dir.path, text, true);
    const unsyncedRate = await measureBareWrites(dir.path, text, false);
    if (round === 0) continue;
    ours.push(MINIONS / (getDurationMs(generation) / 1000));
    syncedRates.push(syncedRate);
    unsyncedRates.push(unsyncedRate);
    report(`round ${round}: ${getDurationMs(generation)} ms`);
  }
  const common = { unit: 'minions/s', better: 'higher', ours: computeSpread(ours) } as const;
  return [
    withRatioGoal(
      {
        what: 'generation, a root change for 10,000',
        ...common,
        floor: computeSpread(syncedRates),
        floorIs: 'a loop that writes, syncs and renames the same files, four at a time',
        note: 'two mergers and no hooks. hook-runner has one thread, and shares two cores with the mergers',
      },
      { atLeast: 0.5 },
    ),
    {
      what: 'generation, beside unsynced files',
      ...common,
      floor: computeSpread(unsyncedRates),
      floorIs: 'the same loop without syncing them',
    },
  ];
}

async function readPolicyText({ stack }: BenchStack): Promise<string> {
  const file = path.join(stack.dir, 'hooks', 'share', MASTER, getFillerMinionId(0), 'rules', 'pillar.json');
  await using handle = await open(file);
  return await handle.readFile('utf8');
}

/** @returns minions per second */
async function measureBareWrites(dir: string, text: string, sync: boolean): Promise<number> {
  const minionDirs = Array.from({ length: MINIONS }, (_, i) => path.join(dir, `m-${i}`));
  const startMs = performance.now();
  const runWorker = async () => {
    for (let base = minionDirs.pop(); base !== undefined; base = minionDirs.pop()) {
      const next = path.join(base, 'rules.new');
      await mkdir(next, { recursive: true });
      const file = await open(path.join(next, 'pillar.json'), 'wx', 0o600);
      await file.writeFile(text);
      if (sync) await file.sync();
      await file.close();
      await rm(path.join(base, 'rules.archive'), { recursive: true, force: true });
      await rename(path.join(base, 'rules'), path.join(base, 'rules.archive')).catch(() => {});
      await rename(next, path.join(base, 'rules'));
    }
  };
  await Promise.all(Array.from({ length: 4 }, runWorker));
  return MINIONS / ((performance.now() - startMs) / 1000);
}
