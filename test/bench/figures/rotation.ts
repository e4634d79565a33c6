import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { bridgeRefreshKey } from '@colonnade/contracts';
import { toPlain } from '@colonnade/value';
import { Redis } from 'ioredis';
import { type BenchFigure, type BenchRow, withRatioGoal } from '../figure.ts';
import { computeSpread, interleaveTrials, repeatConcurrently } from '../measure.ts';
import { type BenchStack, NO_RATE_LIMIT, requestPillar, startBenchStack } from '../support/bench-stack.ts';
import { readProcessCpuUs } from '../support/cpu-time.ts';
import { getFillerMinionId } from '../support/fill-store.ts';
import {
  buildLookupSecret,
  fillLookupEstate,
  LOOKUP_MASTER,
  requestSecrets,
} from '../support/lookup-estate.ts';

const SMALL = 1000;
const LARGE = 10_000;
const USERS = 10;
const STORED = Array.from({ length: 200 }, (_, i) => `password_${i}`);
/** Every minion uses these. */
const COMMON = STORED.slice(0, 3);
const ROTATED = 'rotated';
const ROTATIONS_PER_ROUND = 5;
const MAX_WAIT_MS = 300_000;
/** The services count as idle once they use less than a tenth of a core. */
const IDLE_SHARE = 0.1;

type Round = { ms: number; cpuMs: number; refreshed: number };

export const rotationFigure: BenchFigure = {
  name: 'rotation',
  about: 'rotating a lookup secret that 10 minions use, among 10,000 and among 1,000',
  async measure({ repeats, report }) {
    await using resources = new AsyncDisposableStack();
    const prepare = (size: number) => {
      report(`compiling the pillars of ${size} minions`);
      return prepareEstate(resources, size);
    };
    const trials = { small: await prepare(SMALL), large: await prepare(LARGE) };
    report('rotating');
    const { small, large } = await interleaveTrials(repeats, trials);
    const compare = (key: 'ms' | 'cpuMs', what: string): BenchRow =>
      withRatioGoal(
        {
          what: `rotating a secret of ${USERS} among ${LARGE} minions, ${what}`,
          unit: 'ms',
          better: 'lower',
          ours: large[key],
          floor: small[key],
          floorIs: `the same among ${SMALL}`,
        },
        { atMost: 2 },
      );
    return [
      compare('ms', 'until the refresh is sent'),
      compare('cpuMs', 'CPU time of all services'),
      {
        what: 'minions that the rotation refreshes',
        unit: 'minions',
        better: 'lower',
        ours: large.refreshed,
        goal: { text: `only its ${USERS} users`, met: large.refreshed.max === USERS },
      },
    ];
  },
};

/** Returns a function that measures one round. */
async function prepareEstate(resources: AsyncDisposableStack, size: number): Promise<() => Promise<Round>> {
  // The default delay of a second would hide the difference.
  const bench = resources.use(
    await startBenchStack('sqlite', 1, { ...NO_RATE_LIMIT, GENERATION_DEBOUNCE_MS: '1' }),
  );
  const bridge = bench.connectSealed(await bench.addMaster(LOOKUP_MASTER));
  const minions = Array.from({ length: size }, (_, i) => getFillerMinionId(i));
  const users = minions.filter((_, i) => i % (size / USERS) === 0);
  await fillLookupEstate(bench.api, STORED, minions);
  const { value = null } = await bench.api.call('POST', '/pillars', buildLookupSecret(ROTATED));
  const { pid } = toPlain(value) as { pid: string };
  await waitUntilIdle(bench, 3000);
  await repeatConcurrently({ count: size, concurrency: 32 }, async (index) => {
    const minion = minions[index] as string;
    const names = users.includes(minion) ? [...COMMON, ROTATED] : COMMON;
    const reply = await requestSecrets(bridge, minion, names, 30_000);
    if (!reply.ok) throw new Error(`${minion}: ${reply.error.message}`);
    await requestPillar(bridge, minion);
  });
  await waitUntilIdle(bench, 3000);
  const { host, port, adminUser: username, adminPassword: password } = bench.stack.redis;
  const redis = resources.adopt(new Redis({ host, port, username, password }), (client) =>
    client.disconnect(),
  );
  return async () => {
    const rounds: Round[] = [];
    for (let i = 0; i < ROTATIONS_PER_ROUND; i++) rounds.push(await rotate(bench, redis, pid, users));
    return {
      ms: computeSpread(rounds.map(({ ms }) => ms)).median,
      // Linux counts CPU time in steps of 10 ms, so the mean is more exact than the median.
      cpuMs: rounds.reduce((sum, { cpuMs }) => sum + cpuMs, 0) / rounds.length,
      refreshed: Math.max(...rounds.map(({ refreshed }) => refreshed)),
    };
  };
}

/** @throws if a user is not refreshed */
async function rotate(
  bench: BenchStack,
  redis: Redis,
  pid: string,
  users: readonly string[],
): Promise<Round> {
  const key = bridgeRefreshKey(LOOKUP_MASTER);
  let lastId = (await redis.xrevrange(key, '+', '-', 'COUNT', 1))[0]?.[0] ?? '0-0';
  const refreshed = new Set<string>();
  const readRefreshes = async (waitMs: number): Promise<boolean> => {
    const entries = (await redis.xread('BLOCK', waitMs, 'STREAMS', key, lastId))?.[0]?.[1] ?? [];
    for (const [id, [, data = '{}']] of entries) {
      lastId = id;
      for (const minion of (JSON.parse(data) as { minions: string[] }).minions) refreshed.add(minion);
    }
    return entries.length > 0;
  };
  const etag = (await bench.api.call('GET', `/pillars/${pid}`)).headers.get('etag') ?? '';
  const startCpuMs = readCpuMs(bench);
  const startMs = performance.now();
  const body = { outline: { '!secret': randomUUID() } };
  await bench.api.call('PUT', `/pillars/${pid}/outline`, body, { 'if-match': etag });
  while (!users.every((user) => refreshed.has(user)))
    if (!(await readRefreshes(MAX_WAIT_MS))) throw new Error('the rotation did not refresh all of its users');
  const ms = performance.now() - startMs;
  await waitUntilIdle(bench, 500);
  const cpuMs = readCpuMs(bench) - startCpuMs;
  await readRefreshes(1);
  return { ms, cpuMs, refreshed: refreshed.size };
}

function readCpuMs({ stack: { api, hooks, kms, sink, nats, redis, mergers } }: BenchStack): number {
  const processes = [api, hooks, kms, sink, nats, redis, ...mergers];
  return processes.reduce((sum, { pid }) => sum + readProcessCpuUs(pid), 0) / 1000;
}

async function waitUntilIdle(bench: BenchStack, idleMs: number): Promise<void> {
  for (let waitedMs = 0; waitedMs < MAX_WAIT_MS; waitedMs += idleMs) {
    const beforeMs = readCpuMs(bench);
    await sleep(idleMs);
    if (readCpuMs(bench) - beforeMs < IDLE_SHARE * idleMs) return;
  }
  throw new Error('the services did not become idle');
}
