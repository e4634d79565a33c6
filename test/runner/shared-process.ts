// Runs the test files on the command line one after another. Each is a suite, so its hooks apply only to its own tests.
import process from 'node:process';
import { describe, mock, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { writeRunnerNote } from './notes.ts';

// node:test stops reporting once the event loop has been empty, as it is while a test waits for an unreferenced timer.
const keepAlive = setInterval(() => {}, 60_000);
for (const [index, file] of process.argv.slice(2).entries()) {
  // A suite can't be awaited, but a test waits for the suite inside it.
  await test(file, () => {
    describe(file, async () => {
      await import(pathToFileURL(file).href);
    });
  });
  mock.reset();
  // Let the file's events reach the runner before the next file can end the process.
  await setImmediate();
  writeRunnerNote(index + 1);
}
clearInterval(keepAlive);
