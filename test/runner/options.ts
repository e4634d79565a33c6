import { parseArgs } from 'node:util';

export const usage = `npm test [-- OPTION ... PATH ...]
npm run test:long [-- OPTION ... PATH ...]
npm run test:soak [-- OPTION ... PATH ...]
npm run test:coverage [-- OPTION ... PATH ...]

  npm test           the everyday tests
  npm run test:long  the files named *.long.test.ts: clusters, outages, upgrades, browsers
  npm run test:soak  every file, including *.soak.test.ts, with all variations and generated cases, from a fresh seed

  PATH              a test file, a folder, a part of a path or a glob. npm test -- PATH runs the long tests there too
  --record          saves each file's result in test/results.jsonl. The soak run always does
  --resume          records, and leaves out the files that have passed on exactly this code
  --missing         records, and leaves out the files that have passed since the version was raised
  --budget MINUTES  starts only the files that should end within this time, and exits with 2 if any are left
  --shard N/COUNT   runs one of COUNT parts, which take about the same time according to the committed results
  --coverage        writes a coverage report to coverage/, as test:coverage does. It records no results
  --help            prints this

Examples:
  npm run test:soak -- --budget 60            an hour of the soak run
  npm run test:soak -- --budget 60 --resume   the next hour
  npm run test:long -- --shard 2/4 --record   the second of four parts

Inside a workspace, npm test runs only the tests in that folder, and PATH starts there.
The last line is "N passed, N failed".
COLONNADE_REQUIRE_ALL=1 counts a skipped test as failed. COLONNADE_TEST_SEED=N repeats the cases of a run.
`;

export type Suite = 'everyday' | 'long' | 'soak';

/** `index` starts at 1. */
export type Shard = { index: number; count: number };

export type RunOptions = {
  suite: Suite;
  /** The files, folders, partial paths or globs to run. An empty list runs everything. */
  paths: readonly string[];
  record: boolean;
  resume: boolean;
  missing: boolean;
  coverage: boolean;
  budgetSeconds: number;
  shard: Shard;
};

/** @throws Error for an unknown or invalid option, with the usage */
export function parseRunOptions(args: readonly string[]): RunOptions {
  try {
    const { values, positionals } = parseArgs({
      args: [...args],
      options: {
        long: { type: 'boolean' },
        soak: { type: 'boolean' },
        record: { type: 'boolean' },
        resume: { type: 'boolean' },
        missing: { type: 'boolean' },
        coverage: { type: 'boolean' },
        budget: { type: 'string', default: 'Infinity' },
        shard: { type: 'string', default: '1/1' },
      },
      allowPositionals: true,
    });
    const { long, soak = false, record = false, resume = false, missing = false, coverage = false } = values;
    const nonSoakSuite = long ? 'long' : 'everyday';
    return {
      suite: soak ? 'soak' : nonSoakSuite,
      paths: positionals,
      // A result must come from the shipped code, at its normal speed.
      record: !coverage && (soak || record || resume || missing),
      resume,
      missing,
      coverage,
      budgetSeconds: parseBudget(values.budget),
      shard: parseShard(values.shard),
    };
  } catch (cause) {
    throw new Error(`${(cause as Error).message}\n\n${usage}`);
  }
}

function parseBudget(minutes: string): number {
  if (Number(minutes) > 0) return Number(minutes) * 60;
  throw new Error(`--budget must be a number of minutes, such as 60, but it is "${minutes}"`);
}

function parseShard(text: string): Shard {
  const [index = 0, count = 0] = /^(\d+)\/(\d+)$/u.exec(text)?.slice(1).map(Number) ?? [];
  if (index >= 1 && index <= count) return { index, count };
  throw new Error(`--shard must name one of several parts, such as 2/4, but it is "${text}"`);
}
