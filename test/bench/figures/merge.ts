import type { MasterCredentials, Stack } from '@colonnade/embedded';
import { startMergeBaseline } from '../baseline/merge-baseline.ts';
import { type BenchFigure, type BenchOptions, type BenchRow, tryMeasure, withRatioGoal } from '../figure.ts';
import { interleaveTrials, type LoadResult, repeatConcurrently, runLoad, type Spread } from '../measure.ts';
import {
  type BenchStore,
  FULL_WARM_UP_MERGES,
  fillBenchEstate,
  requestPillar,
  startBenchStack,
} from '../support/bench-stack.ts';
import { withCpuTime } from '../support/cpu-time.ts';
import { type BridgeMode, startSaltWorkers } from '../support/salt-workers.ts';

const ECHO_BASELINE_LABEL =
  'two processes: a Redis Streams echo, a NATS echo, and five decryptions with bare `node:crypto`';
const BASELINE_LABELS: Readonly<Record<BenchStore, string>> = {
  sqlite: ECHO_BASELINE_LABEL,
  mongo: `${ECHO_BASELINE_LABEL}, after one read from the same replica set`,
};
const SECRET_BYTES = 200;
const CONCURRENCY = 64;
/** Names the measured work that the baseline omits. See docs/operate/performance.md. */
const SEALED_REASON = 'a profile attributes the extra time to allocation and garbage collection';

/** Measures a merge over the bridge with 20 pillars in 5 scopes, 5 secrets and a 3 KB reply. */
export const mergeFigure: BenchFigure = {
  name: 'merge',
  about: 'one merge over the bridge, on SQLite and MongoDB, compared with a minimal pair of processes',
  async measure(options) {
    const rows: BenchRow[] = [];
    for (const store of ['sqlite', 'mongo'] as const)
      rows.push(...(await tryMeasure(`merge on ${store}`, options, () => measureStore(store, options))));
    return rows;
  },
};

async function measureStore(store: BenchStore, options: BenchOptions): Promise<BenchRow[]> {
  const { repeats, trialMs, report } = options;
  await using bench = await startBenchStack(store);
  const credentials = await bench.addMaster('m1');
  await fillBenchEstate(bench.api, 'm1');
  const bridge = bench.connect(credentials);
  const sealed = bench.connectSealed(credentials);
  const replyBytes = JSON.stringify((await requestPillar(bridge)).pillar).length;
  report(`${store}: each reply is ${replyBytes} bytes`);
  const mongoUrl = store === 'mongo' ? bench.storeLocation : undefined;
  await using baseline = await startMergeBaseline(replyBytes - SECRET_BYTES, { mongoUrl });
  await using auditedBaseline = await startMergeBaseline(replyBytes - SECRET_BYTES, {
    recorded: true,
    mongoUrl,
  });
  const pids = getProcessIds(bench.stack);
  const serialLoad = { concurrency: 1, ms: trialMs };
  const concurrentLoad = { concurrency: CONCURRENCY, ms: trialMs };
  const warmUp = { count: FULL_WARM_UP_MERGES, concurrency: CONCURRENCY };
  await repeatConcurrently(warmUp, () => requestPillar(bridge));
  await repeatConcurrently(warmUp, () => requestPillar(sealed));
  await repeatConcurrently(warmUp, () => baseline.request());
  await repeatConcurrently(warmUp, () => auditedBaseline.request());
  const concurrentResults = await interleaveTrials(repeats, {
    ours: () => withCpuTime(pids, () => runLoad(concurrentLoad, () => requestPillar(bridge))),
    sealed: () => withCpuTime(pids, () => runLoad(concurrentLoad, () => requestPillar(sealed))),
    floor: () => withCpuTime(baseline.pids, () => runLoad(concurrentLoad, baseline.request)),
  });
  const serialResults = await interleaveTrials(repeats, {
    ours: () => runLoad(serialLoad, () => requestPillar(bridge)),
    floor: () => runLoad(serialLoad, auditedBaseline.request),
  });
  return [
    ...buildSerialRows(store, serialResults),
    ...buildConcurrentRows(store, concurrentResults as Results),
    buildCpuRow(store, concurrentResults, Object.keys(pids)),
    buildSealedRow(
      store,
      { ours: concurrentResults.sealed, floor: concurrentResults.ours },
      Object.keys(pids),
    ),
    ...(store === 'sqlite' ? [await measureSealWithSalt(bench.stack, credentials, options)] : []),
  ];
}

