// Decides which of the selected files a run takes on, and how long each of them should take.
import { digestChanges, readCommittedResults, readVersion } from './checkout.ts';
import { groupFiles } from './groups.ts';
import { readModules } from './modules.ts';
import type { RunOptions, Shard, Suite } from './options.ts';
import { findObjection, keyOf, type Result, type Results, readResults, suiteOf } from './results.ts';
import { type Forecast, longestFirst } from './schedule.ts';
import { selectFiles } from './select-files.ts';

export type Plan = Omit<Forecast, 'waitsForBuild'> & {
  /** The files of a batch run side by side. */
  batches: string[][];
  /** Divides files among processes. */
  group: (files: readonly string[]) => string[][];
  alreadyPassed: number;
  /** Returns the seed with which a file last ran in the soak run, unless it passed. */
  failingSeedOf: (file: string) => number | undefined;
};

const USUAL_SECONDS: Record<Suite, number> = { everyday: 2, long: 30, soak: 60 };

/** @throws Error when a path matches no test, or the results file is damaged */
export async function planRun(root: string, options: RunOptions): Promise<Plan> {
  const { suite, shard, resume, missing } = options;
  const selected = await selectFiles(root, options);
  const results = await readResults(root);
  const resultOf = (file: string) => results.get(keyOf(file, suite));
  const modules = readModules(root);
  const slow = selected.filter((file) => suiteOf(file, suite) !== 'everyday');
  const usersOf = (helper: string) =>
    new Set(slow.filter((file) => modules.loadedBy([file]).includes(helper)));
  const hostFiles = usersOf('test/deploy/hosts.ts').union(usersOf('test/support/kubeadm/cluster.ts'));
  const clusterFiles = usersOf('test/faults/cluster/cluster.ts');
  // Without a result, guess by what the file starts. The files in test/ tend to run the whole system.
  const guess = (file: string) => {
    const usual = USUAL_SECONDS[suiteOf(file, suite)];
    if (hostFiles.has(file)) return 20 * usual;
    if (clusterFiles.has(file) || file.includes('.kube.')) return 5 * usual;
    return file.startsWith('test/') ? 2 * usual : usual;
  };

  // A failed or skipped file may have ended early, so only a pass says how long a file takes.
  const forecast = (known: Results) => (file: string) => {
    const result = known.get(keyOf(file, suite));
    return result?.outcome === 'passed' ? result.seconds : guess(file);
  };
  const mine =
    shard.count > 1 ? takeShard(selected, shard, forecast(await readCommittedResults(root))) : selected;

  const version = await readVersion(root);
  const passedOnThisCode = compareWithCheckout(root);
  const files: string[] = [];
  for (const file of mine) {
    const result = resultOf(file);
    if (missing && findObjection(result, version) === undefined) continue;
    if (!(resume && result?.outcome === 'passed' && (await passedOnThisCode(result)))) files.push(file);
  }

  const secondsOf = forecast(results);
  // Simulated hosts and rolling upgrades use the whole machine, and the soak run holds them to real time limits.
  // They come after the other files, when every build has ended.
  const demanding = hostFiles.union(usersOf('test/upgrade/rolling.ts'));
  const runsAlone = (file: string) => suite === 'soak' && demanding.has(file);
  const toBatches = (some: string[]) => [
    some.filter((file) => !runsAlone(file)),
    ...longestFirst(some.filter(runsAlone), secondsOf).map((file) => [file]),
  ];
  // Files that didn't pass come last, or else they could use up the budget of every attempt to continue.
  const isRetry = (file: string) => (resume || missing) && (resultOf(file)?.outcome ?? 'passed') !== 'passed';
  const batches = [files.filter((file) => !isRetry(file)), files.filter(isRetry)].flatMap(toBatches);
  return {
    batches: batches.filter((batch) => batch.length > 0),
    // In the soak run, each file may have its own seed.
    group: (some) => (suite === 'soak' ? some.map((file) => [file]) : groupFiles(some, modules)),
    alreadyPassed: mine.length - files.length,
    failingSeedOf(file) {
      const result = resultOf(file);
      return result?.suite === 'soak' && result.outcome !== 'passed' ? result.seed : undefined;
    },
    secondsOf,
    simulatesHosts: (file) => hostFiles.has(file),
  };
}

/** Deals the files out, longest first, each to the shard that has the least work so far. */
function takeShard(
  files: readonly string[],
  { index, count }: Shard,
  secondsOf: Plan['secondsOf'],
): string[] {
  const loads = Array.from({ length: Math.min(count, files.length) }, () => 0);
  return longestFirst(files.toSorted(), secondsOf).filter((file) => {
    const least = Math.min(...loads);
    const lightest = loads.indexOf(least);
    loads[lightest] = least + secondsOf(file);
    return lightest === index - 1;
  });
}

/** Returns a function that says whether a result comes from the code that the checkout has now. */
function compareWithCheckout(root: string): (result: Result) => Promise<boolean> {
  const digests = new Map<string, string | undefined>();
  return async ({ commit, uncommitted }) => {
    if (!digests.has(commit))
      digests.set(commit, await digestChanges(root, commit).catch(() => 'unknown commit'));
    return digests.get(commit) === uncommitted;
  };
}
