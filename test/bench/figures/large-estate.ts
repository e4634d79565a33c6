import { randomUUID } from 'node:crypto';
import { minionEnv } from '@colonnade/contracts';
import type { BridgeClient } from '@colonnade/embedded';
import type { Value, ValueObject } from '@colonnade/value';
import { type BenchFigure, type BenchOptions, type BenchRow, withRatioGoal } from '../figure.ts';
import { computeSpread, interleaveCalls, runLoad, type Spread } from '../measure.ts';
import {
  type BenchStack,
  fillBenchEstate,
  requestPillar,
  startBenchStack,
  warmUpMerges,
} from '../support/bench-stack.ts';
import { readProcessCpuUs, withCpuTime } from '../support/cpu-time.ts';
import { fillMongo, MONGO_PILLARS_PER_MINION, readMongoDiskBytes } from '../support/fill-mongo.ts';
import { readResidentMiB } from '../support/memory.ts';
import { requestAllPillars, type SimulatedMaster } from '../support/request-all-pillars.ts';

const MINIONS = { small: 1000, usual: 10_000, large: 100_000 };
const MASTERS = 10;
const WORKERS = 25;
const GOAL = 1.3;
const WARM_UP_MERGES = 2000;
const DAY_MS = 86_400_000;
/** A prime stride visits every minion while keeping consecutive requests far apart. */
const STRIDE = 7919;

type Estate = {
  bench: BenchStack;
  masters: readonly SimulatedMaster[];
  /** Returns a different minion on each call. */
  next(): { master: string; id: string; bridge: BridgeClient };
};
type Operation = { what: string; run: (estate: Estate) => Promise<unknown> };

const get = ({ bench }: Estate, path: string) => bench.api.call('GET', path);
const post = ({ bench }: Estate, path: string, body: Value) => bench.api.call('POST', path, body);
const list = (estate: Estate, filter: Value) => post(estate, '/pillars/list', filter);

function nextMinionTarget(estate: Estate) {
  const { master, id } = estate.next();
  return { tgt_type: 'minion', master, minion_id: id };
}

function merge(estate: Estate) {
  const { bridge, id } = estate.next();
  return requestPillar(bridge, id);
}

function write(estate: Estate) {
  return post(estate, '/pillars', {
    ...nextMinionTarget(estate),
    name: randomUUID(),
    value: 'x',
    is_secret: true,
  });
}

/** Reads every page of a minion's pillars, as the console's editor does. */
async function searchScopes(estate: Estate): Promise<void> {
  const { master, id } = estate.next();
  const scopes = ['base', minionEnv(id, master)];
  let cursor: Value | undefined;
  do {
    const { value } = await post(estate, '/pillars/search', { scopes, ...(cursor && { cursor }) });
    cursor = (value as ValueObject).next_cursor;
  } while (cursor);
}

/** The requests that the console's overview sends for an admin, except for the audit log search. */
const OVERVIEW_ROUTES = [
  '/whoami',
  '/health',
  '/inventories?state=pending',
  '/proposals?state=open&limit=500',
  '/proposals?state=overridden&limit=500',
];

function fetchRecentChanges(estate: Estate) {
  const since = new Date(Date.now() - DAY_MS).toISOString();
  return get(estate, `/audit?kind=change&notes=show&limit=50&since=${since}`);
}

/** Writes come last, because they would displace the storm as the newest records in the audit log. */
const OPERATIONS: readonly Operation[] = [
  {
    what: 'first screen: health and what waits',
    run: (estate) => Promise.all(OVERVIEW_ROUTES.map((path) => get(estate, path))),
  },
  { what: 'first screen: the changes of the last day', run: fetchRecentChanges },
  { what: 'a merge', run: merge },
  { what: 'a page of minions', run: (estate) => get(estate, '/minions') },
  { what: "a page of a collection's members", run: (estate) => get(estate, '/minions?collection=role') },
  { what: 'a page of pillars', run: (estate) => list(estate, {}) },
  { what: "a minion's pillars", run: (estate) => list(estate, nextMinionTarget(estate)) },
  { what: 'the pillars of base', run: (estate) => list(estate, { tgt_type: 'root' }) },
  { what: 'a search in two scopes', run: searchScopes },
  { what: 'the counts of minions', run: (estate) => get(estate, '/counts') },
  { what: 'a write of a secret', run: write },
  {
    what: "a write of a minion's pillar, then health",
    run: (estate) => write(estate).then(() => get(estate, '/health')),
  },
];

