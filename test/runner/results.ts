// The committed file with the latest result of each test file. It has one result per line, and the latest line for a
// file counts, so two copies can be merged by concatenating them.
import { existsSync } from 'node:fs';
import { readFile, rename, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { withLock } from '../../scripts/bootstrap/lock.mjs';
import type { Suite } from './options.ts';
import { isLongTestFile, isSoakTestFile } from './select-files.ts';

export const RESULTS_FILE = 'test/results.jsonl';

export type RecordedResult = {
  file: string;
  /** An everyday or long file has a second result for the soak run, where it may do more. */
  suite: Suite;
  /** When the file ended, in ISO format. */
  at: string;
  /** A file with even one skipped test is `skipped`. */
  outcome: 'passed' | 'failed' | 'skipped';
  version: string;
  commit: string;
  /** A digest of the changes that the checkout had on top of the commit, if there were any. */
  uncommitted?: string | undefined;
  seed: number;
  seconds: number;
  cpuSeconds?: number | undefined;
};

export type RecordedResults = ReadonlyMap<string, RecordedResult>;

/** Returns the suite that a file's result belongs to. `npm test -- PATH` can run files of any suite. */
export function getSuite(file: string, run: Suite): Suite {
  if (run === 'soak' || isSoakTestFile(file)) return 'soak';
  return isLongTestFile(file) ? 'long' : 'everyday';
}

export const getResultKey = (file: string, run: Suite): string => `${file} ${getSuite(file, run)}`;

/** Returns why a result is no evidence for a release of this version, or undefined if it is. */
export function findReleaseBlocker(result: RecordedResult | undefined, version: string): string | undefined {
  if (result === undefined) return 'no result';
  if (result.version !== version) return `last ran at version ${result.version}`;
  if (result.outcome === 'skipped') return 'skipped some tests';
  if (result.outcome !== 'passed') return `failed with seed ${result.seed}`;
  return result.uncommitted === undefined ? undefined : 'ran with uncommitted changes';
}

export async function readResults(root: string): Promise<RecordedResults> {
  const text = await readFile(path.join(root, RESULTS_FILE), 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return '';
    throw error;
  });
  return parseResults(text);
}

/** @throws Error that names a damaged line */
export function parseResults(text: string): RecordedResults {
  const results = text
    .split('\n')
    .flatMap((line, index) => (line === '' ? [] : [parseLine(line, index + 1)]));
  results.sort((a, b) => Date.parse(a.at) - Date.parse(b.at));
  return new Map(results.map((result) => [getResultKey(result.file, result.suite), result]));
}

function parseLine(line: string, lineNumber: number): RecordedResult {
  try {
    const result: RecordedResult = JSON.parse(line);
    const texts = [result.file, result.suite, result.outcome, result.version, result.commit];
    if (texts.every((text) => typeof text === 'string') && Date.parse(result.at) && result.seconds >= 0)
      return result;
  } catch {
    // Reported below, like any other damage.
  }
  throw new Error(
    `${RESULTS_FILE}:${lineNumber} is not a test result. Delete the line, and run its file again.`,
  );
}

/**
 * Adds a result, and drops those of deleted test files. The file is replaced atomically, so a killed run leaves it
 * whole, and under a lock, so several runs may share a checkout.
 */
export async function saveResult(root: string, result: RecordedResult): Promise<void> {
  const target = path.join(root, RESULTS_FILE);
  await withLock(`${target}.lock`, async () => {
    const results = new Map(await readResults(root)).set(getResultKey(result.file, result.suite), result);
    const lines = [...results.values()]
      .filter(({ file }) => existsSync(path.join(root, file)))
      .map((entry) => `${JSON.stringify(entry)}\n`);
    await writeFile(`${target}.partial`, lines.sort().join(''), { flush: true });
    await rename(`${target}.partial`, target);
  });
}
