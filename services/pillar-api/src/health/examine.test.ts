import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import {
  ColonnadeError,
  hooksHistory,
  hooksListGenerations,
  SERVICES,
  startCall,
  type Vitals,
} from '@colonnade/contracts';
import { type Mutation, openSqliteStore } from '@colonnade/estate-store';
import { createMetrics } from '@colonnade/service-kit';
import { tempDir } from '@colonnade/test-support/temp';
import type { Principal } from '../auth/authenticate.ts';
import { createHealthTelemetry } from '../health-telemetry.ts';
import { createHealthExaminer } from './examine.ts';
import { buildHealthReport } from './report.ts';

type Overrides = { vitals?: Partial<Vitals>[]; survey?: object; bus?: object; store?: object; deps?: object };

/** Examines an empty store once. */
async function examine(overrides: Overrides) {
  await using dir = await tempDir('examine');
  await using store = await openSqliteStore({ path: `${dir.path}/estate.sqlite` });
  return await createTestExaminer(store, overrides)();
}

/** Returns a function that examines the store, and a bus on which only hook-runner answers. */
function createTestExaminer(store: object, overrides: Overrides) {
  const metrics = createMetrics('pillar-api');
  const emptyVitals = { disks: [], certificates: [], master_tokens: [], unanswered: [] };
  const survey = {
    services: [{ name: 'hook-runner' }],
    vitals: (overrides.vitals ?? [{}]).map((partial) => ({
      service: 'hook-runner',
      host: 'a',
      ...emptyVitals,
      ...partial,
    })),
    streams: [],
    consumers: [],
    notes: { certificates: [], placement: [], minimums: {} },
    ...overrides.survey,
  };
  const examiner = createHealthExaminer({
    store: { ...store, ...overrides.store },
    bus: {
      survey: async () => survey,
      request: async () => ({ events: [], generations: [] }),
      ...overrides.bus,
    },
    config: { outboxMaxAgeMs: 1000, masterSilenceS: 0, minionsPerMaster: 2 },
    telemetry: { healthChecked: createHealthTelemetry(metrics), jobFailed() {} },
    evidence: { gap() {} },
    generator: { getLastPass() {} },
    findEmergencies: async () => [],
    findStuckProtections: async () => [],
    ...overrides.deps,
  } as unknown as Parameters<typeof createHealthExaminer>[0]);
  return async () => {
    const examination = await examiner(startCall(60_000));
    const report = buildHealthReport(examination, {
      access: { estateWide: new Set() },
    } as unknown as Principal);
    const listTitles = (name: string) =>
      report.problems.filter(({ check }) => check === name).map((problem) => problem.title);
    return { ...report, listTitles, metrics: await metrics.render() };
  };
}

test('a survey may not end early while a process that health expects, or its report, is missing', async () => {
  await using dir = await tempDir('examine');
  await using store = await openSqliteStore({ path: `${dir.path}/estate.sqlite` });
  const all = [...SERVICES];
  const required = all.filter((name) => name !== 'tls-rotator');
  const mayEndEarly = async (pinged: string[], reported: string[], readMetadata: () => Promise<unknown>) => {
    let verdict: boolean | undefined;
    const survey = async (isConclusive: (snapshot: object) => boolean) => {
      await setImmediate();
      verdict = isConclusive({
        services: pinged.map((name) => ({ name })),
        vitals: reported.map((service) => ({ service, host: 'a' })),
        notes: { placement: [], minimums: {} },
      });
      throw new ColonnadeError('bus_unavailable', 'NATS is gone');
    };
    await createTestExaminer(store, { bus: { survey }, store: { readMetadata } })();
    return verdict;
  };
  const neverSeen = async () => undefined;
  const unreadable = () => Promise.reject(new ColonnadeError('unavailable', 'the store is gone'));
  assert.equal(await mayEndEarly(all, all, unreadable), true);
  assert.equal(await mayEndEarly(required, required, neverSeen), true);
  assert.equal(await mayEndEarly(required, required, async () => 'yes'), false);
  assert.equal(await mayEndEarly(required, required, unreadable), false);
  assert.equal(await mayEndEarly(all, required, neverSeen), false);
  assert.equal(await mayEndEarly(required.slice(1), required.slice(1), neverSeen), false);
});

