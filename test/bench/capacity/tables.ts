import { renderTable } from '../../../scripts/reference/markdown.ts';
import type { BenchRow } from '../figure.ts';
import type { BenchResults } from '../table.ts';
import { STORM } from './costs.ts';
import { type RebootScenario, simulateReboot } from './reboot.ts';

// These assumptions are stated in docs/operate/capacity.md.
const SIZES = [10_000, 100_000, 1_000_000];
const MINIONS_PER_WORKER = 200;
const SALT_MS = 100;
const PILLARS_PER_MINION = 10;
/** Half of Salt's `budget_ms`. */
const MAX_WAIT_MS = 1000;

const STAGE_NAMES = ['Redis', 'pillar-merger', 'crypto-kms', 'NATS'];

type FindRow = (pattern: RegExp) => BenchRow;

const formatNumber = (value: number) => value.toLocaleString('en', { maximumSignificantDigits: 2 });
const formatSize = (mib: number) =>
  mib < 1000 ? `${formatNumber(mib)} MiB` : `${formatNumber(mib / 1024)} GiB`;
const getCpuMs = (costs: BenchRow, name: string) => (costs.parts?.[name] ?? Number.NaN) / 1000;
const buildStages = (costs: BenchRow, counts: Record<string, number>): RebootScenario['stages'] =>
  STAGE_NAMES.map((name) => ({ ms: getCpuMs(costs, name), processes: counts[name] ?? 1 }));

/**
 * Renders the tables in docs/operate/capacity.md.
 * @throws Error if `storm`, `capacity` or `width` was not measured
 */
export function renderCapacity({ machine, figures }: BenchResults): string {
  const find: FindRow = (pattern) => {
    const row = [...(figures.storm ?? []), ...(figures.capacity ?? [])].findLast((candidate) =>
      pattern.test(candidate.what),
    );
    if (row === undefined) throw new Error(`no figure matches ${pattern}`);
    return row;
  };
  const peaks = (figures.width ?? []).filter(({ what }) => what.startsWith('SQLite, memory:'));
  if (peaks.length === 0) throw new Error('the peak memory was not measured');
  const peakMib = Math.max(...peaks.map(({ ours }) => ours.median));
  const plans = SIZES.map((minions) => planCapacity(minions, find, peakMib));
  return [
    renderTable(
      ['minions', ...SIZES.map(formatNumber)],
      Object.keys(plans[0] ?? {}).map((name) => [name, ...plans.map((plan) => plan[name] ?? '')]),
    ),
    `The simulation compared with real storms of ${formatNumber(STORM.minions)} minions, on ${machine.cpu}, at commit ${machine.commit}:`,
    renderTable(
      ['storm', 'real time divided by simulated time'],
      compareWithStorms(find, Number.parseInt(machine.cpu ?? '', 10)),
    ),
  ].join('\n\n');
}

/** @param peakMib the most that all processes used at once in the untidy estate, which has as many minions as a storm */
function planCapacity(minions: number, find: FindRow, peakMib: number): Record<string, string> {
  const costs = find(/^cold storm: processor/u);
  const memory = find(/^warm storm: memory/u);
  const workers = minions / MINIONS_PER_WORKER;
  const countNeeded = (ms: number) => Math.ceil((workers * ms) / MAX_WAIT_MS);
  const counts = Object.fromEntries(
    ['pillar-merger', 'crypto-kms'].map((name) => [name, countNeeded(getCpuMs(costs, name))]),
  );
  const ms = costs.ours.median / 1000 - getCpuMs(costs, 'client');
  const machine = { ms, cores: Math.max(2, countNeeded(ms)) };
  const reboot = (stages: RebootScenario['stages']) =>
    simulateReboot({ minions, workers, saltMs: SALT_MS, stages, machine });
  const { seconds, longestWaitMs } = reboot(buildStages(costs, counts));
  const mib = Object.entries(memory.parts ?? {}).reduce(
    (total, [name, processMib]) => total + processMib * (counts[name] ?? 1),
    0,
  );
  return {
    'pillar-merger, crypto-kms': Object.values(counts).join(', '),
    cores: String(machine.cores),
    'memory for the reboot': formatSize(mib),
    'memory at its peak': minions === STORM.minions ? formatSize(Math.max(mib, peakMib)) : 'not measured',
    'SQLite store': formatSize((minions * PILLARS_PER_MINION * find(/^sqlite.*disk/u).ours.median) / 1024),
    'reboot takes': `${formatNumber(seconds)} s`,
    'merges a second': formatNumber(minions / seconds),
    'longest wait': `${formatNumber(longestWaitMs)} ms`,
    '… with one process each': `${formatNumber(reboot(buildStages(costs, {})).longestWaitMs)} ms`,
    'audit log grows by': formatSize((minions * find(/^cold storm: audit/u).ours.median) / 2 ** 20),
  };
}

function compareWithStorms(find: FindRow, cores: number): string[][] {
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
      stages: buildStages(find(costs), { 'pillar-merger': mergers }),
      machine: { cores, ms: find(costs).ours.median / 1000 },
    });
    return [name, `${formatNumber(find(time).ours.median / seconds)} ×`];
  });
}
