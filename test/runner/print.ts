import { inspect } from 'node:util';
import type { CpuUsage } from './cpu-usage.ts';
import type { FileResult, Tally } from './tally.ts';

/** The number of output lines to show for a failed file. */
const MAX_OUTPUT_LINES = 200;
const MAX_SUMMARY_LINES = 6;
const SLOWEST_FILE_COUNT = 10;
/** A longer file loses too much when a run is killed, and makes shards uneven. */
const MAX_FILE_MINUTES = 15;

/** Prints one line for a finished file. For a failed file, also prints each failure in full and the file's output. */
export function printFileResult(result: FileResult, progress: string, requireAll: boolean): void {
  const { file, passed, failures, skips, output } = result;
  const failed = failures.length > 0 || (requireAll && skips.length > 0);
  const parts = [`${passed} passed`];
  if (failures.length > 0) parts.push(`${failures.length} failed`);
  if (skips.length > 0) parts.push(`${skips.length} skipped`);
  parts.push(formatTimes(result));
  console.log(`${failed ? 'FAIL' : 'ok  '} [${progress}] ${file} (${parts.join(', ')})`);
  for (const { name, error } of failures) {
    console.log(`  failed: ${name}`);
    console.log(indent(describeError(error)));
  }
  if (failures.length > 0 && output.trim()) {
    console.log(`  output of ${file}:`);
    console.log(indent(output.trim().split('\n').slice(-MAX_OUTPUT_LINES).join('\n')));
  }
}

/**
 * Repeats the skips and the first lines of each failure after the last file, because some CI systems keep only the end
 * of a log.
 */
export function printSummary(tally: Tally, requireAll: boolean, durationMs: number): void {
  const processorMs = tally.results.reduce((sum, result) => sum + (result.processorMs ?? 0), 0);
  console.log(
    `\n${tally.results.length} ${tally.results.length === 1 ? 'file' : 'files'} in ${formatTimes({ durationMs, processorMs })}`,
  );
  for (const { file, failures, skips, durationMs } of tally.results) {
    if (durationMs > MAX_FILE_MINUTES * 60_000) {
      console.log(
        `warning: ${file} took more than ${MAX_FILE_MINUTES} minutes. Split it into smaller files.`,
      );
    }
    for (const { name, reason } of skips) {
      console.log(`${requireAll ? 'skipped, but required' : 'skipped'}: ${file}: ${name}: ${reason}`);
    }
    for (const { name, error } of failures) {
      console.log(`failed: ${file}: ${name}`);
      const lines = describeError(error)
        .split('\n')
        .filter((line) => line.trim() !== '');
      console.log(indent(lines.slice(0, MAX_SUMMARY_LINES).join('\n')));
    }
  }
}

/** Prints the slowest files and their times, to show where a run could be shortened. */
export function printSlowest({ results }: Tally): void {
  if (results.length < 2) return;
  console.log('slowest:');
  const slowest = results.toSorted((a, b) => b.durationMs - a.durationMs).slice(0, SLOWEST_FILE_COUNT);
  for (const result of slowest) console.log(`  ${result.file} (${formatTimes(result)})`);
}

/** Prints the whole cost of a run. The files' own times leave out builds, shared servers and killed processes. */
export function printCpuUsage({ busyMs, idleMs }: CpuUsage, preparingMs: number): void {
  console.log(
    `all cores: ${formatSeconds(busyMs)} busy, ${formatSeconds(idleMs)} idle. Preparing took ${formatSeconds(preparingMs)}.`,
  );
}

const formatSeconds = (ms: number) => `${(ms / 1000).toFixed(1)} s`;

function formatTimes({ durationMs, processorMs }: Pick<FileResult, 'durationMs' | 'processorMs'>): string {
  return processorMs
    ? `${formatSeconds(durationMs)}, ${formatSeconds(processorMs)} CPU`
    : formatSeconds(durationMs);
}

/** Unwraps the error that a test threw, or says how its process exited. node:test obscures both. */
function describeError(error: unknown): string {
  if (!(error instanceof Error)) return typeof error === 'string' ? error : inspect(error, { depth: 6 });
  if ('exitCode' in error && 'signal' in error) {
    return `its process ended with ${error.signal ?? `exit code ${error.exitCode}`}`;
  }
  return inspect('failureType' in error ? (error.cause ?? error) : error, { depth: 6 });
}

function indent(text: string): string {
  return text.replace(/^/gm, '    ');
}
