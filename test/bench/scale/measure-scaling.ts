import { cpus } from 'node:os';
import type { ServiceProcess } from '@colonnade/embedded';
import { type BenchOptions, type BenchRow, withRatioGoal } from '../figure.ts';
import { interleaveTrials, runLoad, type Spread } from '../measure.ts';
import { type CpuQuota, createCpuQuota } from '../support/cpu-quota.ts';

/** Small enough that four instances, the other services and the client fit on two cores. */
const CORES_PER_INSTANCE = 0.1;
const GOALS = [
  { count: 2, atLeast: 1.7 },
  { count: 4, atLeast: 3 },
] as const;
const WARM_UP_TRIALS = 8;
/** Below these thresholds, the bottleneck was something other than the quota. */
const MIN_THROTTLED = 0.9;
const MIN_IDLE = 0.2;

/** Four running instances of a service. `request` sends a request to one of the first `count` instances. */
type ScalingTarget = {
  what: string;
  instances: readonly ServiceProcess[];
  callersPerInstance: number;
  /** The name of the metric that counts an instance's requests, if each counts its own. */
  counter?: string;
  /** pillar-api shows its metrics only to a caller with a token. */
  token?: string;
  /** All instances wait for one store, so there is no goal. */
  isSerial?: boolean;
  request(caller: number, count: number): Promise<unknown>;
};

type Measurement = { perSecond: Spread; isValid: boolean; note: string };

/** Measures four instances, then two, then one, stopping the extra ones along the way. */
export async function measureScaling(options: BenchOptions, target: ScalingTarget): Promise<BenchRow[]> {
  const { what, instances, callersPerInstance, request } = target;
  const ms = WARM_UP_TRIALS * options.trialMs;
  await runLoad({ concurrency: 4 * callersPerInstance, ms }, (caller) => request(caller, 4));
  const measure = async (count: number, cores: number) => {
    for (const surplus of instances.slice(count)) await surplus.kill('SIGTERM');
    // Let the remaining instances take over.
    await runLoad({ concurrency: count * callersPerInstance, ms: options.trialMs }, (caller) =>
      request(caller, count),
    );
    const measurement = await measureWithQuota(options, target, count, cores);
    options.report(
      `${what}, ${count} × ${cores} cores: ${measurement.perSecond.median.toFixed(0)}/s; ${measurement.note}`,
    );
    return measurement;
  };
  const byInstanceCount = {
    4: await measure(4, CORES_PER_INSTANCE),
    2: await measure(2, CORES_PER_INSTANCE),
  };
  const baseline = await measure(1, CORES_PER_INSTANCE);
  const largeInstance = await measure(1, 4 * CORES_PER_INSTANCE);
  const buildRow = (name: string, { perSecond, isValid, note }: Measurement) =>
    ({
      what: `${what}, ${name}`,
      unit: '/s',
      better: 'higher',
      ours: perSecond,
      floor: baseline.perSecond,
      floorIs: `one instance with ${CORES_PER_INSTANCE} cores`,
      note:
        isValid && baseline.isValid
          ? note
          : `does not count, because the quota was not the only limit: ${note}`,
    }) as const;
  return [
    ...GOALS.map(({ count, atLeast }) => {
      const row = buildRow(
        `${count} instances with ${CORES_PER_INSTANCE} cores each`,
        byInstanceCount[count],
      );
      return byInstanceCount[count].isValid && baseline.isValid && !target.isSerial
        ? withRatioGoal(row, { atLeast })
        : row;
    }),
    buildRow(`one instance with ${4 * CORES_PER_INSTANCE} cores`, largeInstance),
  ];
}

async function measureWithQuota(
  { repeats, trialMs }: BenchOptions,
  { instances, callersPerInstance, counter, token, request }: ScalingTarget,
  count: number,
  cores: number,
): Promise<Measurement> {
  const running = instances.slice(0, count);
  const countRequests = () =>
    Promise.all(counter ? running.map(({ url }) => readCounter(url, counter, token)) : []);
  const before = await countRequests();
  await using resources = new AsyncDisposableStack();
  const quotas: CpuQuota[] = [];
  for (const { pid } of running) quotas.push(resources.use(await createCpuQuota(pid)));
  for (const quota of quotas) await quota.limitTo(cores);
  const getIdleFraction = watchIdle();
  // Scale the load with the quota, so that each instance has as many callers as it would on its own.
  const load = {
    concurrency: Math.round((callersPerInstance * count * cores) / CORES_PER_INSTANCE),
    ms: trialMs / 2,
  };
  const { ours } = await interleaveTrials(repeats, {
    ours: () => runLoad(load, (caller) => request(caller, count)),
  });
  const idle = getIdleFraction();
  const throttled = quotas
    .map((quota) => quota.readPeriods())
    .map((periods) => periods.throttled / periods.all);
  await resources.disposeAsync();
  const requests = (await countRequests()).map((total, i) => total - (before[i] ?? 0));
  const shares = requests.map((requestCount) => formatPercent(requestCount / sum(requests))).join(', ');
  return {
    perSecond: ours.perSecond,
    isValid: Math.max(...throttled) >= MIN_THROTTLED && idle >= MIN_IDLE,
    note: `throttled in ${throttled.map(formatPercent).join(', ')} of periods, machine ${formatPercent(idle)} idle${shares && `, shares of requests ${shares}`}`,
  };
}

/** @returns a function that reports the fraction of the machine's CPU time that has been idle since this call */
function watchIdle(): () => number {
  const read = () => ({
    idle: sum(cpus().map(({ times }) => times.idle)),
    all: sum(cpus().flatMap(({ times }) => Object.values(times))),
  });
  const before = read();
  return () => {
    const { idle, all } = read();
    return (idle - before.idle) / (all - before.all);
  };
}

async function readCounter(url: string, name: string, token?: string): Promise<number> {
  const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
  const lines = (await (await fetch(`${url}/metrics`, { headers })).text()).split('\n');
  return sum(lines.filter((line) => line.startsWith(name)).map((line) => Number(line.split(' ').at(-1))));
}

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);
const formatPercent = (share: number): string => `${Math.round(100 * share)}%`;