/**
 * Real masters encrypt in Python and reuse their ciphers. The other rows use a Node.js client that exists only for
 * tests.
 */
async function measureSealWithSalt(
  stack: Stack,
  credentials: MasterCredentials,
  { repeats, trialMs }: BenchOptions,
): Promise<BenchRow> {
  await using workers = await startSaltWorkers(stack, credentials, CONCURRENCY);
  const { client: _, ...pids } = getProcessIds(stack);
  const trial = (form: BridgeMode) => async () => {
    const cost = await withCpuTime(pids, () => workers.runLoad(form, trialMs));
    return { ...cost, Salt: cost.workersUs, all: cost.all + cost.workersUs };
  };
  const results = await interleaveTrials(repeats, { ours: trial('sealed'), floor: trial('plain') });
  return {
    ...buildSealedRow('sqlite', results, [...Object.keys(pids), 'Salt']),
    what: `merge, sqlite, sealed by Salt's module, processor time at ${CONCURRENCY}`,
  };
}

/** MongoDB's own processes are not counted. */
function getProcessIds({ mergers, kms, sink, nats, redis }: Stack) {
  return {
    'pillar-merger': mergers[0]?.pid ?? 0,
    'crypto-kms': kms.pid,
    'audit-sink': sink.pid,
    NATS: nats.pid,
    Redis: redis.pid,
    client: process.pid,
  };
}

type Results<Measure extends string = keyof LoadResult> = Record<'ours' | 'floor', Record<Measure, Spread>>;

function buildCpuRow(
  store: BenchStore,
  { ours, floor }: Results<string>,
  processes: readonly string[],
): BenchRow {
  return {
    what: `merge, ${store}, processor time at ${CONCURRENCY}`,
    unit: 'µs',
    better: 'lower',
    ours: ours.all as Spread,
    floor: floor.all,
    floorIs: BASELINE_LABELS[store],
    note: processes.map((name) => `${name} ${ours[name]?.median.toFixed(0)}`).join(', '),
  };
}

function buildSealedRow(store: BenchStore, results: Results<string>, processes: readonly string[]): BenchRow {
  return withRatioGoal(
    {
      ...buildCpuRow(store, results, processes),
      what: `merge, ${store}, sealed, processor time at ${CONCURRENCY}`,
      floor: results.floor.all as Spread,
      floorIs: 'the same merge, not sealed',
      reason: SEALED_REASON,
    },
    { atMost: 1.1 },
  );
}

function buildSerialRows(store: BenchStore, { ours, floor }: Results): BenchRow[] {
  const row = {
    unit: 'ms',
    better: 'lower',
    floorIs: `${BASELINE_LABELS[store]}, and one synced publish`,
  } as const;
  const tailRatio = ours.p99Ms.median / ours.p50Ms.median;
  return [
    withRatioGoal(
      {
        ...row,
        what: `merge, ${store}, p50 at 1`,
        ours: ours.p50Ms,
        floor: floor.p50Ms,
      },
      { atMost: 1.5 },
    ),
    {
      ...row,
      what: `merge, ${store}, p99 at 1`,
      ours: ours.p99Ms,
      floor: floor.p99Ms,
      goal: { text: '≤ 4 × p50', met: tailRatio <= 4 },
      note: `p99 is ${tailRatio.toFixed(1)} × p50`,
    },
  ];
}

function buildConcurrentRows(store: BenchStore, { ours, floor }: Results): BenchRow[] {
  const row = {
    unit: '/s',
    better: 'higher',
    floorIs: BASELINE_LABELS[store],
    floor: floor.perSecond,
  } as const;
  const what = `merge, ${store}, at ${CONCURRENCY}`;
  return [
    withRatioGoal({ ...row, what, ours: ours.perSecond }, { atLeast: store === 'mongo' ? 0.65 : 0.6 }),
    {
      what: `merge, ${store}, p99 at ${CONCURRENCY}`,
      unit: 'ms',
      better: 'lower',
      ours: ours.p99Ms,
      floor: floor.p99Ms,
      floorIs: BASELINE_LABELS[store],
    },
  ];
}
