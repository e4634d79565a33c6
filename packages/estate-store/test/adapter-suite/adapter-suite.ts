import { readdirSync } from 'node:fs';
import { describe } from 'node:test';
import type { CreateHarness } from './harness.ts';

export type { CreateHarness, EstateHarness } from './harness.ts';

const others = readdirSync(import.meta.dirname).filter((name) => name !== 'adapter-suite.ts');
const modules: Record<string, (create: CreateHarness) => void>[] = await Promise.all(
  others.sort().map((name) => import(`./${name}`)),
);
/** Every `test…` function exported by a file in this folder. */
const PARTS = modules
  .flatMap(Object.entries)
  .flatMap(([name, part]) => (name.startsWith('test') ? [part] : []));

/**
 * Registers the tests that every store adapter must pass. They use only the store's interface and the harness. `create`
 * makes an empty estate for each test, and `skip` gives the reason if they cannot run.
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
