import { setTimeout as delay } from 'node:timers/promises';
import type { ApiClient, BridgeClient } from '@colonnade/embedded';
import { openEstateStore, parseEstateLocation } from '@colonnade/estate-store';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, toPlain } from '@colonnade/value';
import { type BenchFigure, type BenchOptions, type BenchRow, withRatioGoal } from '../figure.ts';
import { computeSpread, interleaveTrials, runLoad } from '../measure.ts';
import {
  BENCH_MINION,
  type BenchStack,
  type BenchStore,
  fillBenchEstate,
  importRecords,
  startBenchStack,
} from '../support/bench-stack.ts';

const VALUES = 100_000;
/** Each round rewraps this many values in each store. */
const RATE_VALUES = 20_000;
/** On MongoDB, an import is a single transaction, which limits its size. */
const IMPORT_BATCH_SIZE = 2500;
const CONCURRENCY = 8;
const KEY_ENV = { KMS_KEY_PREPUBLISH_S: '1', REWRAP_RUN_MS: '0' };

type Progress = { state: string; left: number; run: { rewrapped: number } | null };

/** Measures key rotation and rewrapping while minions are requesting pillars. */
export const rewrapFigure: BenchFigure = {
  name: 'rewrap',
  about: 'rewrapping stored values under a new key: its speed, and its effect on merge latency',
  async measure(options) {
    return [...(await measureRewrapRates(options)), ...(await measureMergeLatency(options))];
  },
};

/** Measures an unthrottled rewrap with no other load. */
async function measureRewrapRates({ repeats, report }: BenchOptions): Promise<BenchRow[]> {
  await using sqlite = await startUnthrottled('sqlite');
  await using mongo = await startUnthrottled('mongo');
  const results = await interleaveTrials(repeats, {
    sqlite: () => rewrapOnce(sqlite, (text) => report(`SQLite: ${text}`)),
    mongo: () => rewrapOnce(mongo, (text) => report(`MongoDB: ${text}`)),
  });
  const buildRow = (store: BenchStore): BenchRow => ({
    what: `rewrap of ${RATE_VALUES.toLocaleString('en')} values, ${store}, no throttle`,
    unit: 'values/s',
    better: 'higher',
    ours: results[store].perSecond,
    note: 'each value is stored in both a pillar and its version',
  });
  const baseline = { floor: results.sqlite.perSecond, floorIs: 'the same on SQLite' };
  return [buildRow('sqlite'), withRatioGoal({ ...buildRow('mongo'), ...baseline }, { atLeast: 0.5 })];
}

async function startUnthrottled(store: BenchStore): Promise<BenchStack> {
  await using resources = new AsyncDisposableStack();
  const bench = resources.use(await startBenchStack(store, 1, { ...KEY_ENV, REWRAP_PER_SECOND: '1000000' }));
  await fillSecrets(bench.api, RATE_VALUES);
  resources.move();
  return bench;
}

/** Reads progress directly from the store, because the API would count all remaining values on every request. */
async function rewrapOnce({ api, storeLocation }: BenchStack, report: BenchOptions['report']) {
  await using store = await openEstateStore(parseEstateLocation(storeLocation));
  await rotate(api);
  await api.call('POST', '/keys/pillars/rewrap');
  const readFinishedRun = async () => {
    const run = await store.readRewrap();
    return run?.finishedAtMs === undefined ? undefined : run;
  };
  const run = await waitFor('the rewrap to end', readFinishedRun, { limitMs: 600_000, everyMs: 250 });
  if (run.rewrapped !== RATE_VALUES) throw new Error(`${run.rewrapped} values were rewrapped`);
  const seconds = (run.updatedAtMs - run.startedAtMs) / 1000;
  report(`${run.rewrapped} values in ${seconds.toFixed(1)} s`);
  return { perSecond: run.rewrapped / seconds };
}

