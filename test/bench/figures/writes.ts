import { randomUUID } from 'node:crypto';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { startOpenBao } from '@colonnade/test-support/openbao';
import { startTestNats } from '@colonnade/test-support/servers';
import { createEstateWriter } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { type BenchFigure, type BenchOptions, type BenchRow, withRatioGoal } from '../figure.ts';
import { interleaveTrials, runLoad, type Spread, toMs } from '../measure.ts';
import {
  type BenchStack,
  createUniquePillar,
  fillBenchEstate,
  NO_RATE_LIMIT,
  startBenchStack,
} from '../support/bench-stack.ts';
import { withCpuTime } from '../support/cpu-time.ts';
import { fillHistory, OLD_VERSIONS } from '../support/fill-history.ts';

const BASELINE_LABEL = 'one bare SQLite transaction (WAL, FULL) and one bare JetStream publish, synced';
const BAO_LABEL = "OpenBao's KV version 2, with Raft and a file audit";
const VALUE = 'x'.repeat(200);
const MAX_CONCURRENCY = 64;
const CONCURRENCIES = [1, MAX_CONCURRENCY];
/** The most time that a secret may take, as a multiple of OpenBao's. */
const GOALS = { alone: 1.5, concurrent: 1.3 };
/** V8 keeps optimizing for the first few thousand writes, but real services run for weeks. */
const WARM_UP_MS = 10_000;

/**
 * Times writes over HTTP until everything is acknowledged: the version, the outbox row, the event and the audit
 * records.
 */
export const writesFigure: BenchFigure = {
  name: 'writes',
  about:
    'pillars created over HTTP, compared with a bare transaction and publish; secrets, compared with OpenBao',
  async measure(options) {
    await using bench = await startBenchStack('sqlite', 1, NO_RATE_LIMIT);
    await bench.addMaster('m1');
    await fillBenchEstate(bench.api, 'm1');
    await fillHistory(bench.storeLocation, OLD_VERSIONS);
    // It has no members, because no minion could receive this many pillars.
    await createEstateWriter(bench.api).collection('vault');
    const secrets = await measureSecrets(bench, options);
    return [...(await measurePlain(bench, options)), ...secrets];
  },
};

async function measurePlain(bench: BenchStack, { repeats, trialMs }: BenchOptions): Promise<BenchRow[]> {
  await using baseline = await startWriteBaseline();
  const rows: BenchRow[] = [];
  for (const concurrency of CONCURRENCIES) {
    const load = { concurrency, ms: trialMs };
    const results = await interleaveTrials(repeats, {
      ours: () =>
        withCpuTime(getProcessIds(bench), () =>
          runLoad(load, () => createUniquePillar(bench.api, VALUE, false)),
        ),
      floor: () => withCpuTime({}, () => runLoad(load, baseline.write)),
    });
    rows.push({
      what: `writes over HTTP, ${concurrency} at once`,
      unit: '/s',
      better: 'higher',
      ours: results.ours.perSecond as Spread,
      floor: results.floor.perSecond,
      floorIs: BASELINE_LABEL,
    });
  }
  return rows;
}

async function measureSecrets(bench: BenchStack, { repeats, trialMs }: BenchOptions): Promise<BenchRow[]> {
  await using bao = await startOpenBao('raft');
  const pids = getProcessIds(bench);
  const baoPids: Record<string, number> = { OpenBao: bao.pid, client: process.pid };
  const writeToColonnade = () => createUniquePillar(bench.api, VALUE, true);
  const writeToOpenBao = () => bao.call(`secret/data/p_${randomUUID()}`, { data: { value: VALUE } });
  await runLoad({ concurrency: MAX_CONCURRENCY, ms: WARM_UP_MS }, writeToColonnade);
  const rows: BenchRow[] = [];
  for (const concurrency of CONCURRENCIES) {
    const load = { concurrency, ms: trialMs };
    const { ours, theirs } = await interleaveTrials(repeats, {
      ours: () => withCpuTime(pids, () => runLoad(load, writeToColonnade)),
      theirs: () => withCpuTime(baoPids, () => runLoad(load, writeToOpenBao)),
    });
    const what = `secrets written over HTTP, ${concurrency} at once`;
    const times = {
      ours: toMs(ours.perSecond as Spread),
      floor: toMs(theirs.perSecond as Spread),
      floorIs: BAO_LABEL,
    };
    const atMost = concurrency === 1 ? GOALS.alone : GOALS.concurrent;
    rows.push(withRatioGoal({ what, unit: 'ms per secret', better: 'lower', ...times }, { atMost }), {
      what: `${what}, processor time`,
      unit: 'µs',
      better: 'lower',
      ours: ours.all as Spread,
      floor: theirs.all,
      floorIs: BAO_LABEL,
      note: Object.keys(pids)
        .map((name) => `${name} ${ours[name]?.median.toFixed(0)}`)
        .join(', '),
    });
  }
  return rows;
}

function getProcessIds({ stack }: BenchStack): Record<string, number> {
  return {
    'pillar-api': stack.api.pid,
    'crypto-kms': stack.kms.pid,
    'hook-runner': stack.hooks.pid,
    'audit-sink': stack.sink.pid,
    NATS: stack.nats.pid,
    client: process.pid,
  };
}

async function startWriteBaseline() {
  const resources = new AsyncDisposableStack();
  const dir = resources.use(await tempDir('floor')).path;
  const nats = resources.use(await startTestNats({ configText: 'jetstream { sync_interval: always }\n' }));
  const connection = await connect({ servers: nats.url });
  resources.defer(() => connection.close());
  await (await jetstreamManager(connection)).streams.add({ name: 'FLOOR', subjects: ['floor'] });
  const database = new DatabaseSync(path.join(dir, 'floor.sqlite'));
  resources.defer(() => database.close());
  database.exec(
    'PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; CREATE TABLE t (id TEXT PRIMARY KEY, v TEXT)',
  );
  const insert = database.prepare('INSERT INTO t VALUES (?, ?)');
  const stream = jetstream(connection);
  return {
    async write(): Promise<void> {
      const id = randomUUID();
      insert.run(id, VALUE);
      await stream.publish('floor', VALUE, { msgID: id });
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
