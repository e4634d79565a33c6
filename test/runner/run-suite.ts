// Runs each file once, and ends with a one-line count of the results.
import { randomInt } from 'node:crypto';
import { writeSync } from 'node:fs';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import type { ReportProgress } from '@colonnade/embedded/servers';
import { seed as defaultSeed } from '@colonnade/test-support/seed';
import { startCoverage } from './coverage.ts';
import { trackCpuUsage } from './cpu-usage.ts';
import { parseRunOptions, type RunOptions, type Suite, usage } from './options.ts';
import { startFilesInOwnSessions } from './own-sessions.ts';
import { planRun } from './plan.ts';
import { printCpuUsage, printFileResult, printSlowest, printSummary } from './print.ts';
import { startRecording } from './record.ts';
import { getSuite } from './results.ts';
import { runFiles } from './run-files.ts';
import { runConcurrently, type WorkloadForecast } from './schedule.ts';
import { addResult, countFailed, countPassed, createTally } from './tally.ts';

/** Provides what the test files need. */
export type SuiteSetup = {
  /** Called once, before the first file. */
  prepare(
    files: readonly string[],
    report: ReportProgress,
    options: RunOptions,
  ): Promise<WorkloadForecast['waitsForBuild']>;
  /** Starts the servers that a batch of files shares. */
  startSharedServers(files: readonly string[], report: ReportProgress): Promise<AsyncDisposable | undefined>;
};

/** The exit code of a run in which nothing failed, but the budget left files out. */
const EXIT_UNFINISHED = 2;
const STOP_GRACE_MS = 10_000;

/** A file that takes longer than this is considered hung. Each limit leaves room for a slow and busy machine. */
const FILE_TIMEOUT_MINUTES: Record<Suite, number> = { everyday: 5, long: 40, soak: 180 };

const requireAll = process.env.COLONNADE_REQUIRE_ALL === '1';
const explicitSeed = process.env.COLONNADE_TEST_SEED ?? process.env.FUZZ_SEED;
const report: ReportProgress = (text) => console.error(`colonnade: ${text}`);
const tally = createTally();
const stopping = new AbortController();
let crashCount = 0;
let hasNothingToDo = false;