test('a rejected minion is listed once, but has the series of both checks', async () => {
  const generations = [{ id: 'g', status: 'failed', failed_count: 1 }];
  const { listTitles, metrics } = await examine({
    bus: {
      request: async (endpoint: unknown) =>
        endpoint === hooksListGenerations ? { generations } : { events: [] },
    },
    store: {
      getMinion: async () => ({}),
      findMinionStates: async (_: string, filter: object) => ('isRejected' in filter ? [{ id: 'web' }] : []),
    },
  });
  assert.deepEqual([listTitles('rejected').length, listTitles('generation')], [1, []]);
  assert.match(metrics, /^colonnade_health_problem\{check="generation",about="last".* 2$/mu);
  assert.match(metrics, /^colonnade_health_problem\{check="rejected"/mu);
});

test('a slow hook, and a skipped one that cannot veto, are warnings that keep their series', async () => {
  const skipped_vetoes = ['node-pre-deletion/10-guard'];
  const skipped_hooks = [...skipped_vetoes, 'pillar-changed/common.sh'];
  const { listTitles, warnings, metrics } = await examine({
    vitals: [
      {
        hook_runner: { role: 'leader', can_lead: true, hooks_digest: '', skipped_hooks, skipped_vetoes },
        flows: [{ name: 'hook', about: 'pillar-changed/10-slow', waiting_ms: 70_000 }],
      },
    ],
  });
  assert.deepEqual(listTitles('skipped_hook'), ['The hook node-pre-deletion/10-guard is skipped']);
  assert.deepEqual(listTitles('waiting'), []);
  assert.match(String(warnings), /^The hook pillar-changed\/common\.sh is skipped.*10-slow have waited/u);
  assert.match(metrics, /^colonnade_health_problem\{check="skipped_hook",about="pillar-changed.* 1$/mu);
  assert.match(metrics, /^colonnade_health_problem\{check="waiting".* 1$/mu);
});

const fail = () => Promise.reject(new ColonnadeError('unavailable', 'no answer'));

test('a failed read of a stream hides no other problem', async () => {
  const bounds = { firstSeq: 1, lastSeq: 9, firstAtMs: 0, lastAtMs: 0, seenAtMs: 3_600_000 };
  const stream = { ...bounds, messages: 9, bytes: 99, maxBytes: 100, behind: [] };
  const reader = { name: 'hook-runner', pending: 4, unacknowledged: 0, readers: 1, handledSeq: 5 };
  const { listTitles, metrics, parts } = await examine({
    vitals: [{ disks: [{ folder: '/state', free_bytes: 0, total_bytes: 100 }] }],
    survey: {
      streams: ['EVENTS', 'EVENTS_EXTERNAL'].map((name) => ({ name, ...stream })),
      consumers: [{ stream: 'EVENTS_EXTERNAL', ...reader }],
    },
    bus: { readStream: fail },
  });
  assert.deepEqual(listTitles('stream'), ['The stream EVENTS is 99 % full']);
  assert.deepEqual([listTitles('service').length, listTitles('unknown').length], [4, 2]);
  assert.deepEqual(parts?.find(({ name }) => name === 'hook-runner')?.problems, [
    'The disk of hook-runner on a has 0 MiB free',
    'Messages for EVENTS_EXTERNAL/hook-runner have waited for 60 minutes',
  ]);
  assert.match(metrics, /^colonnade_health_problem\{check="disk"/mu);
});

test('streams are not reported as missing while NATS may be electing a leader', async () => {
  const { parts } = await examine({ survey: { storageFailure: 'no leader' } });
  assert.deepEqual(parts?.find(({ name }) => name === 'nats')?.problems, ['A NATS stream is not responding']);
});

test("another user's token is hidden from a caller who may not read tokens", async () => {
  const listTokens = async () => [
    { id: 'theirs', name: 'ci', createdAtMs: 0, expiresAtMs: Date.now() + 3_600_000 },
  ];
  const { listTitles, ends, metrics } = await examine({ store: { listTokens } });
  assert.deepEqual([listTitles('token'), ends], [[], []]);
  assert.match(metrics, /^colonnade_health_problem\{check="token",about="theirs"/mu);
});

test('a lost member is blamed on its own server', async () => {
  const buildMembers = (kind: string) =>
    [null, 'is down'].map((fault, i) => ({ kind, address: `m${i}`, fault }));
  const { parts = [] } = await examine({
    vitals: [
      { service: 'pillar-api', members: buildMembers('MongoDB') },
      { service: 'pillar-merger', members: buildMembers('Sentinel') },
    ],
  });
  const findBlamedPart = (kind: string) =>
    parts.find(({ problems }) => String(problems).includes(kind))?.name;
  assert.deepEqual(['MongoDB', 'Sentinel'].map(findBlamedPart), ['store', 'redis']);
});

test('a check fails alone, even through a bug, and one that only warns adds no problem', async () => {
  const bug = () => Promise.reject(new TypeError('quotes a secret'));
  const { listTitles, problems, warnings, metrics } = await examine({
    store: { listTokens: fail, listCollections: bug, readOutbox: async () => [{ timeMs: 0 }] },
    deps: { findEmergencies: bug },
  });
  assert.equal(listTitles('outbox').length, 1);
  assert.match(
    String(listTitles('unknown')),
    /^[^,]* for token,[^,]* for expired_token,[^,]* for emergency$/u,
  );
  assert.match(String(warnings), /The check "unplaced" failed/u);
  assert.match(metrics, /^colonnade_health_warning\{check="unplaced"/mu);
  assert.doesNotMatch(JSON.stringify([problems, warnings]), /secret/u);
});

test('an outage is one problem, however many checks it stops', async () => {
  const store = { readOutbox: fail, listMasters: fail, listTokens: fail };
  const { problems, parts = [] } = await examine({ bus: { survey: fail }, store });
  assert.equal(problems.length, 2);
  assert.deepEqual(
    parts.flatMap(({ name, problems }) => problems.map((title) => `${name}: ${title}`)),
    ['nats: NATS is unreachable', 'store: The store is unreachable'],
  );
});

test('hook-runner is asked for its unresolved failure', async () => {
  const event = 'key-changed';
  const failed = { event, subject: 'a', status: 'error', begun_at: new Date().toISOString(), results: [] };
  const request = async (endpoint: unknown, { unresolved = false }) => {
    if (endpoint !== hooksHistory) return { events: [{ event, hooks: [{}] }], generations: [] };
    return { runs: unresolved ? [failed] : [] };
  };
  assert.equal((await examine({ bus: { request } })).listTitles('hook').length, 1);
});

test('the latest pass over the generated values counts, whichever replica made it', async () => {
  const overdue = [{ about: 'db', count: 2, example: 'no CA', is_urgent: true }];
  const titlesIfFailed = async (age_ms: number) => {
    const passes = [
      { age_ms: 5000, overdue: [] },
      { age_ms, overdue },
    ];
    const vitals = passes.map((pass) => ({ generated: { ...pass, authorities: [] } }));
    return (await examine({ vitals })).listTitles('generated');
  };
  assert.deepEqual(await titlesIfFailed(1000), ['2 generated values of db cannot be created']);
  assert.deepEqual(await titlesIfFailed(9000), []);
});

test('the limits of the whole installation warn before they refuse anything', async () => {
  const examineAt = async (share: number) => {
    const state = { name: 'KMS_STATE', bytes: share * 2_800_000, maxBytes: 2 ** 23, behind: [] };
    const signIns = Array(Math.round(share * 3000)).fill({ id: 'a', parentId: 'b' });
    const store = { countSchemas: async () => share * 1000, listTokens: async () => signIns };
    return String((await examine({ survey: { streams: [state] }, store })).warnings);
  };
  assert.doesNotMatch(await examineAt(0.75), /of its/u);
  assert.match(
    await examineAt(0.85),
    /850 of its 1000 schemas.*2550 of its 3000 sign-ins.*1743 of its 2048 KiB.*TOKENS_KEEP_DAYS/u,
  );
});

test('minions are counted once for all checks, and again only after a minion or master has changed', async (t) => {
  await using dir = await tempDir('examine');
  await using store = await openSqliteStore({ path: `${dir.path}/estate.sqlite` });
  const countMock = t.mock.method(store, 'countMinions').mock;
  const examiner = createTestExaminer(store, {});
  const examineOnce = async () => {
    countMock.resetCalls();
    const { minions, warnings } = await examiner();
    const full = String(warnings).match(/\w+(?= has 2 of its 2 minions)/gu);
    return { total: minions?.unknown, full, reads: countMock.callCount() };
  };
  const write = (...mutations: Mutation[]) => store.write({ mutations, events: [], by: 't', atMs: 1 });
  for (const [master, ids] of Object.entries({ east: ['a'], west: ['a', 'b'], spare: [] })) {
    const record = { id: master, envs: [], tokenIds: [], onUnknownMinion: 'register' as const };
    await write({ kind: 'master.put', expect: 'absent', record });
    for (const id of ids)
      await write({
        kind: 'minion.put',
        expect: 'absent',
        record: { master, id, collections: [], registeredBy: 't' },
      });
  }
  assert.deepEqual(await examineOnce(), { total: 3, full: ['west'], reads: 3 });
  assert.deepEqual(await examineOnce(), { total: 3, full: ['west'], reads: 0 });
  await write({ kind: 'minion.delete', master: 'west', id: 'b', expect: undefined });
  assert.deepEqual(await examineOnce(), { total: 2, full: null, reads: 3 });
  await write({ kind: 'master.delete', id: 'spare', expect: undefined });
  assert.deepEqual(await examineOnce(), { total: 2, full: null, reads: 2 });
});

/** Has a full master that is silent and has refused a minion. */
const fullMasterStore = {
  listMasters: async () => [{ id: 'east', tokenIds: [], onUnknownMinion: 'register' }],
  countMinions: async () => 2,
  getRefusedMinions: async () => [{ id: 'c', reason: 'full', sinceMs: Date.now(), atMs: Date.now() }],
  getMasterReports: async () => [{ servedAtMs: 1 }],
};

test("the checks of a master reuse the fleet's count of its minions", async (t) => {
  const countMinions = t.mock.fn(fullMasterStore.countMinions);
  const { listTitles } = await examine({
    store: { ...fullMasterStore, countMinions, hasMinion: fail },
    deps: { config: { masterSilenceS: 1, minionsPerMaster: 2 } },
  });
  assert.equal(countMinions.mock.callCount(), 1);
  assert.deepEqual([listTitles('silent_master').length, listTitles('unregistered').length], [1, 1]);
});

test("a full master gets its warning even if the minions' states cannot be read", async () => {
  const { minions, warnings } = await examine({ store: { ...fullMasterStore, countMinionStates: fail } });
  assert.equal(minions, undefined);
  assert.match(String(warnings), /east has 2 of its 2 minions/u);
});

test('a timeout is among the reasons given for old policies', async () => {
  const findMinionStates = async (_: string, filter: object) => ('isRejected' in filter ? [{ id: 'a' }] : []);
  const { problems } = await examine({ store: { getMinion: async () => ({}), findMinionStates } });
  assert.match(String(problems.find(({ check }) => check === 'rejected')?.detail), /timed out/u);
});
