import type { MasterCredentials, Stack } from '@colonnade/embedded';
import { against, type BenchOptions, type Figure, type Row, rowsOrNone } from '../figure.ts';
import { startMergeFloor } from '../floor/merge-floor.ts';
import { drive, interleave, type Load, type Spread } from '../measure.ts';
import { askForPillar, type BenchStore, fillBenchEstate, startBenchStack } from '../parts/bench-stack.ts';
import { withProcessorTime } from '../parts/processor.ts';
import { type Form, startSaltWorkers } from '../parts/salt-workers.ts';

const ECHOES =
  'two processes: a Redis Streams echo, a NATS echo, and five decryptions with bare `node:crypto`';
const FLOOR_IS: Readonly<Record<BenchStore, string>> = {
  sqlite: ECHOES,
  mongo: `${ECHOES}, after a linearizable read from the same replica set`,
};
const SECRET_BYTES = 200;
const MANY = 64;
const WARM_UP_MERGES = 20_000;
/** Names the measured work that the baseline omits. See docs/operate/performance.md. */
const ONE_REASON =
  'a merge also reads the store and checks the token twice, and audit-sink writes its record on the same two cores';
const SEALED_REASON =
  '`node:crypto` allocates a new native cipher and several buffers for each message, in both the merger and the client';
const MANY_REASON =
  'each group of merges also waits for a synced audit record, which audit-sink writes on the same two cores';

/** Measures a merge over the bridge with 20 pillars in 5 scopes, 5 secrets and a 3 KB reply. */
export const merge: Figure = {
  name: 'merge',
  about: 'one merge over the bridge, on SQLite and MongoDB, compared with a minimal pair of processes',
  async measure(options) {
    const rows: Row[] = [];
    for (const store of ['sqlite', 'mongo'] as const)
      rows.push(...(await rowsOrNone(`merge on ${store}`, options, () => measureStore(store, options))));
    return rows;
  },
};

