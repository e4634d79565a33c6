import type { BenchRow } from '../figure.ts';
import { computeSpread } from '../measure.ts';
import { type BenchStore, STORE_NAMES } from '../support/bench-stack.ts';
import type { StepCost } from './workplace.ts';

export const MINIONS = { small: 1000, large: 10_000 };
const GOALS = { growth: 1.5, stallMs: 100, silenceMs: 2000, sqliteMib: 1536 };
/** Linux counts each process's CPU time in steps of 10 ms, so a smaller total says nothing about growth. */
const MIN_CPU_MS = 100;
const WORST_ROWS = 8;

export type Comparison = { what: string; needs: string | undefined; small: StepCost; large: StepCost };

export function formatComparison({ what, needs, small, large }: Comparison): string {
  const cpu = `CPU ${small.cpuMs} → ${large.cpuMs} ms (${formatProcesses(large)})`;
  const waits = `stall ${large.stallMs.toFixed(0)} ms, silence ${large.silenceMs.toFixed(0)} ms`;
  return `${what}: ${cpu}, ${waits}, ${large.peakMib.toFixed(0)} MiB${needs === undefined ? '' : `; needs ${needs}`}`;
}

/** Returns the steps that are furthest from each goal, and those that cost the most. */
export function buildWorstRows(store: BenchStore, comparisons: readonly Comparison[]): BenchRow[] {
  const pickWorst = (
    candidates: readonly Comparison[],
    rate: (comparison: Comparison) => number,
    count: number,
  ) => candidates.toSorted((a, b) => rate(b) - rate(a)).slice(0, count);
  const buildRow = (measure: string, { what }: Comparison, value: number, unit: string): BenchRow => ({
    what: `${STORE_NAMES[store]}, ${measure}: ${what}`,
    unit,
    better: 'lower',
    ours: computeSpread([value]),
  });
  const buildCpuRow = (measure: string, comparison: Comparison): BenchRow => ({
    ...buildRow(measure, comparison, comparison.large.cpuMs, 'CPU ms'),
    floor: computeSpread([comparison.small.cpuMs]),
    floorIs: `${MINIONS.small.toLocaleString('en')} minions`,
    note: formatProcesses(comparison.large),
  });
  const buildLimitRows = (
    measure: string,
    key: 'stallMs' | 'silenceMs' | 'peakMib',
    unit: string,
    limit?: number,
  ) =>
    pickWorst(comparisons, ({ large }) => large[key], WORST_ROWS / 2).map((comparison) => ({
      ...buildRow(measure, comparison, comparison.large[key], unit),
      ...(limit !== undefined && {
        goal: formatGoal(`≤ ${limit} ${unit}`, comparison, comparisons, ({ large }) => large[key] <= limit),
      }),
    }));
  const bounded = comparisons.filter(({ needs }) => needs === undefined);
  const computeGrowth = ({ small, large }: Comparison) => large.cpuMs / Math.max(small.cpuMs, MIN_CPU_MS);
  return [
    ...pickWorst(bounded, computeGrowth, WORST_ROWS).map((comparison) => ({
      ...buildCpuRow('growth', comparison),
      goal: formatGoal(
        `≤ ${GOALS.growth} ×`,
        comparison,
        bounded,
        (step) => computeGrowth(step) <= GOALS.growth,
      ),
    })),
    ...pickWorst(comparisons, ({ large }) => large.cpuMs, WORST_ROWS).map((comparison) =>
      buildCpuRow('cost', comparison),
    ),
    ...buildLimitRows('stall', 'stallMs', 'ms', GOALS.stallMs),
    ...buildLimitRows('silence', 'silenceMs', 'ms', GOALS.silenceMs),
    ...buildLimitRows('memory', 'peakMib', 'MiB', store === 'sqlite' ? GOALS.sqliteMib : undefined),
  ];
}

/** The text also counts the steps that meet the goal, because the table shows only the worst. */
function formatGoal(
  text: string,
  step: Comparison,
  steps: readonly Comparison[],
  isMet: (step: Comparison) => boolean,
) {
  return { text: `${text} (${steps.filter(isMet).length} of ${steps.length} do)`, met: isMet(step) };
}

function formatProcesses({ cpuMsByProcess }: StepCost): string {
  return Object.entries(cpuMsByProcess)
    .toSorted(([, a], [, b]) => b - a)
    .slice(0, 3)
    .map(([name, ms]) => `${name} ${ms}`)
    .join(', ');
}
