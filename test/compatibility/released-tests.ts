// Runs the files in which the last release tests its manual, against this version's programs.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFile, realpath } from 'node:fs/promises';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { installRelease, LAST_RELEASE } from '@colonnade/test-support/releases';
import { tempDir } from '@colonnade/test-support/temp';
import {
  getBundlePath,
  getProgramPath,
  PROGRAMS,
  type ProgramName,
} from '../../packages/service-kit/src/programs.ts';
import { KNOWN_DIFFERENCES } from './differences.ts';
import type { TestResult } from './reporter.ts';

const CLI = 'packages/cli/src/run.ts';

/**
 * Adds a test for each file, with a subtest for each test in it. Only the tests in `KNOWN_DIFFERENCES` may fail, and they must.
 * @param atLeast the number of tests in these files, so that none is lost unnoticed
 */
export function testReleasedFiles(files: readonly string[], atLeast: number): void {
  let count = 0;
  for (const file of files)
    test(`${file} of ${LAST_RELEASE}`, async (t) => {
      const release = await realpath(await installRelease(LAST_RELEASE));
      const { results, used, crash } = await runReleasedFile(release, file, t.signal);
      count += results.length;
      await compareResults(t, file, results);
      if (results.every(({ error }) => error === undefined)) assert.equal(crash, '');
      if (results.length === 0 || results.some(({ skip }) => !skip)) assertThisVersionRan(release, used);
    });
  test(`at least ${atLeast} released tests ran`, () => assert.ok(count >= atLeast, `only ${count} did`));
}

async function runReleasedFile(release: string, file: string, signal: AbortSignal) {
  await using dir = await tempDir('released');
  const report = path.join(dir.path, 'report');
  const trace = path.join(dir.path, 'trace');
  // The file runs as it did in the release's CI, without its soak variations.
  const inherited = Object.entries(process.env).filter(
    ([name]) => !/^(?:NODE_TEST_CONTEXT|COLONNADE_(?:TEST_SOAK|TEST_SEED|WRITE_PAGES))$/u.test(name),
  );
  const args = [
    '--disable-warning=ExperimentalWarning',
    `--import=${import.meta.resolve('./preload.ts')}`,
    `--test-reporter=${import.meta.resolve('./reporter.ts')}`,
    `--test-reporter-destination=${report}`,
    path.join(release, file),
  ];
  const env = { ...Object.fromEntries(inherited), COLONNADE_TEST_TRACE: trace };
  const crash = await promisify(execFile)(process.execPath, args, { cwd: release, env, signal }).then(
    () => '',
    String,
  );
  const readLines = async (name: string) =>
    (await readFile(name, 'utf8').catch(() => '')).match(/.+/gu) ?? [];
  const results = (await readLines(report)).map((line): TestResult => JSON.parse(line));
  return { results, used: new Set(await readLines(trace)), crash };
}

async function compareResults(t: TestContext, file: string, results: readonly TestResult[]): Promise<void> {
  const expectedFailures = KNOWN_DIFFERENCES.flatMap(({ tests }) => tests).filter(
    (failure) => failure.file === file,
  );
  const occurred = new Set<object>();
  for (const { name, error, skip = false } of results) {
    const difference = expectedFailures.find(
      (failure) => name.includes(failure.name) && (skip || failure.error.test(error ?? '')),
    );
    if (difference) occurred.add(difference);
    await t.test(name, { skip }, () => assert.ok(error === undefined || difference, error));
  }
  const missingFailures = expectedFailures
    .filter((failure) => !occurred.has(failure))
    .map(({ name }) => name);
  assert.deepEqual(
    missingFailures,
    [],
    `differences.ts lists differences that did not occur: ${missingFailures.join('; ')}`,
  );
}

/** @param usedFiles the modules that the test file loaded, and the programs that it started */
function assertThisVersionRan(release: string, usedFiles: ReadonlySet<string>): void {
  const names = Object.keys(PROGRAMS) as ProgramName[];
  const released = [CLI, ...Object.values(PROGRAMS), ...names.map(getBundlePath)];
  assert.deepEqual(
    released.filter((file) => usedFiles.has(path.join(release, file))),
    [],
    "the release's own programs ran",
  );
  const current = [path.join(import.meta.dirname, '..', '..', CLI), ...names.map(getProgramPath)];
  assert.ok(
    current.some((file) => usedFiles.has(file)),
    'no program of this version ran',
  );
}
