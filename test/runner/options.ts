import { parseArgs } from 'node:util';

export const usage = `npm test [-- PATH ...]
npm run test:long [-- PATH ...]
npm run test:soak [-- PATH ...]

  npm test           the everyday tests
  npm run test:long  the files named *.long.test.ts: clusters, outages, upgrades, browsers
  npm run test:soak  the files named *.soak.test.ts, all variations, and all generated cases, from a fresh seed

  PATH    a test file, a folder, a part of a path or a glob. npm test -- PATH runs the long tests there too
  --help  prints this

The last line is "N passed, N failed".
COLONNADE_REQUIRE_ALL=1 counts a skipped test as failed. COLONNADE_TEST_SEED=N repeats the cases of a run.
`;

export type Suite = 'everyday' | 'long' | 'soak';

export type RunOptions = {
  suite: Suite;
  /** The files, folders, partial paths or globs to run. An empty list runs everything. */
  paths: readonly string[];
};

/** @throws Error for an unknown option, with the usage */
export function readRunOptions(args: readonly string[]): RunOptions {
  try {
    const { values, positionals } = parseArgs({
      args: [...args],
      options: { long: { type: 'boolean' }, soak: { type: 'boolean' } },
      allowPositionals: true,
    });
    if (values.soak) return { suite: 'soak', paths: positionals };
    return { suite: values.long ? 'long' : 'everyday', paths: positionals };
  } catch (cause) {
    throw new Error(`${(cause as Error).message}\n\n${usage}`);
  }
}