/** Runs the tests that the command line asks for, and sets the exit code. */
export async function runSuite(root: string, setup: SuiteSetup): Promise<void> {
  if (process.argv.includes('--help')) return void process.stdout.write(usage);
  printCountOnExit();
  const start = Date.now();
  const readCpuUsage = trackCpuUsage();
  const { options, seed, ...plan } = await readCommandLine(root).catch((error: Error) => {
    console.error(error.message);
    process.exit(1);
  });
  const { batches, runsAlone, group, alreadyPassed, findFailingSeed, estimateSeconds, simulatesHosts } = plan;
  const files = batches.flat();
  if (alreadyPassed > 0) console.log(`leaving out ${alreadyPassed} files that have already passed`);
  hasNothingToDo = files.length === 0 && (alreadyPassed > 0 || options.shard.index > 1);
  if (files.length === 0) return;
  const record = options.record ? await startRecording(root, options.suite, report) : undefined;
  const waitsForBuild = await setup.prepare(files, report, options);
  const reportCoverage = options.coverage ? await startCoverage(root) : undefined;
  startFilesInOwnSessions();

  const stop = stopping.signal;
  const estimateGroupSeconds = (members: readonly string[]) =>
    members.reduce((sum, file) => sum + estimateSeconds(file), 0);
  let startedCount = 0;
  // The first file always starts, so that even a small budget makes progress.
  const fitsBudget = (members: readonly string[]) =>
    startedCount === 0 ||
    (Date.now() - start) / 1000 + estimateGroupSeconds(members) <= options.budgetSeconds;
  const runAndPrint = async (members: readonly string[]) => {
    const [file = ''] = members;
    if (stop.aborted || !fitsBudget(members)) return;
    startedCount += members.length;
    // A first installation doesn't count against the file's time limit.
    while (members.some(waitsForBuild) && !stop.aborted) await delay(200);
    // A fresh seed would probably miss the failing case, and that pass would replace the failure.
    const failingSeed = explicitSeed === undefined ? findFailingSeed(file) : undefined;
    if (failingSeed !== undefined)
      console.log(`seed ${failingSeed} for ${file}, which has not passed with it yet`);
    const fileTimeoutMs = FILE_TIMEOUT_MINUTES[getSuite(file, options.suite)] * 60_000;
    const results = await runFiles(members, { root, stop, fileTimeoutMs, seed: failingSeed });
    for (const result of results) {
      // An interrupted process may have had a failure still to report, so its files keep their earlier results.
      if (!stop.aborted) await record?.(result, failingSeed ?? seed);
      addResult(tally, result);
      printFileResult(result, `${tally.results.length}/${files.length}`, requireAll);
    }
    if (results.length < members.length) console.log(`interrupted: ${members[results.length]}`);
  };
  const testsStart = Date.now();
  for (const batch of batches) {
    const groups = group(batch);
    if (stop.aborted || !groups.some(fitsBudget)) continue;
    await using _shared = await setup.startSharedServers(batch, report);
    if (batch.some(runsAlone)) for (const members of groups) await runAndPrint(members);
    else
      await runConcurrently(groups, runAndPrint, stop, {
        estimateSeconds: estimateGroupSeconds,
        simulatesHosts: (members) => members.some(simulatesHosts),
        waitsForBuild: (members) => members.some(waitsForBuild),
      });
  }
  printSlowest(tally);
  printCpuUsage(readCpuUsage(), testsStart - start);
  printSummary(tally, requireAll, Date.now() - testsStart);
  if (!stop.aborted) await reportCoverage?.();
  if (startedCount === files.length) return;
  const resumeHint = record ? ` To continue, use ${options.missing ? '--missing' : '--resume'}.` : '';
  console.log(
    `unfinished: ${files.length - startedCount} of ${files.length} files did not start.${resumeHint}`,
  );
  process.exitCode = EXIT_UNFINISHED;
}

/** Prints the final count however the process exits. A run that finds no tests counts as a failure. */
function printCountOnExit(): void {
  process.on('exit', () => {
    const failed = crashCount + countFailed(tally, requireAll);
    const emptyRunFailures = countPassed(tally) + failed === 0 && !hasNothingToDo ? 1 : 0;
    if (failed + emptyRunFailures > 0) process.exitCode = 1;
    writeSync(1, `${countPassed(tally)} passed, ${failed + emptyRunFailures} failed\n`);
  });
  process.on('uncaughtException', (error) => {
    console.error(error);
    crashCount += 1;
    process.exit(1);
  });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => {
      // npm, the shell and the terminal may each pass on the same interruption.
      if (stopping.signal.aborted) return;
      console.error(`stopped by ${signal}`);
      crashCount += 1;
      stopping.abort();
      // The test processes are gone at once, but an installation may still be running.
      setTimeout(() => process.exit(1), STOP_GRACE_MS).unref();
    });
  }
}

/** @throws Error for an invalid option, path or seed */
async function readCommandLine(root: string) {
  const options = parseRunOptions(process.argv.slice(2));
  return { options, seed: chooseSeed(options), ...(await planRun(root, options)) };
}

/** Returns the seed of the run. In the soak run, also passes it on to the test files. */
function chooseSeed({ suite }: RunOptions): number {
  if (explicitSeed !== undefined && !/^\d+$/u.test(explicitSeed))
    throw new Error('COLONNADE_TEST_SEED must be a whole number');
  if (suite !== 'soak') return defaultSeed;
  const seed = explicitSeed ?? String(randomInt(1_000_000));
  process.env.COLONNADE_TEST_SOAK = '1';
  process.env.COLONNADE_TEST_SEED = seed;
  console.log(`seed ${seed}: COLONNADE_TEST_SEED repeats the generated cases`);
  return Number(seed);
}
