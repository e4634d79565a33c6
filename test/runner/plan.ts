// Decides which of the selected files a run takes on, and how long each of them should take.
import process from 'node:process';
import { digestChanges, readCommittedResults, readVersion } from './checkout.ts';
import { groupFiles } from './groups.ts';
import { createModuleGraph } from './module-graph.ts';
import type { RunOptions, Shard, Suite } from './options.ts';
import {
  findReleaseBlocker,
  getResultKey,
  getSuite,
  type RecordedResult,
  type RecordedResults,
  readResults,
} from './results.ts';
import { sortLongestFirst, type WorkloadForecast } from './schedule.ts';
import { selectFiles } from './select-files.ts';

export type RunPlan = Omit<WorkloadForecast, 'waitsForBuild'> & {
  /** The files of a batch run side by side. */
  batches: string[][];
  /** Divides files among processes. */
  group: (files: readonly string[]) => string[][];
  alreadyPassed: number;
  /** Returns the seed with which a file last ran in the soak run, unless it passed. */
  findFailingSeed: (file: string) => number | undefined;
};

const TYPICAL_SECONDS: Record<Suite, number> = { everyday: 2, long: 30, soak: 60 };

/** @throws Error when a path matches no test, or the results file is damaged */
export async function planRun(root: string, options: RunOptions): Promise<RunPlan> {
  const { suite, shard, resume, missing } = options;
  const selected = await selectFiles(root, options, process.cwd());
  const results = await readResults(root);
  const findResult = (file: string) => results.get(getResultKey(file, suite));
  const modules = createModuleGraph(root);
  const slowFiles = selected.filter((file) => getSuite(file, suite) !== 'everyday');
  const findImporters = (helper: string) =>
    new Set(slowFiles.filter((file) => modules.listLoadedFiles([file]).includes(helper)));
  const hostFiles = findImporters('test/deploy/hosts.ts').union(
    findImporters('test/support/kubeadm/cluster.ts'),
  );
  const clusterFiles = findImporters('test/faults/cluster/cluster.ts');
  // Without a result, guess by what the file starts. The files in test/ tend to run the whole system.
  const guessSeconds = (file: string) => {
    const typicalSeconds = TYPICAL_SECONDS[getSuite(file, suite)];
    if (hostFiles.has(file)) return 20 * typicalSeconds;
    if (clusterFiles.has(file) || file.includes('.kube.')) return 5 * typicalSeconds;
    return file.startsWith('test/') ? 2 * typicalSeconds : typicalSeconds;
  };

  // A failed or skipped file may have ended early, so only a pass says how long a file takes.
  const createEstimator = (pastResults: RecordedResults) => (file: string) => {
    const result = pastResults.get(getResultKey(file, suite));
    return result?.outcome === 'passed' ? result.seconds : guessSeconds(file);
  };
  const shardFiles =
    shard.count > 1
      ? takeShard(selected, shard, createEstimator(await readCommittedResults(root)))
      : selected;

  const version = await readVersion(root);
  const passedOnThisCode = createCheckoutMatcher(root);
  const files: string[] = [];
  for (const file of shardFiles) {
    const result = findResult(file);
    if (missing && findReleaseBlocker(result, version) === undefined) continue;
    if (!(resume && result?.outcome === 'passed' && (await passedOnThisCode(result)))) files.push(file);
  }

  const estimateSeconds = createEstimator(results);
  // Simulated hosts and rolling upgrades use the whole machine, and the soak run holds them to real time limits.
  // They come after the other files, when every build has ended.
  const demanding = hostFiles.union(findImporters('test/upgrade/rolling.ts'));
  const runsAlone = (file: string) => suite === 'soak' && demanding.has(file);
  const toBatches = (subset: string[]) => [
    subset.filter((file) => !runsAlone(file)),
    ...sortLongestFirst(subset.filter(runsAlone), estimateSeconds).map((file) => [file]),
  ];
  // Files that didn't pass come last, or else they could use up the budget of every attempt to continue.
  const isRetry = (file: string) =>
    (resume || missing) && (findResult(file)?.outcome ?? 'passed') !== 'passed';
  const batches = [files.filter((file) => !isRetry(file)), files.filter(isRetry)].flatMap(toBatches);
  return {
    batches: batches.filter((batch) => batch.length > 0),
    // In the soak run, each file may have its own seed.
    group: (subset) => (suite === 'soak' ? subset.map((file) => [file]) : groupFiles(subset, modules)),
    alreadyPassed: shardFiles.length - files.length,
    findFailingSeed(file) {
      const result = findResult(file);
      return result?.suite === 'soak' && result.outcome !== 'passed' ? result.seed : undefined;
    },
    estimateSeconds,
    simulatesHosts: (file) => hostFiles.has(file),
  };
}

/** Deals the files out, longest first, each to the shard that has the least work so far. */
function takeShard(
  files: readonly string[],
  { index, count }: Shard,
  estimateSeconds: RunPlan['estimateSeconds'],
): string[] {
  const loads = Array.from({ length: Math.min(count, files.length) }, () => 0);
  return sortLongestFirst(files.toSorted(), estimateSeconds).filter((file) => {
    const minLoad = Math.min(...loads);
    const lightest = loads.indexOf(minLoad);
    loads[lightest] = minLoad + estimateSeconds(file);
    return lightest === index - 1;
  });
}

/** Returns a function that says whether a result comes from the code that the checkout has now. */
function createCheckoutMatcher(root: string): (result: RecordedResult) => Promise<boolean> {
  const digests = new Map<string, string | undefined>();
  return async ({ commit, uncommitted }) => {
    if (!digests.has(commit))
      digests.set(commit, await digestChanges(root, commit).catch(() => 'unknown commit'));
    return digests.get(commit) === uncommitted;
  };
}