async function measureStore(store: BenchStore, options: BenchOptions): Promise<Row[]> {
  const { repeats, trialMs, report } = options;
  await using bench = await startBenchStack(store);
  const credentials = await bench.addMaster('m1');
  await fillBenchEstate(bench.api, 'm1');
  const bridge = bench.connect(credentials);
  const sealed = bench.connectSealed(credentials);
  const replyBytes = JSON.stringify((await askForPillar(bridge)).pillar).length;
  report(`${store}: each reply is ${replyBytes} bytes`);
  const mongoUrl = store === 'mongo' ? bench.place : undefined;
  await using floor = await startMergeFloor(replyBytes - SECRET_BYTES, { mongoUrl });
  await using recorded = await startMergeFloor(replyBytes - SECRET_BYTES, { recorded: true, mongoUrl });
  const pids = pidsOf(bench.stack);
  const [one, many] = [
    { concurrency: 1, ms: trialMs },
    { concurrency: MANY, ms: trialMs },
  ];
  await warmUp(() => askForPillar(bridge));
  await warmUp(() => askForPillar(sealed));
  await warmUp(floor.ask);
  await warmUp(recorded.ask);
  const atMany = await interleave(repeats, {
    ours: () => withProcessorTime(pids, () => drive(many, () => askForPillar(bridge))),
    sealed: () => withProcessorTime(pids, () => drive(many, () => askForPillar(sealed))),
    floor: () => withProcessorTime(floor.pids, () => drive(many, floor.ask)),
  });
  const atOne = await interleave(repeats, {
    ours: () => drive(one, () => askForPillar(bridge)),
    floor: () => drive(one, recorded.ask),
  });
  return [
    ...rowsAtOne(store, atOne),
    ...rowsAtMany(store, atMany as Found),
    processorRow(store, atMany, Object.keys(pids)),
    sealedRow(store, { ours: atMany.sealed, floor: atMany.ours }, Object.keys(pids)),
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
): Promise<Row> {
  await using workers = await startSaltWorkers(stack, credentials, MANY);
  const { client: _, ...pids } = pidsOf(stack);
  const trial = (form: Form) => async () => {
    const cost = await withProcessorTime(pids, () => workers.ask(form, trialMs));
    return { ...cost, Salt: cost.workersUs, all: cost.all + cost.workersUs };
  };
  const found = await interleave(repeats, { ours: trial('sealed'), floor: trial('plain') });
  return {
    ...sealedRow('sqlite', found, [...Object.keys(pids), 'Salt']),
    what: `merge, sqlite, sealed by Salt's module, processor time at ${MANY}`,
  };
}

/** V8 keeps optimizing for the first 20,000 merges, but real services run for weeks. `storm` covers the cold start. */
async function warmUp(ask: () => Promise<unknown>): Promise<void> {
  let left = WARM_UP_MERGES;
  const askAll = async () => {
    while (left-- > 0) await ask();
  };
  await Promise.all(Array.from({ length: MANY }, askAll));
}

/** MongoDB's own processes are not counted. */
function pidsOf({ mergers, kms, sink, nats, redis }: Stack) {
  return {
    'pillar-merger': mergers[0]?.pid ?? 0,
    'crypto-kms': kms.pid,
    'audit-sink': sink.pid,
    NATS: nats.pid,
    Redis: redis.pid,
    client: process.pid,
  };
}

type Found<Measure extends string = keyof Load> = Record<'ours' | 'floor', Record<Measure, Spread>>;

function processorRow(store: BenchStore, { ours, floor }: Found<string>, processes: readonly string[]): Row {
  return {
    what: `merge, ${store}, processor time at ${MANY}`,
    unit: 'µs',
    better: 'lower',
    ours: ours.all as Spread,
    floor: floor.all,
    floorIs: FLOOR_IS[store],
    note: processes.map((name) => `${name} ${ours[name]?.median.toFixed(0)}`).join(', '),
  };
}

function sealedRow(store: BenchStore, found: Found<string>, processes: readonly string[]): Row {
  return against(
    {
      ...processorRow(store, found, processes),
      what: `merge, ${store}, sealed, processor time at ${MANY}`,
      floor: found.floor.all as Spread,
      floorIs: 'the same merge, not sealed',
      reason: SEALED_REASON,
    },
    { atMost: 1.1 },
  );
}

function rowsAtOne(store: BenchStore, { ours, floor }: Found): Row[] {
  const row = { unit: 'ms', better: 'lower', floorIs: `${FLOOR_IS[store]}, and one synced publish` } as const;
  const tail = ours.p99Ms.median / ours.p50Ms.median;
  return [
    against(
      {
        ...row,
        what: `merge, ${store}, p50 at 1`,
        ours: ours.p50Ms,
        floor: floor.p50Ms,
        reason: ONE_REASON,
      },
      { atMost: 1.5 },
    ),
    {
      ...row,
      what: `merge, ${store}, p99 at 1`,
      ours: ours.p99Ms,
      floor: floor.p99Ms,
      goal: { text: '≤ 4 × p50', met: tail <= 4 },
      note: `p99 is ${tail.toFixed(1)} × p50`,
    },
  ];
}

function rowsAtMany(store: BenchStore, { ours, floor }: Found): Row[] {
  const row = { unit: '/s', better: 'higher', floorIs: FLOOR_IS[store], floor: floor.perSecond } as const;
  const what = `merge, ${store}, at ${MANY}`;
  return [
    against(
      { ...row, what, ours: ours.perSecond, reason: MANY_REASON },
      { atLeast: store === 'mongo' ? 0.65 : 0.6 },
    ),
    {
      what: `merge, ${store}, p99 at ${MANY}`,
      unit: 'ms',
      better: 'lower',
      ours: ours.p99Ms,
      floor: floor.p99Ms,
      floorIs: FLOOR_IS[store],
    },
  ];
}
