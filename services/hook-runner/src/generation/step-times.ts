/** Steps of a generation in their order, under the names of Rudder's timing summary where it has any. */
export const STEPS = {
  startHooks: 'Run pre-gen scripts hooks',
  findTouched: 'Fetch all information',
  compile: 'Build target configuration',
  compare: 'Compare node configurations',
  write: 'Write node configurations',
  readyHooks: 'Run node ready hooks',
  swap: 'Swap node configurations',
  finishedHooks: 'Run node finished hooks',
  remove: 'Remove old node configurations',
  tell: 'Save generation information',
  endHooks: 'Run post generation hooks',
} as const;
type Step = (typeof STEPS)[keyof typeof STEPS];
export type Stopwatch = ReturnType<typeof createStopwatch>;

/**
 * Times the steps of a generation, including those with nothing to do. Repeated and parallel runs of a step add up, so
 * a step may take longer than the whole.
 */
export function createStopwatch() {
  const steps = new Map<Step, number>(Object.values(STEPS).map((step) => [step, 0]));
  const beganMs = performance.now();
  let current: Step = STEPS.startHooks;
  const add = (step: Step, startedMs: number) =>
    steps.set(step, (steps.get(step) ?? 0) + performance.now() - startedMs);
  return {
    async time<T>(step: Step, work: () => Promise<T>): Promise<T> {
      current = step;
      const startedMs = performance.now();
      try {
        return await work();
      } finally {
        add(step, startedMs);
      }
    },
    timeSync<T>(step: Step, work: () => T): T {
      const startedMs = performance.now();
      try {
        return work();
      } finally {
        add(step, startedMs);
      }
    },
    /** The step that began last. */
    current: () => current,
    /** Milliseconds of each, and of the whole until now. */
    steps: () => ({ steps: [...steps], totalMs: performance.now() - beganMs }),
  };
}