/** Compares two complete installations on MongoDB that differ only in their number of minions. */
export const largeEstateFigure: BenchFigure = {
  name: 'large-estate',
  about: 'MongoDB with 10⁴ minions and 10⁵ pillars (--large: 10⁵ and 10⁶), compared with 1,000 minions',
  async measure(options) {
    const { large: isLarge, report } = options;
    const minions = isLarge ? MINIONS.large : MINIONS.usual;
    await using smallBench = await startBenchStack('mongo');
    const small = await fillEstate(smallBench, MINIONS.small, options);
    await requestAllPillars(small.masters);
    const [first] = small.masters as [SimulatedMaster];
    await warmUpMerges(first.bridges[0] as BridgeClient, WARM_UP_MERGES, first.minions);
    // Try every request now, so that a failure shows up before the slow fill.
    for (const { run } of OPERATIONS) await run(small);
    report('the small estate is ready');
    await using largeBench = await startBenchStack('mongo');
    const large = await fillEstate(largeBench, minions, options);
    const rows: BenchRow[] = [];
    // A run takes minutes, so report each figure as soon as it is ready.
    const addRow = (row: BenchRow) => {
      const comparison = row.floor ? `, compared with ${row.floor.median.toFixed(1)}` : '';
      report(`${row.what}: ${row.ours.median.toFixed(1)} ${row.unit}${comparison}. ${row.note ?? ''}`);
      rows.push({ ...row, what: formatTitle(minions, row.what) });
    };
    addRow(
      buildSingleValueRow(
        'disk of one member',
        'MiB',
        (await readMongoDiskBytes(largeBench.storeLocation)) / 2 ** 20,
      ),
    );
    addRow(await timeOnce(large, 'the first health check', () => get(large, '/health')));
    addRow(await timeOnce(large, 'the first counts of minions', () => get(large, '/counts')));
    addRow(
      await timeOnce(large, `all ask once, ${MASTERS * WORKERS} at a time`, () =>
        requestAllPillars(large.masters),
      ),
    );
    for (const row of await measureMemory(largeBench)) addRow(row);
    for (const operation of OPERATIONS) addRow(await compare(operation, large, small, options));
    return rows;
  },
};

async function compare(
  { what, run }: Operation,
  large: Estate,
  small: Estate,
  { repeats, trialMs }: BenchOptions,
): Promise<BenchRow> {
  // Some `health` calls wait a second for the other processes, and one of those would fill a shorter round.
  const rates = await interleaveCalls(repeats, trialMs, { ours: () => run(large), floor: () => run(small) });
  const measureCpuMs = async (estate: Estate) => {
    const load = () => runLoad({ concurrency: 1, ms: trialMs / 2 }, () => run(estate));
    const { all = 0 } = await withCpuTime(Object.fromEntries(listProcessIds(estate).entries()), load);
    return (all / 1000).toFixed(1);
  };
  const note = `processor time ${await measureCpuMs(large)} ms, compared with ${await measureCpuMs(small)} ms`;
  const floorIs = `the same with ${MINIONS.small.toLocaleString('en')} minions`;
  const times = { ours: toMs(rates.ours), floor: toMs(rates.floor) };
  return withRatioGoal({ what, unit: 'ms', better: 'lower', ...times, floorIs, note }, { atMost: GOAL });
}

async function fillEstate(bench: BenchStack, count: number, { report }: BenchOptions): Promise<Estate> {
  const masters: SimulatedMaster[] = [];
  for (let masterIndex = 0; masterIndex < MASTERS; masterIndex++) {
    const credentials = await bench.addMaster(`m${masterIndex}`);
    masters.push({
      id: credentials.master,
      bridges: Array.from({ length: WORKERS }, () => bench.connectSealed(credentials)),
      minions: Array.from({ length: count / MASTERS }, (_, i) => `minion-${masterIndex}-${i}.example`),
    });
  }
  await fillBenchEstate(bench.api, 'm0');
  const allMinions = masters.flatMap(({ id: master, minions, bridges: [bridge] }) =>
    minions.map((id) => ({ master, id, bridge: bridge as BridgeClient })),
  );
  const minions = allMinions.map(({ master, id }) => ({ master, id, collections: ['role'] }));
  await fillMongo(bench.storeLocation, minions, report);
  // Filling the store does not advance the estate's clock, so make a change to invalidate the cached health check.
  await bench.addMaster('last');
  let calls = 0;
  return {
    bench,
    masters,
    next: () => allMinions[(calls++ * STRIDE) % count] as (typeof allMinions)[number],
  };
}

/** Returns the process IDs of all the servers and services in an installation. */
function listProcessIds({ bench: { stack, storePids } }: Estate): number[] {
  const { api, mergers, kms, sink, hooks, nats, redis } = stack;
  return [...storePids, ...[api, ...mergers, kms, sink, hooks, nats, redis].map(({ pid }) => pid)];
}

async function timeOnce(estate: Estate, what: string, run: () => Promise<unknown>): Promise<BenchRow> {
  const readCpuSeconds = () =>
    listProcessIds(estate).reduce((sum, pid) => sum + readProcessCpuUs(pid), 0) / 1e6;
  const startedMs = performance.now();
  const beforeS = readCpuSeconds();
  await run();
  const row = buildSingleValueRow(what, 's', (performance.now() - startedMs) / 1000);
  return { ...row, note: `processor time ${(readCpuSeconds() - beforeS).toFixed(1)} s` };
}

async function measureMemory({ stack: { api, mergers }, storePids }: BenchStack): Promise<BenchRow[]> {
  const readLargestMiB = async (pids: readonly number[]) =>
    Math.max(...(await Promise.all(pids.map(readResidentMiB))));
  return [
    buildSingleValueRow('memory of the largest mongod', 'MiB', await readLargestMiB(storePids)),
    buildSingleValueRow(
      'memory of pillar-merger',
      'MiB',
      await readLargestMiB(mergers.map(({ pid }) => pid)),
    ),
    buildSingleValueRow('memory of pillar-api', 'MiB', await readResidentMiB(api.pid)),
  ];
}

function buildSingleValueRow(what: string, unit: string, value: number): BenchRow {
  return { what, unit, better: 'lower', ours: computeSpread([value]) };
}

function formatTitle(minions: number, what: string): string {
  const pillars = minions * MONGO_PILLARS_PER_MINION;
  return `${minions.toLocaleString('en')} minions, ${pillars.toLocaleString('en')} pillars: ${what}`;
}

function toMs({ min, median, max, runs }: Spread): Spread {
  return { min: 1000 / max, median: 1000 / median, max: 1000 / min, runs };
}
