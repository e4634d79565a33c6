/** The steps of a generation, in order. The names match Rudder's timing summary wherever it has an equivalent. */
export const GENERATION_STEPS = {
  startHooks: 'Run pre-gen scripts hooks',
  findTouched: 'Fetch all information',
  compile: 'Build target configuration',
  compare: 'Compare node configurations',
  write: 'Write node configurations',
  readyHooks: 'Run node ready hooks',
  swap: 'Swap node configurations',
  finishedHooks: 'Run node finished hooks',
  remove: 'Remove old node configurations',
  saveInfo: 'Save generation information',
  endHooks: 'Run post generation hooks',
} as const;
type Step = (typeof GENERATION_STEPS)[keyof typeof GENERATION_STEPS];
export type Stopwatch = ReturnType<typeof createStopwatch>;

/**
 * Times the steps of a generation, including those with nothing to do. Repeated and parallel runs of a step are added
 * together, so one step's time can exceed the total.
 */
export function createStopwatch() {
  const steps = new Map<Step, number>(Object.values(GENERATION_STEPS).map((step) => [step, 0]));
  const createdMs = performance.now();
  let current: Step = GENERATION_STEPS.startHooks;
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
    current: () => current,
    /** The milliseconds spent in each step, and in total so far. */
    steps: () => ({ steps: [...steps], totalMs: performance.now() - createdMs }),
  };
}
