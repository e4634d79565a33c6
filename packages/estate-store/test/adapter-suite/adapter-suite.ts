import { readdirSync } from 'node:fs';
import { describe } from 'node:test';
import type { CreateHarness } from '@colonnade/test-support/estate-store/harness';

export type { CreateHarness, EstateHarness } from '@colonnade/test-support/estate-store/harness';

const fileNames = readdirSync(import.meta.dirname).filter((name) => name !== 'adapter-suite.ts');
const modules: Record<string, (createHarness: CreateHarness) => void>[] = await Promise.all(
  fileNames.sort().map((name) => import(`./${name}`)),
);
/** Every `test…` function exported by a file in this folder. */
const TEST_GROUPS = modules
  .flatMap(Object.entries)
  .flatMap(([name, register]) => (name.startsWith('test') ? [register] : []));

/**
 * Registers the tests that every store adapter must pass. They use only the store's interface and the harness.
 * `createHarness` makes an empty estate for each test, and `skip` gives the reason if they cannot run.
 */
export function runAdapterSuite(
  name: string,
  createHarness: CreateHarness,
  { skip = false }: { skip?: false | string } = {},
): void {
  describe(`the estate on ${name}`, { skip }, () => {
    for (const register of TEST_GROUPS) register(createHarness);
  });
}
