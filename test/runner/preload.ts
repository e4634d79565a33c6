// Loaded into each test process before the test file.
import '../../scripts/bootstrap/end-with-parent.mjs';
import { registerHooks } from 'node:module';
import path from 'node:path';
import process from 'node:process';
import { isMainThread } from 'node:worker_threads';
import { loadLibraries } from './load-libraries.ts';
import { writeRunnerNote } from './notes.ts';
import { enableWorkerReuse } from './threads.ts';

const bundlesDir = process.env.COLONNADE_TEST_BUNDLES;
const libraryIndexFile = process.env.COLONNADE_TEST_LIBRARIES;
if (libraryIndexFile !== undefined) loadLibraries(libraryIndexFile);
if (bundlesDir !== undefined && libraryIndexFile !== undefined)
  enableWorkerReuse(bundlesDir, path.dirname(libraryIndexFile));

// Skip Node.js's symlink resolution for relative imports, which takes a sixth of a test file's startup time.
registerHooks({
  resolve: (specifier, context, next) =>
    /^\.\.?\/.*\.[jt]s$/u.test(specifier) && context.conditions.includes('import')
      ? { url: new URL(specifier, context.parentURL).href, shortCircuit: true }
      : next(specifier, context),
});

if (isMainThread) {
  writeRunnerNote();
  process.on('exit', () => writeRunnerNote());
}