/** Measures merge latency during a rewrap with the default throttle. */
async function measureMergeLatency({ repeats, trialMs, report }: BenchOptions): Promise<BenchRow[]> {
  await using bench = await startBenchStack('sqlite', 1, KEY_ENV);
  const credentials = await bench.addMaster('m0');
  await fillBenchEstate(bench.api, 'm0');
  await fillSecrets(bench.api, VALUES);
  const bridge = bench.connect(credentials);
  const runMerges = () => runLoad({ concurrency: CONCURRENCY, ms: trialMs }, () => mergeOnce(bridge));
  await runMerges();
  const baselineP99s: number[] = [];
  const rewrapP99s: number[] = [];
  const rotationP99s: number[] = [];
  for (let round = 0; round < repeats; round++) baselineP99s.push((await runMerges()).p99Ms);
  const [, load] = await Promise.all([
    rotate(bench.api),
    runLoad({ concurrency: CONCURRENCY, ms: 4000 }, () => mergeOnce(bridge)),
  ]);
  rotationP99s.push(load.p99Ms);
  await bench.api.call('POST', '/keys/pillars/rewrap');
  await waitForProgress(bench.api, ({ run }) => (run?.rewrapped ?? 0) > 0);
  for (let round = 0; round < repeats; round++) rewrapP99s.push((await runMerges()).p99Ms);
  const progress = await fetchProgress(bench);
  report(`${progress.run?.rewrapped} rewrapped, ${progress.left} left at the end of the merges`);
  if (progress.state !== 'running')
    throw new Error('the rewrap finished before the merges did: increase the number of values');
  const row = {
    unit: 'ms',
    better: 'lower',
    floor: computeSpread(baselineP99s),
    floorIs: 'without it',
  } as const;
  return [
    withRatioGoal(
      {
        ...row,
        what: `merge p99 during a rewrap, ${CONCURRENCY} at once`,
        ours: computeSpread(rewrapP99s),
      },
      { atMost: 2 },
    ),
    {
      ...row,
      what: `merge p99 during a rotation, ${CONCURRENCY} at once`,
      ours: computeSpread(rotationP99s),
      goal: { text: 'no failed request', met: true },
    },
  ];
}

async function mergeOnce(bridge: BridgeClient): Promise<void> {
  const reply = await bridge.requestPillar({ minionId: BENCH_MINION, pillarenv: 'auto', ttlMs: 5000 });
  if (!reply.ok) throw new Error(`a merge was refused: ${reply.error.code}`);
}

/** The secrets belong to a target that is never merged, so they do not change the merges. */
async function fillSecrets(api: ApiClient, values: number): Promise<void> {
  await api.call('POST', '/collections', fromPlain({ id: 'vault', name: 'vault' }));
  const commonFields = { kind: 'pillar', tgt_type: 'collection', collection_id: 'vault', is_secret: true };
  const records = Array.from({ length: values }, (_, i) => ({
    ...commonFields,
    name: `s${i}`,
    value: `secret ${i}`,
  }));
  while (records.length > 0) await importRecords(api, records.splice(0, IMPORT_BATCH_SIZE));
}

async function rotate(api: ApiClient): Promise<void> {
  const newKey = toPlain((await api.call('POST', '/keys/pillars/rotate')).value ?? null) as {
    version: number;
  };
  for (;;) {
    const { items } = toPlain((await api.call('GET', '/keys')).value ?? null) as {
      items: { name: string; version: number; state: string }[];
    };
    const isNewKey = ({ name, version }: (typeof items)[number]) =>
      name === 'pillars' && version === newKey.version;
    if (items.find(isNewKey)?.state === 'active') return;
    await delay(100);
  }
}

async function fetchProgress({ api }: Pick<BenchStack, 'api'>): Promise<Progress> {
  return toPlain((await api.call('GET', '/keys/pillars/rewrap')).value ?? null) as Progress;
}

async function waitForProgress(
  api: ApiClient,
  predicate: (progress: Progress) => boolean,
): Promise<Progress> {
  for (;;) {
    const progress = await fetchProgress({ api });
    if (predicate(progress)) return progress;
    await delay(250);
  }
}
