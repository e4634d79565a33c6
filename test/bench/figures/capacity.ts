import { readdir, stat } from 'node:fs/promises';
import path from 'node:path';
import type { RunningServer } from '@colonnade/embedded/servers';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { BenchFigure, BenchOptions, BenchRow } from '../figure.ts';
import { computeSpread } from '../measure.ts';
import { type BenchStack, type BenchStore, requestPillar, startBenchStack } from '../support/bench-stack.ts';
import { fillPillars, getFillerMinionId, openBenchStore, PILLARS_PER_MINION } from '../support/fill-store.ts';
import { readResidentMiB } from '../support/memory.ts';

const LARGE_PILLARS = 1_000_000;
const DEFAULT_PILLARS = 100_000;
const MERGE_CONCURRENCY = 16;
const KIB = 1024;

/** Measures the disk space and memory that an estate needs, and how long the services take to start with it. */
export const capacityFigure: BenchFigure = {
  name: 'capacity',
  about: 'disk, memory and start time with 10⁵ pillars (--large: 10⁶), on SQLite and MongoDB',
  async measure(options) {
    const rows: BenchRow[] = [];
    for (const store of ['sqlite', 'mongo'] as const) rows.push(...(await measureStore(store, options)));
    return rows;
  },
};

async function measureStore(kind: BenchStore, { large, report }: BenchOptions): Promise<BenchRow[]> {
  await using bench = await startBenchStack(kind);
  const pillars = large ? LARGE_PILLARS : DEFAULT_PILLARS;
  const count = pillars.toLocaleString('en');
  const credentials = await bench.addMaster('m1');
  const { api, mergers } = bench.stack;
  const merger = mergers[0] as (typeof mergers)[number];
  const before = {
    disk: await readDirSize(bench.storeDir),
    api: await readResidentMiB(api.pid),
    merger: await readResidentMiB(merger.pid),
  };
  {
    await using store = await openBenchStore(bench.storeLocation);
    await fillPillars(store, 'm1', 0, pillars, (text) => report(`${kind}: ${text}`));
  }
  const disk = (await readDirSize(bench.storeDir)) - before.disk;
  report(`${kind}: merging every minion's pillar`);
  await mergeAll(bench, credentials, pillars / PILLARS_PER_MINION);
  const mergerMiB = await readResidentMiB(merger.pid);
  const scale = pillars / DEFAULT_PILLARS;
  const buildRow = (name: string, unit: string, value: number, note?: string): BenchRow => ({
    what: `${kind}, ${count} pillars: ${name}`,
    unit,
    better: 'lower',
    ours: computeSpread([value]),
    ...(note === undefined ? {} : { note }),
  });
  return [
    buildRow(
      'disk for each pillar',
      'KiB',
      disk / KIB / pillars,
      'includes its version history and indexes; each value is 170 bytes',
    ),
    buildRow(
      'pillar-api, memory for each 100,000',
      'MiB',
      ((await readResidentMiB(api.pid)) - before.api) / scale,
      'pillar-api does not cache the store, so this figure is only heap noise',
    ),
    buildRow(
      'pillar-merger after a merge for every minion, memory',
      'MiB',
      mergerMiB,
      `${Math.round(before.merger)} MiB before its first merge; CACHE_BYTES limits its cache`,
    ),
    buildRow('pillar-api, start', 'ms', await measureStartup(api, api.url)),
    buildRow('pillar-merger, start', 'ms', await measureStartup(merger, merger.url)),
  ];
}

async function mergeAll(
  bench: BenchStack,
  credentials: Parameters<BenchStack['connect']>[0],
  minions: number,
) {
  const bridge = bench.connect(credentials, true);
  let next = 0;
  const runWorker = async () => {
    while (next < minions) await requestPillar(bridge, getFillerMinionId(next++));
  };
  await Promise.all(Array.from({ length: MERGE_CONCURRENCY }, runWorker));
}

/** Restarts a service and returns the milliseconds until it is ready, including everything it reads at startup. */
async function measureStartup(server: RunningServer, url: string): Promise<number> {
  await server.kill('SIGTERM');
  const startedMs = performance.now();
  await server.restart();
  await waitFor('readiness', async () => (await fetch(`${url}/readyz`)).ok, { limitMs: 60_000, everyMs: 5 });
  return performance.now() - startedMs;
}

async function readDirSize(dir: string): Promise<number> {
  const files = await readdir(dir, { recursive: true, withFileTypes: true });
  const sizes = await Promise.all(
    files
      .filter((file) => file.isFile())
      .map((file) => stat(path.join(file.parentPath, file.name)).then((stats) => stats.size)),
  );
  return sizes.reduce((sum, bytes) => sum + bytes, 0);
}
