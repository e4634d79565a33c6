import { readdirSync } from 'node:fs';
import { describe } from 'node:test';
import type { CreateHarness } from './harness.ts';

export { runSuiteWriter } from './crash-writer.ts';
export type { CreateHarness, EstateHarness } from './harness.ts';

const others = readdirSync(import.meta.dirname).filter((name) => name !== 'adapter-suite.ts');
const modules: Record<string, (create: CreateHarness) => void>[] = await Promise.all(
  others.sort().map((name) => import(`./${name}`)),
);
/** Every function `test…` that a file of this folder exports. */
const PARTS = modules
  .flatMap(Object.entries)
  .flatMap(([name, part]) => (name.startsWith('test') ? [part] : []));

/**
 * What every adapter of the estate must pass. It knows the port and the harness only; `create` makes an empty
 * estate for each test. Registers its tests with `node:test`; `skip` says why they cannot be run.
 */
export function runAdapterSuite(
  name: string,
  create: CreateHarness,
  { skip = false }: { skip?: false | string } = {},
): void {
  describe(`the estate on ${name}`, { skip }, () => {
    for (const register of PARTS) register(create);
  });
}
