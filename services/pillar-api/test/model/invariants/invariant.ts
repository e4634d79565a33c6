import type { StepResult } from '../execute.ts';
import type { Run } from '../run.ts';

export type CheckContext = StepResult & {
  /** Returns a few of the items, or all of them after a run's last step. */
  sample<T>(items: readonly T[], count: number): T[];
  /** Returns true after every so many steps, and after a run's last. */
  isDue(interval: number): boolean;
  /** Counts a comparison that was really made, so that the summary shows an invariant that has gone idle. */
  count(what: string): void;
};

/** Returns the check for each step of one run. The check throws if the invariant is violated. */
export type Invariant = (run: Run) => (context: CheckContext) => void | Promise<void>;

/** How long background work may take before it counts as missing. */
export const PATIENCE_MS = 20_000;
