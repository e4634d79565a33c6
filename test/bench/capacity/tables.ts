import { table } from '../../../scripts/reference/markdown.ts';
import type { Row } from '../figure.ts';
import type { Results } from '../table.ts';
import { STORM } from './costs.ts';
import { type Reboot, simulateReboot } from './reboot.ts';

// These assumptions are stated in docs/operate/capacity.md.
const SIZES = [10_000, 100_000, 1_000_000];
const MINIONS_PER_WORKER = 200;
const SALT_MS = 100;
const PILLARS_PER_MINION = 10;
/** Half of Salt's `budget_ms`. */
const WAIT_MS = 1000;

const PASSED = ['Redis', 'pillar-merger', 'crypto-kms', 'NATS'];

type Find = (what: RegExp) => Row;

const number = (value: number) => value.toLocaleString('en', { maximumSignificantDigits: 2 });
const size = (mib: number) => (mib < 1000 ? `${number(mib)} MiB` : `${number(mib / 1024)} GiB`);
const msOf = (costs: Row, name: string) => (costs.parts?.[name] ?? Number.NaN) / 1000;
const stagesOf = (costs: Row, counts: Record<string, number>): Reboot['stages'] =>
  PASSED.map((name) => ({ ms: msOf(costs, name), processes: counts[name] ?? 1 }));

/**
 * Renders the tables in docs/operate/capacity.md.
 * @throws Error if `storm` or `capacity` was not measured
 */
export function renderCapacity({ machine, figures }: Results): string {
  const find: Find = (what) => {
    const row = [...(figures.storm ?? []), ...(figures.capacity ?? [])].findLast((one) =>
      what.test(one.what),
    );
    if (row === undefined) throw new Error(`no figure matches ${what}`);
    return row;
  };
  const plans = SIZES.map((minions) => planFor(minions, find));
  return [
    table(
      ['minions', ...SIZES.map(number)],
      Object.keys(plans[0] ?? {}).map((name) => [name, ...plans.map((plan) => plan[name] ?? '')]),
    ),
    `The simulation compared with real storms of ${number(STORM.minions)} minions, on ${machine.cpu}, at commit ${machine.commit}:`,
    table(
      ['storm', 'real time divided by simulated time'],
      compareWithStorms(find, Number.parseInt(machine.cpu ?? '', 10)),
    ),
  ].join('\n\n');
}

function planFor(minions: number, find: Find): Record<string, string> {
  const [costs, memory] = [find(/^cold storm: processor/u), find(/^warm storm: memory/u)];
  const workers = minions / MINIONS_PER_WORKER;
  const needed = (ms: number) => Math.ceil((workers * ms) / WAIT_MS);
  const counts = Object.fromEntries(
    ['pillar-merger', 'crypto-kms'].map((name) => [name, needed(msOf(costs, name))]),
  );
  const ms = costs.ours.median / 1000 - msOf(costs, 'client');
  const machine = { ms, cores: Math.max(2, needed(ms)) };
  const reboot = (stages: Reboot['stages']) =>
    simulateReboot({ minions, workers, saltMs: SALT_MS, stages, machine });
  const { seconds, longestWaitMs } = reboot(stagesOf(costs, counts));
  const mib = Object.entries(memory.parts ?? {}).reduce(
    (all, [name, one]) => all + one * (counts[name] ?? 1),
    0,
  );
  return {
    'pillar-merger, crypto-kms': Object.values(counts).join(', '),
    cores: String(machine.cores),
    memory: size(mib),
    'SQLite store': size((minions * PILLARS_PER_MINION * find(/^sqlite.*disk/u).ours.median) / 1024),
    'reboot takes': `${number(seconds)} s`,
    'merges a second': number(minions / seconds),
    'longest wait': `${number(longestWaitMs)} ms`,
    '… with one process each': `${number(reboot(stagesOf(costs, {})).longestWaitMs)} ms`,
    'audit log grows by': size((minions * find(/^cold storm: audit/u).ours.median) / 2 ** 20),
  };
}

function compareWithStorms(find: Find, cores: number): string[][] {
  const storms = [
    ['empty cache', /^cold storm: processor/u, 1, /^cold storm: time/u],
    ['filled cache', /^warm storm: processor/u, 1, /, 1 merger$/u],
    ['two mergers, simulated from the costs of one', /^warm storm: processor/u, 2, /, 2 mergers$/u],
  ] as const;
  return storms.map(([name, costs, mergers, time]) => {
    const { seconds } = simulateReboot({
      minions: STORM.minions,
      workers: STORM.masters * STORM.workers,
      saltMs: 0,
      stages: stagesOf(find(costs), { 'pillar-merger': mergers }),
      machine: { cores, ms: find(costs).ours.median / 1000 },
    });
    return [name, `${number(find(time).ours.median / seconds)} ×`];
  });
}
