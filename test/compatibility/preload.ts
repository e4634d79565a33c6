// Loaded before a test file of the last release, so that it tests this version. Everything else stays as it was
// released: the assertions, the API client, the schemas and the manual.
import '../../scripts/bootstrap/end-with-parent.mjs';
import type { ChildProcess } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { appendFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import path from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

/** The modules that find the programs, run the CLI in the test's process, and set up NATS and Redis. */
const REPLACED_MODULES = [
  'packages/service-kit/src/programs.ts',
  'packages/cli/src/run.ts',
  'packages/embedded/src/stack.ts',
];

const replacements = new Map(
  REPLACED_MODULES.map((file) => [pathToFileURL(file).href, import.meta.resolve(`../../${file}`)]),
);
/** Lists the modules that were loaded and the arguments of the processes that were started, one per line. */
const trace = String(process.env.COLONNADE_TEST_TRACE);

registerHooks({
  resolve(specifier, context, next) {
    const resolved = next(specifier, context);
    return { ...resolved, url: replacements.get(resolved.url) ?? resolved.url };
  },
  load(url, context, next) {
    if (url.endsWith('.ts')) appendFileSync(trace, `${fileURLToPath(url)}\n`);
    return next(url, context);
  },
});

subscribe('child_process', (message) => {
  const { process: child } = message as { process: ChildProcess };
  child.once('spawn', () => appendFileSync(trace, `${child.spawnargs.filter(path.isAbsolute).join('\n')}\n`));
});
