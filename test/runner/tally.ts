export type Failure = { name: string; error: unknown };

export type Skip = { name: string; reason: string };

export type FileResult = {
  file: string;
  passed: number;
  failures: readonly Failure[];
  /** Skipped tests, including those marked as todo. */
  skips: readonly Skip[];
  /** The file's combined stdout and stderr. */
  output: string;
  durationMs: number;
  /** The CPU time of the file and of the processes that it started. Available only on Linux. */
  processorMs?: number | undefined;
};

export type Tally = { results: FileResult[] };

export function emptyTally(): Tally {
  return { results: [] };
}

export function addResult(tally: Tally, result: FileResult): void {
  tally.results.push(result);
}

export function passedCount(tally: Tally): number {
  return tally.results.reduce((sum, { passed }) => sum + passed, 0);
}

/** With `requireAll`, a skipped test counts as a failure. */
export function failedCount(tally: Tally, requireAll: boolean): number {
  const count = ({ failures, skips }: FileResult) => failures.length + (requireAll ? skips.length : 0);
  return tally.results.reduce((sum, result) => sum + count(result), 0);
}
