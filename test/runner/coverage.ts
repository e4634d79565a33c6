import { execFile } from 'node:child_process';
import { mkdir, rm } from 'node:fs/promises';
import path from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import { ensureNpmPackages } from '@colonnade/test-support/npm-packages';

/** In the workspace, c8 would bring in `supports-color`, which `debug` would then pull into the shipped bundles. */
const C8_PACKAGE = 'c8@12.0.0';

const REPORT_FLAGS = [
  '--all',
  '--include={packages,services}/*/src/**/*.ts',
  '--exclude=**/*.{test,d}.ts',
  // Each process leaves megabytes of counts, so read them one at a time.
  '--merge-async',
  '--reporter=text-summary',
  '--reporter=lcov',
];

/**
 * Makes every Node.js process that starts from now on record its coverage. Node.js passes NODE_V8_COVERAGE on even to a
 * child that is given its own environment, as the services are.
 * @returns a function that writes the report to `coverage/`, and prints its totals
 */
export async function startCoverage(root: string): Promise<() => Promise<void>> {
  const c8 = path.join(await ensureNpmPackages('c8', [C8_PACKAGE]), 'c8', 'bin', 'c8.js');
  const reportDir = path.join(root, 'coverage');
  const countsDir = path.join(reportDir, 'tmp');
  await rm(reportDir, { recursive: true, force: true });
  await mkdir(countsDir, { recursive: true });
  process.env.NODE_V8_COVERAGE = countsDir;
  // Node.js warns that coverage may be less precise in code from the compile cache. Some harnesses set up their own
  // cache if the variable is missing.
  process.env.NODE_COMPILE_CACHE = '';

  return async () => {
    delete process.env.NODE_V8_COVERAGE;
    const { stdout } = await promisify(execFile)(
      process.execPath,
      [c8, 'report', `--temp-directory=${countsDir}`, `--reports-dir=${reportDir}`, ...REPORT_FLAGS],
      { cwd: root },
    );
    await rm(countsDir, { recursive: true });
    console.log(`${stdout}coverage by file: ${path.join(reportDir, 'lcov-report', 'index.html')}`);
  };
}
