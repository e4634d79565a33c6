export type TestFailure = { name: string; error: unknown };

export type SkippedTest = { name: string; reason: string };

export type FileResult = {
  file: string;
  passed: number;
  failures: readonly TestFailure[];
  /** Skipped tests, including those marked as todo. */
  skips: readonly SkippedTest[];
  /** The file's combined stdout and stderr. */
  output: string;
  durationMs: number;
  /** The CPU time of the file and of the processes that it started. Available only on Linux. */
  processorMs?: number | undefined;
};

export type Tally = { results: FileResult[] };

export function createTally(): Tally {
  return { results: [] };
}

export function addResult(tally: Tally, result: FileResult): void {
  tally.results.push(result);
}

export function countPassed(tally: Tally): number {
  return tally.results.reduce((sum, { passed }) => sum + passed, 0);
}

/** With `requireAll`, a skipped test counts as a failure. */
export function countFailed(tally: Tally, requireAll: boolean): number {
  const count = ({ failures, skips }: FileResult) => failures.length + (requireAll ? skips.length : 0);
  return tally.results.reduce((sum, result) => sum + count(result), 0);
}
