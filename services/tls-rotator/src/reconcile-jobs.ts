import { toColonnadeError } from '@colonnade/contracts';
import { computeBackoffMs, STANDARD_JITTER } from '@colonnade/service-kit/backoff';
import { type NextRound, type RunningJob, startJob } from '@colonnade/service-kit/jobs';
import fastq from 'fastq';
import type { Telemetry } from './telemetry.ts';

/** Disposing aborts all running passes and waits for them. */
export type ReconcileScheduler = AsyncDisposable & {
  /** Runs a pass over an IngressTLS now, or as soon as its current pass finishes. */
  wake(name: string): void;
};

export type ReconcileSchedulerDeps = {
  /** @returns the delay before the next pass, in milliseconds */
  runPass(name: string, stop: AbortSignal): Promise<number>;
  exists(name: string): boolean;
  telemetry: Pick<Telemetry, 'passFailed' | 'passTimed'>;
};

const MAX_CONCURRENT_PASSES = 4;

/** Keeps one job for each IngressTLS. The job of a deleted IngressTLS ends after one last pass. */
export function createReconcileScheduler({
  runPass,
  exists,
  telemetry,
}: ReconcileSchedulerDeps): ReconcileScheduler {
  const jobs = new Map<string, RunningJob>();
  const queue = fastq.promise((round: () => Promise<NextRound>) => round(), MAX_CONCURRENT_PASSES);
  let isDisposed = false;

  const start = (name: string): RunningJob => {
    let failures = 0;
    // Handle failures here rather than in the service kit, so that a change can cut the backoff short.
    const recordFailure = (cause: unknown): number => {
      const error = toColonnadeError(cause);
      // A conflict means that someone changed the object during the pass, and the watch will report that change.
      const isConflict = error.code === 'conflict';
      if (!isConflict) telemetry.passFailed({ name, error });
      failures += 1;
      return computeBackoffMs(failures, {
        firstMs: isConflict ? 50 : 500,
        maxMs: 60_000,
        jitter: STANDARD_JITTER,
      });
    };
    const runRound = async (stop: AbortSignal): Promise<NextRound> => {
      if (stop.aborted) return;
      const startMs = performance.now();
      const wasDeleted = !exists(name);
      try {
        const pauseMs = await runPass(name, stop);
        failures = 0;
        if (wasDeleted && !exists(name)) removeJob();
        return { pauseMs };
      } catch (error) {
        return { pauseMs: recordFailure(error) };
      } finally {
        telemetry.passTimed(performance.now() - startMs);
      }
    };
    const removeJob = (): void => {
      jobs.delete(name);
      void job.stop();
    };
    const job = startJob({ run: ({ signal }) => queue.push(() => runRound(signal)) });
    return job;
  };

  return {
    wake(name) {
      if (isDisposed) return;
      const job = jobs.get(name);
      if (job === undefined) jobs.set(name, start(name));
      else job.wake();
    },
    async [Symbol.asyncDispose]() {
      isDisposed = true;
      await Promise.all([...jobs.values()].map((job) => job.stop()));
    },
  };
}
