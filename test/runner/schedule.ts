// Some test files are CPU-bound and others mostly wait, so a fixed concurrency would leave the machine idle or overload
// it.
import { availableParallelism } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { trackCpuUsage } from './cpu-usage.ts';

const SAMPLE_MS = 500;
/** Start another file when the running ones leave at least this fraction of a core idle. */
const SPARE_CORES = 0.25;
/** Cap the number of files, because those that are waiting now may all need the CPU later. */
const MAX_FILES_PER_CORE = 3;

/** Files that take this long tend to run a cluster. */
const HEAVY_SECONDS = 120;

/** `File` may also be a group of files that share a process. */
export type WorkloadForecast<File = string> = {
  estimateSeconds: (file: File) => number;
  simulatesHosts: (file: File) => boolean;
  waitsForBuild: (file: File) => boolean;
};

/**
 * Runs the longest files first, so that the run does not end with idle cores waiting for one of them. While there is
 * other work, a file is put off if it would wait for a build, or if each core already has a heavy file. The concurrency
 * is the number of cores plus one, or higher while the machine has idle time.
 */
export async function runConcurrently<File>(
  files: readonly File[],
  run: (file: File) => Promise<void>,
  stop: AbortSignal,
  { estimateSeconds, simulatesHosts, waitsForBuild }: WorkloadForecast<File>,
): Promise<void> {
  const cores = Math.max(2, availableParallelism());
  const queue = sortLongestFirst(files, estimateSeconds);
  const running = new Map<File, Promise<void>>();
  const estimateCores = (file: File) =>
    simulatesHosts(file) ? 2 : Number(estimateSeconds(file) >= HEAVY_SECONDS);
  // Simulated hosts have no CPU time to spare for a compiler.
  const isReady = (file: File) => !(simulatesHosts(file) ? queue.some(waitsForBuild) : waitsForBuild(file));
  const findSuitable = () => {
    const usedCores = [...running.keys()].reduce((sum, file) => sum + estimateCores(file), 0);
    // Heavy files keep their order, or else one that needs two cores would never find them free.
    const heavy = queue.find((file) => estimateCores(file) > 0 && isReady(file));
    if (heavy !== undefined && usedCores + estimateCores(heavy) <= cores) return heavy;
    return queue.find((file) => estimateCores(file) === 0 && isReady(file));
  };
  while (queue.length > 0) {
    // The idle measurement restarts whenever a file ends, so it misses the pauses of short files. The extra file fills
    // those pauses.
    while (running.size > cores) {
      const idleCores = await Promise.race([countIdleCores(), ...running.values()]);
      if ((idleCores ?? 0) >= SPARE_CORES && running.size < MAX_FILES_PER_CORE * cores && findSuitable())
        break;
    }
    if (stop.aborted) break;
    const file = findSuitable() ?? queue.find(isReady) ?? (queue[0] as File);
    queue.splice(queue.indexOf(file), 1);
    running.set(
      file,
      run(file).finally(() => running.delete(file)),
    );
  }
  await Promise.all(running.values());
}

export function sortLongestFirst<File>(
  files: readonly File[],
  estimateSeconds: WorkloadForecast<File>['estimateSeconds'],
): File[] {
  return files.toSorted((a, b) => estimateSeconds(b) - estimateSeconds(a));
}

/**
 * Samples CPU usage briefly.
 * @returns the average number of idle cores
 */
async function countIdleCores(): Promise<number> {
  const readCpuUsage = trackCpuUsage();
  const startedMs = performance.now();
  await delay(SAMPLE_MS);
  return readCpuUsage().idleMs / (performance.now() - startedMs);
}
