import type { Spread } from './measure.ts';

export type BenchGoal = { text: string; met: boolean };

export type BenchRow = {
  what: string;
  unit: string;
  better: 'lower' | 'higher' | 'neither';
  ours: Spread;
  /**
   * The baseline: the best this machine can do, or another product's result. It is measured alternately with Colonnade
   * in the same run.
   */
  floor?: Spread;
  floorIs?: string;
  goal?: BenchGoal;
  /** Why the goal is missed, if a profile or the run itself shows it. Printed only for a miss. */
  reason?: string;
  note?: string;
  /** The result broken down by process, for docs/operate/capacity.md. */
  parts?: Readonly<Record<string, number>>;
};

export type BenchOptions = {
  /** The number of rounds, not counting the warm-up. */
  repeats: number;
  trialMs: number;
  /** Also measure the sizes that take minutes and gigabytes. */
  large: boolean;
  report: (text: string) => void;
};

/** One benchmark. Its file in `figures/` must have the same name. */
export type BenchFigure = {
  name: string;
  about: string;
  measure(options: BenchOptions): Promise<readonly BenchRow[]>;
};

export function computeBaselineRatio({ ours, floor }: Pick<BenchRow, 'ours' | 'floor'>): number | undefined {
  return floor === undefined || floor.median === 0 ? undefined : ours.median / floor.median;
}

/** Adds a goal for the ratio of a row to its baseline. `label` is printed before the number. */
export function withRatioGoal(
  row: Omit<BenchRow, 'goal' | 'floor' | 'floorIs'> & { floor: Spread; floorIs: string },
  goal: ({ atMost: number } | { atLeast: number }) & { label?: string },
): BenchRow {
  const ratio = computeBaselineRatio(row) ?? Number.NaN;
  const met = 'atMost' in goal ? ratio <= goal.atMost : ratio >= goal.atLeast;
  const bound = 'atMost' in goal ? `≤ ${goal.atMost} ×` : `≥ ${goal.atLeast} ×`;
  return { ...row, goal: { text: goal.label === undefined ? bound : `${goal.label}: ${bound}`, met } };
}

/**
 * Runs one measurement. A failure is reported and sets the exit code, but does not stop the other rows from being
 * printed.
 */
export async function tryMeasure(
  label: string,
  { report }: BenchOptions,
  measure: () => Promise<readonly BenchRow[]>,
): Promise<readonly BenchRow[]> {
  try {
    return await measure();
  } catch (error) {
    report(`${label} could not be measured: ${(error as Error).stack}`);
    process.exitCode = 1;
    return [];
  }
}
