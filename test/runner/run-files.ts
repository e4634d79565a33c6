import { WHOLE_FILE } from './collector.ts';
import { type ProcessOptions, runProcess } from './run-process.ts';
import type { FileResult } from './tally.ts';

/**
 * Runs test files in one process, as far as it lasts. Never throws: if a file crashes, hangs, exits early or contains no
 * tests, its result has a failure that says so. A file that is interrupted has no result.
 */
export async function runFiles(files: readonly string[], options: ProcessOptions): Promise<FileResult[]> {
  if (files.length === 0 || options.stop.aborted) return [];
  const { results, filesEnded, failure } = await runProcess(files, options);
  if (failure === undefined) return results.map(requireTests);
  const finishedResults = results.slice(0, filesEnded).map(requireTests);
  if (options.stop.aborted) return finishedResults;
  const culprit = results[filesEnded];
  if (culprit === undefined) return await findCulprit(finishedResults, failure, options);
  const confirmed = await rerunPassedFiles(finishedResults, options);
  if (options.stop.aborted) return finishedResults;
  return [
    ...confirmed,
    addFailure(culprit, failure),
    ...(await runFiles(files.slice(filesEnded + 1), options)),
  ];
}

/** Late errors are reported only at the end of a process, so files that passed in one that was cut short run again. */
async function rerunPassedFiles(
  results: readonly FileResult[],
  options: ProcessOptions,
): Promise<FileResult[]> {
  const passed = results.filter(({ failures }) => failures.length === 0).map(({ file }) => file);
  const rerunResults = await runFiles(passed, options);
  return results.map((result) => rerunResults.find(({ file }) => file === result.file) ?? result);
}

/**
 * After a shared process has failed at its very end, runs each file alone to see which one threw late or left something
 * running. This is not a retry, because it can only add failures.
 */
async function findCulprit(
  results: readonly FileResult[],
  failure: unknown,
  options: ProcessOptions,
): Promise<FileResult[]> {
  const failed = new Map<string, FileResult>();
  for (const { file } of results) {
    const [isolatedResult] = await runFiles([file], options);
    if (isolatedResult?.failures.some(({ name }) => name === WHOLE_FILE)) failed.set(file, isolatedResult);
  }
  if (failed.size > 0) return results.map((result) => failed.get(result.file) ?? result);
  if (options.stop.aborted) return [];
  return results.map((result) => addFailure(result, failure, 'the process that it shared with other files'));
}

function requireTests(result: FileResult): FileResult {
  const { passed, failures, skips } = result;
  return passed + failures.length + skips.length > 0 ? result : addFailure(result, 'it holds no test');
}

function addFailure(result: FileResult, error: unknown, name = WHOLE_FILE): FileResult {
  return { ...result, failures: [...result.failures, { name, error }] };
}
