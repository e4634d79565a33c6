import type { zGenerationProgress } from '@colonnade/contracts';
import type { z } from 'zod';
import type { GenerationStore } from '../store/generation-store.ts';
import type { PendingChanges } from '../store/touched-targets.ts';
import type { Stopwatch } from './step-times.ts';

/** The state of a running generation. The minion counts are updated as it runs. */
export type RunningGeneration = {
  id: string;
  pending: PendingChanges;
  causes: string[];
  watch: Stopwatch;
  minions: number;
  done: number;
};

/**
 * Reports the running generation, whether another is due, and the last one that ran.
 * @throws ColonnadeError `unavailable`
 */
export function viewProgress(
  progress: RunningGeneration | undefined,
  store: Pick<GenerationStore, 'readPending' | 'history'>,
): z.output<typeof zGenerationProgress> {
  const rest = {
    is_due: (store.readPending()?.upTo ?? 0) > (progress?.pending.upTo ?? 0),
    last: store.history(1)[0]?.id ?? null,
  };
  if (progress === undefined) return { running: null, ...rest };
  const { id, watch, minions, done, causes } = progress;
  return { running: { id, step: watch.current(), minions, done, causes }, ...rest };
}
