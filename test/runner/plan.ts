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
import { CLUSTER_HELPER } from './shared-cluster.ts';

export type RunPlan = Omit<WorkloadForecast, 'waitsForBuild'> & {
  /** The files of a batch share servers, and run side by side unless they need the machine to themselves. */
  batches: string[][];
  runsAlone: (file: string) => boolean;
  /** Divides files among processes. */
  group: (files: readonly string[]) => string[][];
  alreadyPassed: number;
  /** Returns the seed with which a file last ran in the soak run, unless it passed. */
  findFailingSeed: (file: string) => number | undefined;
};

const TYPICAL_SECONDS: Record<Suite, number> = { everyday: 2, long: 30, soak: 60 };

/**
 * The soak run gives the whole machine to these files and their importers. They run a kubelet, or check that requests
 * succeed within a time that the manual promises.
 */
const NEEDS_IDLE_MACHINE = [
  'test/deploy/busy-host.ts',
  'test/deploy/silent-host.soak.test.ts',
  'test/deploy/traffic.ts',
  'test/support/kubeadm/cluster.ts',
  'test/upgrade/rolling.ts',
];

/** @throws Error when a path matches no test, or the results file is damaged */
export async function planRun(root: string, options: RunOptions): Promise<RunPlan> {
  const { suite, shard, resume, missing } = options;
  const selected = await selectFiles(root, options, process.cwd());
  const results = await readResults(root);
  const findResult = (file: string) => results.get(getResultKey(file, suite));
  const modules = createModuleGraph(root);
  const slowFiles = selected.filter((file) => getSuite(file, 'everyday') !== 'everyday');
  const findImporters = (helper: string) =>
    new Set(slowFiles.filter((file) => modules.listLoadedFiles([file]).includes(helper)));
  const hostFiles = findImporters('test/deploy/hosts.ts').union(
    findImporters('test/support/kubeadm/cluster.ts'),
  );
  const clusterFiles = findImporters('test/faults/cluster/cluster.ts');
  // Without a result, guess by what the file starts. The files in test/ tend to run the whole system.
  const guessSeconds = (file: string) => {
    const typicalSeconds = TYPICAL_SECONDS[getSuite(file, 'everyday')];
    if (hostFiles.has(file)) return 20 * typicalSeconds;
    if (clusterFiles.has(file) || file.includes('.kube.')) return 5 * typicalSeconds;
    return file.startsWith('test/') ? 2 * typicalSeconds : typicalSeconds;
  };

  // A failed or skipped file may have ended early, so only a pass says how long a file takes.
  const createEstimator = (pastResults: RecordedResults) => (file: string) => {
    const result =
      pastResults.get(getResultKey(file, suite)) ?? pastResults.get(getResultKey(file, 'everyday'));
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
    const evidence = result?.version === version ? result : results.get(getResultKey(file, 'soak'));
    if (missing && findReleaseBlocker(evidence, version) === undefined) continue;
    if (!(resume && result?.outcome === 'passed' && (await passedOnThisCode(result)))) files.push(file);
  }

  const estimateSeconds = createEstimator(results);
  const demanding = new Set(NEEDS_IDLE_MACHINE.flatMap((helper) => [...findImporters(helper)]));
  const runsAlone = (file: string) => suite === 'soak' && demanding.has(file);
  const kubernetesFiles = findImporters(CLUSTER_HELPER);
  // Files that run alone come after the others, when every build has ended.
  const toBatches = (subset: string[]) => {
    const alone = sortLongestFirst(subset.filter(runsAlone), estimateSeconds);
    return [
      subset.filter((file) => !runsAlone(file)),
      alone.filter((file) => kubernetesFiles.has(file)),
      ...alone.filter((file) => !kubernetesFiles.has(file)).map((file) => [file]),
    ];
  };
  // Files that didn't pass come last, or else they could use up the budget of every attempt to continue.
  const isRetry = (file: string) =>
    (resume || missing) && (findResult(file)?.outcome ?? 'passed') !== 'passed';
  const batches = [files.filter((file) => !isRetry(file)), files.filter(isRetry)].flatMap(toBatches);
  const findFailingSeed = (file: string) => {
    const result = findResult(file);
    return result?.suite === 'soak' && result.outcome !== 'passed' ? result.seed : undefined;
  };
  const hasOwnSeed = (file: string) => findFailingSeed(file) !== undefined;
  return {
    batches: batches.filter((batch) => batch.length > 0),
    runsAlone,
    group: (subset) => [
      ...groupFiles(
        subset.filter((file) => !hasOwnSeed(file)),
        modules,
      ),
      ...subset.filter(hasOwnSeed).map((file) => [file]),
    ],
    alreadyPassed: shardFiles.length - files.length,
    findFailingSeed,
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
