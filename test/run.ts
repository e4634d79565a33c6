// The runner behind `npm test`, `test:long` and `test:soak`. It runs each file once and ends with a one-line count of
// the results.

import { randomInt } from 'node:crypto';
import { writeSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { toolsCache } from '@colonnade/embedded/servers';
import { ensureBundle } from '../scripts/bootstrap/bundle.mjs';
import { readRunOptions, usage } from './runner/options.ts';
import { startFilesInOwnSessions } from './runner/own-sessions.ts';
import { prepareServers } from './runner/prepare-servers.ts';
import { prepareSlow } from './runner/prepare-slow.ts';
import { printFile, printSlowest, printSummary } from './runner/print.ts';
import { runFile } from './runner/run-file.ts';
import { runConcurrently } from './runner/schedule.ts';
import { selectFiles } from './runner/select-files.ts';
import { shareMongo } from './runner/share-mongo.ts';
import { addResult, emptyTally, failedCount, passedCount } from './runner/tally.ts';

const root = path.dirname(import.meta.dirname);
const requireAll = process.env.COLONNADE_REQUIRE_ALL === '1';
const tally = emptyTally();
const stopping = new AbortController();
let crashed = 0;

if (process.argv.includes('--help')) {
  process.stdout.write(usage);
  process.exit(0);
}

// Print the final count however the process exits. A run with no tests counts as a failure.
process.on('exit', () => {
  const failed = crashed + failedCount(tally, requireAll);
  const nothing = passedCount(tally) + failed === 0 ? 1 : 0;
  if (failed + nothing > 0) process.exitCode = 1;
  writeSync(1, `${passedCount(tally)} passed, ${failed + nothing} failed\n`);
});
process.on('uncaughtException', (error) => {
  console.error(error);
  crashed += 1;
  process.exit(1);
});
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.on(signal, () => {
    console.error(`stopped by ${signal}`);
    crashed += 1;
    stopping.abort();
    // A second signal exits without waiting for the running files.
    process.once(signal, () => process.exit(1));
  });
}

// Hundreds of processes load the same modules, so cache the stripped and compiled code.
process.env.NODE_COMPILE_CACHE ??= path.join(toolsCache(process.env), 'compiled');
// Let Python cache bytecode too. Many container images disable that, which makes every Salt start recompile hundreds of
// modules.
delete process.env.PYTHONDONTWRITEBYTECODE;
// The Go servers run for only about a minute, so they can collect garbage less often.
process.env.GOGC ??= '300';

const files = await chooseFiles().catch((error: Error) => {
  console.error(error.message);
  process.exit(1);
});

/**
 * Reads the command line and sets the seed.
 * @throws Error for an invalid option, path or seed
 */
async function chooseFiles(): Promise<string[]> {
  const options = readRunOptions(process.argv.slice(2));
  const seed = process.env.COLONNADE_TEST_SEED ?? process.env.FUZZ_SEED;
  if (seed !== undefined && !/^\d+$/u.test(seed))
    throw new Error('COLONNADE_TEST_SEED must be a whole number');
  if (options.suite === 'soak') {
    process.env.COLONNADE_TEST_SOAK = '1';
    process.env.COLONNADE_TEST_SEED = seed ?? String(randomInt(1_000_000));
    console.log(`seed ${process.env.COLONNADE_TEST_SEED}: COLONNADE_TEST_SEED repeats the generated cases`);
  }
  return await selectFiles(root, options);
}

const report = (text: string) => console.error(`colonnade: ${text}`);
// The tests start the programs as they are shipped, which is also several times faster.
await Promise.all([prepareServers(report), ensureBundle()]);
void prepareSlow(root, files, report);
process.env.COLONNADE_TEST_BUNDLES = path.join(root, 'lib');
await using _mongo = await shareMongo(root, files, report);
startFilesInOwnSessions();
const start = Date.now();

async function runAndPrint(file: string): Promise<void> {
  const result = await runFile(root, file, stopping.signal);
  addResult(tally, result);
  printFile(result, `${tally.results.length}/${files.length}`, requireAll);
}

await runConcurrently(files, runAndPrint, stopping.signal);
printSlowest(tally);
printSummary(tally, requireAll, Date.now() - start);
