// Loaded into each test process before the test file.
import '../../scripts/bootstrap/end-with-parent.mjs';
import { existsSync, readFileSync, writeSync } from 'node:fs';
import { registerHooks, syncBuiltinESMExports } from 'node:module';
import path from 'node:path';
import process from 'node:process';
import threads, { isMainThread, type WorkerOptions } from 'node:worker_threads';
import { WORKERS } from '../../scripts/bundle/workers.ts';
import { loadLibraries } from './load-libraries.ts';

const bundles = process.env.COLONNADE_TEST_BUNDLES;
if (bundles !== undefined) startThreadsFrom(bundles);
const libraries = process.env.COLONNADE_TEST_LIBRARIES;
if (libraries !== undefined) loadLibraries(libraries);

// Skip Node.js's symlink resolution for relative imports, which takes a sixth of a test file's startup time.
registerHooks({
  resolve: (specifier, context, next) =>
    /^\.\.?\/.*\.[jt]s$/u.test(specifier) && context.conditions.includes('import')
      ? { url: new URL(specifier, context.parentURL).href, shortCircuit: true }
      : next(specifier, context),
});

/**
 * Starts worker threads from their bundles. Every store that a test opens starts a thread, and the bundle loads five
 * times faster.
 */
function startThreadsFrom(folder: string): void {
  threads.Worker = class extends threads.Worker {
    constructor(file: string | URL, options?: WorkerOptions) {
      const [name] = Object.entries(WORKERS).find(([, source]) => String(file).endsWith(source)) ?? [];
      if (name === undefined) super(file, options);
      else super(path.join(folder, `${name}.cjs`), { ...options, execArgv: [] });
    }
  };
  syncBuiltinESMExports();
}

// Report the user and system CPU time of this process and its reaped children. Linux counts it in hundredths of a
// second.
if (isMainThread && existsSync('/proc/self/stat')) {
  process.on('exit', () => {
    const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)?.split(' ') ?? [];
    const ticks = fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0);
    try {
      writeSync(2, `processor time: ${ticks * 10} ms\n`);
    } catch {
      // A full or closed pipe must not fail the test file.
    }
  });
}
