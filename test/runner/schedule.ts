// Some test files compute all the time, and others mostly wait. A fixed number at once would idle or overload the machine.
import { availableParallelism, cpus } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';

const WATCH_MS = 500;
/** One more file starts when the others leave this much of a core idle. */
const SPARE_CORES = 0.25;
/** Files that wait now may all compute later. */
const MOST_FILES_A_CORE = 3;

/** Runs the files in their order: one more than there are cores, and more while the machine has time to spare. */
export async function runSideBySide(
  files: readonly string[],
  run: (file: string) => Promise<void>,
  stop: AbortSignal,
): Promise<void> {
  const cores = Math.max(2, availableParallelism());
  const running = new Set<Promise<void>>();
  for (const file of files) {
    // A watch starts anew whenever a file ends, so it misses the pauses of short files. The extra file fills those.
    while (running.size > cores) {
      const idleCores = await Promise.race([countIdleCores(), ...running]);
      if ((idleCores ?? 0) >= SPARE_CORES && running.size < MOST_FILES_A_CORE * cores) break;
    }
    if (stop.aborted) break;
    const ended: Promise<void> = run(file).finally(() => running.delete(ended));
    running.add(ended);
  }
  await Promise.all(running);
}

/** Watches the machine for a moment. @returns how many cores had nothing to do, on average */
async function countIdleCores(): Promise<number> {
  const idleMs = () => cpus().reduce((sum, { times }) => sum + times.idle, 0);
  const [idleBeforeMs, beganMs] = [idleMs(), performance.now()];
  await delay(WATCH_MS);
  return (idleMs() - idleBeforeMs) / (performance.now() - beganMs);
}
