// Decides which of the selected files a run takes on, and how long each of them should take.
import { digestChanges, readCommittedResults, readVersion } from './checkout.ts';
import { readModules } from './modules.ts';
import type { RunOptions, Shard, Suite } from './options.ts';
import { findObjection, keyOf, type Result, type Results, readResults, suiteOf } from './results.ts';
import { longestFirst } from './schedule.ts';
import { selectFiles } from './select-files.ts';

/** The files of a batch run side by side. */
export type Plan = { batches: string[][]; alreadyPassed: number; secondsOf: (file: string) => number };

const USUAL_SECONDS: Record<Suite, number> = { everyday: 2, long: 30, soak: 60 };

/** @throws Error when a path matches no test, or the results file is damaged */
export async function planRun(root: string, options: RunOptions): Promise<Plan> {
  const { suite, shard, resume, missing } = options;
  const selected = await selectFiles(root, options);
  const results = await readResults(root);
  const resultOf = (file: string) => results.get(keyOf(file, suite));
  const modules = readModules(root);
  const simulatesHosts = (file: string) =>
    suiteOf(file, suite) !== 'everyday' && modules.loadedBy([file]).includes('test/deploy/hosts.ts');
  const hostFiles = new Set(selected.filter(simulatesHosts));

  // A failed or skipped file may have ended early, so only a pass says how long a file takes.
  const forecast = (known: Results) => (file: string) => {
    const result = known.get(keyOf(file, suite));
    if (result?.outcome === 'passed') return result.seconds;
    const isCluster = hostFiles.has(file) || file.includes('.kube.');
    return USUAL_SECONDS[suiteOf(file, suite)] * (isCluster ? 5 : 1) * (file.startsWith('test/') ? 2 : 1);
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
  // Simulated hosts use the whole machine, and the soak run holds them to real time limits.
  const runsAlone = (file: string) => suite === 'soak' && hostFiles.has(file);
  const toBatches = (some: string[]) => [
    ...longestFirst(some.filter(runsAlone), secondsOf).map((file) => [file]),
    some.filter((file) => !runsAlone(file)),
  ];
  // Files that didn't pass come last, or else they could use up the budget of every attempt to continue.
  const isRetry = (file: string) => (resume || missing) && (resultOf(file)?.outcome ?? 'passed') !== 'passed';
  const batches = [files.filter((file) => !isRetry(file)), files.filter(isRetry)].flatMap(toBatches);
  return {
    batches: batches.filter((batch) => batch.length > 0),
    alreadyPassed: mine.length - files.length,
    secondsOf,
  };
}

/** Deals the files out, longest first, each to the shard that has the least work so far. */
export function takeShard(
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
