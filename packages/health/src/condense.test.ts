import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ALL_CHECKS } from './all-checks.ts';
import { condenseFindings } from './condense.ts';
import type { HealthEvidence } from './evidence.ts';
import { runHealthChecks } from './run-checks.ts';

const IDS = Array.from({ length: 11 }, (_, index) => `web-${10 + index}`);
const STOPS = [...'abcde'].flatMap((file) =>
  IDS.map((id) => ({ minion: `lab/${id}`, reason: `${file}.sls is not proved`, isPartial: false })),
);
const CHECKS = ALL_CHECKS.filter(({ name }) =>
  ['failed_minions', 'master_fault', 'master_reports', 'unplaced'].includes(name),
);

async function condense({
  failed = IDS,
  count = 0,
  fault = 'data',
  code = 'internal',
  stops = STOPS,
  report = {},
}) {
  const rows = failed.map((id) => ({ master: 'lab', id, code }));
  const fleet = {
    nowMs: 0,
    masters: ['lab'],
    silentMasters: [],
    liveMasters: [],
    reports: [{ hosts: JSON.stringify({ hosts: [], ...report }) }],
    sample: async (filter: { fault: string }) => ({
      rows: filter.fault === fault ? rows : [],
      count: count || rows.length,
    }),
  };
  const evidence = {
    missing: [],
    config: {},
    fleet,
    findUnplacedMinions: async () => ({}),
    findStoppedMinions: async () => stops,
  };
  return condenseFindings(await runHealthChecks(CHECKS, evidence as unknown as HealthEvidence));
}

const listChecks = async (options: Parameters<typeof condense>[0]) =>
  (await condense(options)).map(({ check }) => check);

test('stopped hosts are one urgent entry with a few examples', async () => {
  const [entry, ...others] = await condense({});
  assert.deepEqual(
    [others, entry?.warning, entry?.problem?.urgency, entry?.problem?.title],
    [[], undefined, 'now', 'Merges fail for 11 minions'],
  );
  assert.match(String(entry?.problem?.detail), /^a\.sls .*web-12 and 8 more\. There are 2 more stops\./u);
});

test('a stop that has failed no request stays a warning', async () => {
  const [entry] = await condense({ failed: [] });
  assert.equal(entry?.problem, undefined);
  assert.match(String(entry?.warning), /and 8 more/u);
});

test('a failure with another cause keeps its entry', async () => {
  const partialStops = STOPS.map((stop) => ({ ...stop, isPartial: true }));
  for (const options of [{ failed: ['web-10', 'db'] }, { count: 30 }, { stops: partialStops }])
    assert.deepEqual(await listChecks(options), ['merges', 'unplaced']);
});

test('an entry says so if only a sample of its minions was compared', async () => {
  const report = { lockout: { host: 'a', cause: 'refused', atMs: 0 } };
  for (const options of [{}, { fault: 'refusal', code: 'unauthorized', stops: [], report }])
    for (const count of [2, 3]) {
      const [entry, ...others] = await condense({ ...options, failed: IDS.slice(0, 2), count });
      assert.deepEqual([others, entry?.problem?.detail.includes('may have another cause')], [[], count > 2]);
    }
});

test("a refused token explains its host's silence and its refused requests, but no others", async () => {
  const report = {
    hosts: [{ host: 'a', atMs: 0, isSilent: true }],
    lockout: { host: 'a', cause: 'refused', atMs: 0 },
  };
  const options = { fault: 'refusal', stops: [], report };
  assert.deepEqual(await listChecks({ ...options, code: 'unauthorized' }), ['master_fault']);
  assert.deepEqual(await listChecks({ ...options, code: 'forbidden' }), ['failed_minions', 'master_fault']);
});

test('a refused inventory token alone is not said to stop the pillars', async () => {
  const refused = { host: 'a', atMs: 0, causes: [{ cause: 'inventory_token', count: 1 }] };
  for (const [report, title] of [
    [{ hosts: [refused] }, /cannot send grains$/u],
    [{ hosts: [refused, { host: 'b', atMs: 0, configFault: 'a typo' }] }, /cannot get pillars$/u],
    [{ hosts: [refused], lockout: { host: 'b', cause: 'refused', atMs: 0 } }, /cannot get pillars$/u],
  ] as const) {
    const findings = await condense({ failed: [], stops: [], report });
    assert.match(String(findings.find(({ check }) => check === 'master_fault')?.problem?.title), title);
  }
});
