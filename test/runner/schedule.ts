// Some test files are CPU-bound and others mostly wait, so a fixed concurrency would leave the machine idle or overload
// it.
import { availableParallelism, cpus } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';

const WATCH_MS = 500;
/** Start another file when the running ones leave at least this fraction of a core idle. */
const SPARE_CORES = 0.25;
/** Cap the number of files, because those that are waiting now may all need the CPU later. */
const MAX_FILES_PER_CORE = 3;

/**
 * Runs the files in order. The concurrency is the number of cores plus one, or higher while the machine has idle time.
 */
export async function runConcurrently(
  files: readonly string[],
  run: (file: string) => Promise<void>,
  stop: AbortSignal,
): Promise<void> {
  const cores = Math.max(2, availableParallelism());
  const running = new Set<Promise<void>>();
  for (const file of files) {
    // The idle measurement restarts whenever a file ends, so it misses the pauses of short files. The extra file fills
    // those pauses.
    while (running.size > cores) {
      const idleCores = await Promise.race([countIdleCores(), ...running]);
      if ((idleCores ?? 0) >= SPARE_CORES && running.size < MAX_FILES_PER_CORE * cores) break;
    }
    if (stop.aborted) break;
    const ended: Promise<void> = run(file).finally(() => running.delete(ended));
    running.add(ended);
  }
  await Promise.all(running);
}

/**
 * Samples CPU usage briefly.
 * @returns the average number of idle cores
 */
async function countIdleCores(): Promise<number> {
  const idleMs = () => cpus().reduce((sum, { times }) => sum + times.idle, 0);
  const [idleBeforeMs, beganMs] = [idleMs(), performance.now()];
  await delay(WATCH_MS);
  return (idleMs() - idleBeforeMs) / (performance.now() - beganMs);
}
