// Loaded into each test process before its file.
import '../../scripts/bootstrap/end-with-parent.mjs';
import { existsSync, readFileSync, writeSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { isMainThread } from 'node:worker_threads';
import { servicePrograms } from '../../packages/embedded/src/service-programs.ts';
import { BUNDLED_SERVICES } from '../support/bundles.ts';

const bundles = process.env.COLONNADE_TEST_BUNDLES;
if (bundles !== undefined)
  for (const name of BUNDLED_SERVICES) servicePrograms.set(name, path.join(bundles, `${name}.cjs`));

// Linux counts hundredths of a second: user and system, of this process and of the children that it has waited for.
if (isMainThread && existsSync('/proc/self/stat')) {
  process.on('exit', () => {
    const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)?.split(' ') ?? [];
    const ticks = fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0);
    try {
      writeSync(2, `processor time: ${ticks * 10} ms\n`);
    } catch {
      // A full or closed pipe must not fail the file.
    }
  });
}
