import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import { DAY_MS, describeSaltAnswer, type HostSetup, startCall, type Vitals } from '@colonnade/contracts';
import { type EstateStore, openSqliteStore, snapshotStore } from '@colonnade/estate-store';
import { putMaster, putMinion, writeTick } from '@colonnade/test-support/estate-store/harness';
import { tempDir } from '@colonnade/test-support/temp';
import type { Principal } from '../auth/authenticate.ts';
import { readClock } from '../minions/states/record.ts';
import { createMasterSilenceTracker } from '../minions/states/silence.ts';
import { createHealthExaminer } from './examine.ts';
import { buildHealthReport } from './report.ts';

const MINUTE_MS = 60_000;
const SERVICES = ['pillar-api', 'pillar-merger', 'crypto-kms', 'hook-runner', 'audit-sink'];

type Faults = {
  vitals?: Record<string, Partial<Vitals>>;
  down?: string[];
  survey?: object;
  isRehearsal?: boolean;
};

/** Examines a single host whose services all work, apart from the faults. */
async function examine(store: EstateStore, { vitals = {}, down = [], survey, isRehearsal }: Faults = {}) {
  const empty = { host: 'a', disks: [], certificates: [], master_tokens: [], unanswered: [] };
  const snapshot = {
    services: SERVICES.filter((name) => !down.includes(name)).map((name) => ({ name })),
    vitals: SERVICES.filter((name) => !down.includes(name) || name in vitals).map((service) => ({
      ...empty,
      service,
      ...vitals[service],
    })),
    streams: [{ name: 'AUDIT', copies: 1, lastAtMs: 0, lastSeq: 0, bytes: 0, maxBytes: 9, behind: [] }],
    consumers: [],
    notes: { certificates: [], placement: SERVICES.map((service) => ({ service, host: 'a' })), minimums: {} },
    ...survey,
  };
  const examiner = createHealthExaminer({
    store,
    bus: { survey: async () => snapshot, request: async () => ({ events: [], generations: [] }) },
    config: { outboxMaxAgeMs: DAY_MS, masterSilenceS: 0, minionsPerMaster: 99, isRehearsal },
    telemetry: { healthChecked() {}, jobFailed() {} },
    evidence: { gap() {} },
    generator: { getLastPass() {} },
    findEmergencies: async () => [],
    findStuckProtections: async () => [],
  } as unknown as Parameters<typeof createHealthExaminer>[0]);
  const principal = { access: { estateWide: new Set() } } as unknown as Principal;
  const report = buildHealthReport(await examiner(startCall(60_000)), principal);
  const problems = (report.condensed ?? report).problems.filter(
    ({ check }) => check !== 'provisioned' && check !== 'backup',
  );
  return {
    answer: report.salt ? describeSaltAnswer(report.salt) : '',
    text: [...problems.map((p) => `${p.urgency}: ${p.title}. ${p.detail}`), ...(report.warnings ?? [])].join(
      '\n',
    ),
    problems,
  };
}

async function start() {
  const resources = new AsyncDisposableStack();
  const dir = resources.use(await tempDir('salt-answer')).path;
  const path = `${dir}/estate.db`;
  const store = resources.use(await openSqliteStore({ path }));
  await writeTick(store, putMaster('east'), putMaster('west'));
  return {
    store,
    path,
    async restore() {
      await snapshotStore({ kind: 'sqlite', path }, `${dir}/copy.db`);
      return resources.use(await openSqliteStore({ path: `${dir}/copy.db`, newIncarnation: true }));
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

type Evidence = Omit<Parameters<EstateStore['recordMinionEvidence']>[0], 'clock' | 'nowMs'>;

async function record(store: EstateStore, evidence: Evidence, agoMs = 0) {
  await store.recordMinionEvidence({ clock: await readClock(store), nowMs: Date.now() - agoMs, ...evidence });
}

const SUMMARY = { causes: [], failures: [] };
const report = (store: EstateStore, master: string, agoMs = 0, setup?: HostSetup) =>
  record(store, { status: { master, host: 'salt', summary: SUMMARY, setup } }, agoMs);
const serve = (store: EstateStore, id: string, agoMs = 0) =>
  record(store, { masters: [{ id, servedAtMs: Date.now() - agoMs }] }, agoMs);

function failInOutage(store: EstateStore, id: string) {
  const failure = { fault: 'passing', code: 'kms_unavailable', reason: 'no answer' } as const;
  return record(store, { outcomes: [{ master: 'east', id, at_ms: Date.now() - 1000, ...failure }] });
}

/** Plays the checks of the last few minutes. */
async function listen(store: EstateStore, minutes: number) {
  const track = createMasterSilenceTracker({ store });
  for (let ago = minutes; ago >= 0; ago--) await track('yes', Date.now() - ago * MINUTE_MS);
}

test('the answer is yes only once a master confirms it, and names the master that has stopped', async () => {
  await using world = await start();
  const { store } = world;
  assert.match((await examine(store)).answer, /^Salt gets pillars: unknown\. Merges work, but no master/u);
  await report(store, 'east', 3 * MINUTE_MS);
  assert.match((await examine(store)).answer, /: unknown\. The master east has not reported since/u);
  await report(store, 'east');
  await listen(store, 9);
  const { answer, text } = await examine(store);
  assert.deepEqual([answer, text], ['Salt gets pillars: yes.', ''], 'west never ran the engine');
  await report(store, 'west', 6 * MINUTE_MS);
  await listen(store, 6);
  assert.match((await examine(store)).answer, /: partly\. The master west has stopped reporting\. Check/u);
  assert.match((await examine(store)).answer, /retired.*colonnade master delete west/u);
});

test('reports do not outweigh failed requests, and it is a no once every minion has failed', async () => {
  await using world = await start();
  const { store } = world;
  await writeTick(store, putMinion('east', 'db'), putMinion('east', 'web'));
  await serve(store, 'east', MINUTE_MS);
  await failInOutage(store, 'db');
  await report(store, 'east');
  assert.match((await examine(store)).answer, /: unknown\. The last request of 1 minion failed\..*refresh/u);
  const withoutKms = { down: ['crypto-kms'] };
  assert.match((await examine(store, withoutKms)).answer, /: partly\. crypto-kms/u);
  await failInOutage(store, 'web');
  assert.match((await examine(store, withoutKms)).answer, /: no\. crypto-kms/u);
  await serve(store, 'east');
  assert.equal((await examine(store)).answer, 'Salt gets pillars: yes.');
});

test('after a restore, one master does not vouch for another that has minions', async () => {
  await using world = await start();
  await writeTick(world.store, putMinion('west', 'web'));
  await serve(world.store, 'east');
  assert.equal((await examine(world.store)).answer, 'Salt gets pillars: yes.', 'west is not connected yet');
  await serve(world.store, 'west');
  // Like a backup from before masters' reports were kept.
  const store = await world.restore();
  await report(store, 'east');
  assert.match((await examine(store)).answer, /: unknown\. The master west has minions, but/u);
  await serve(store, 'west', 60 * MINUTE_MS);
  assert.equal((await examine(store)).answer, 'Salt gets pillars: yes.');
});

test('an engine that runs while Salt has lost the pillar module is no yes', async () => {
  await using world = await start();
  const describe = async (setting: string) => {
    const message = `The master's configuration no longer lists Colonnade under ${setting}. Run it again.`;
    const findings = [{ code: 'reverted_setting', level: 'warning', message }];
    await report(world.store, 'east', 0, { module_version: '1', findings });
    return (await examine(world.store)).answer;
  };
  assert.equal(await describe('engines'), 'Salt gets pillars: yes.');
  assert.match(await describe('ext_pillar'), /: unknown\. The master east .*ext_pillar/u);
});

test('the answer is not no while a master works without its engine, or on its other host', async () => {
  await using world = await start();
  const { store } = world;
  await report(store, 'east', 60 * MINUTE_MS);
  await serve(store, 'east', 20 * MINUTE_MS);
  await listen(store, 9);
  assert.match((await examine(store)).answer, /: unknown\. The master east has not reported/u);
  await record(store, { status: { master: 'east', host: 'spare', lockout: 'token' } });
  assert.match((await examine(store)).answer, /: no\. The master east reports that it cannot get/u);
  await report(store, 'east');
  assert.match((await examine(store)).answer, /: partly\. The master east reports that it cannot get/u);
});

test('an overdue report is not blamed on the master while the store cannot record it', async () => {
  await using world = await start();
  await report(world.store, 'east', 3 * MINUTE_MS);
  const flows = [{ name: 'store', about: '', failures: { count: 9, span_ms: 30_000, error: 'locked' } }];
  const { answer } = await examine(world.store, { vitals: { 'pillar-api': { flows } } });
  assert.match(answer, /: unknown\. Writes to the store keep failing/u);
});

test('a restored master is a problem until it reports, however old the backup, but not in a rehearsal', async () => {
  await using world = await start();
  await report(world.store, 'east', 30 * DAY_MS);
  const store = await world.restore();
  await record(store, { masters: [{ id: 'east' }] });
  await listen(store, 3);
  await listen(store, 9);
  const { answer, text } = await examine(store);
  assert.match(text, /^now: The master east has stopped reporting.*restored/u);
  assert.match(answer, /: no\. The master east has stopped reporting\. .*address/u);
  const rehearsal = await examine(store, { isRehearsal: true });
  assert.deepEqual(rehearsal.problems, []);
  assert.match(rehearsal.answer, /: unknown\. .*rehearsal.*--production/u);
  await report(store, 'east');
  // A recovery that lacked --production serves its masters, and must not look finished.
  assert.match((await examine(store, { isRehearsal: true })).text, /rehearsal.*no hooks.*--production/u);
  assert.doesNotMatch((await examine(store)).text, /rehearsal/u);
  assert.equal((await examine(store)).answer, 'Salt gets pillars: yes.');
});

test('a report from just before the backup confirms nothing, and is missed within three minutes', async () => {
  await using world = await start();
  await report(world.store, 'east');
  const store = await world.restore();
  assert.match((await examine(store)).answer, /: unknown\. The master east has not reported since/u);
  await listen(store, 3);
  assert.match((await examine(store)).answer, /: no\. The master east has stopped reporting/u);
});

test('each outage gives its own cause, and one that Salt does not notice leaves the answer at yes', async () => {
  await using world = await start();
  await report(world.store, 'east');
  const failures = { count: 9, span_ms: 30_000, error: 'no' };
  const fillAudit = (bytes: number) => ({
    streams: [{ name: 'AUDIT', copies: 1, lastAtMs: 0, lastSeq: 0, bytes, maxBytes: 1e6, behind: [] }],
  });
  const cases: [Faults, RegExp][] = [
    [{ survey: fillAudit(960_000) }, /: yes\.$/u],
    [{ survey: fillAudit(999_500) }, /: no\. The stream AUDIT/u],
    [
      { vitals: { 'pillar-merger': { uses_salt_box: true, salt_box_fault: 'refused' } } },
      /: partly\. .* cannot answer Salt\.Box's masters/u,
    ],
    [{ down: ['pillar-merger'] }, /: no\. pillar-merger does not answer\. If it has stopped/u],
    [{ down: ['crypto-kms'] }, /: partly\. crypto-kms does not answer/u],
    [{ down: ['audit-sink', 'hook-runner'] }, /: yes\.$/u],
    [{ vitals: { 'pillar-merger': { bridge_fault: 'refused' } } }, /: no\. .* cannot use Redis/u],
    [{ vitals: { 'pillar-merger': { merge_fault: 'locked' } } }, /: no\. .* cannot merge: locked/u],
    [
      { vitals: { 'pillar-merger': { merge_fault: 'late' } }, survey: { storageFailure: 'EVENTS: late' } },
      /: no\. A NATS stream is not responding\. .*systemctl restart colonnade-nats/u,
    ],
    [
      { vitals: { 'pillar-api': { unanswered: [{ stream: 'AUDIT', sent_at_ms: 1 }] } } },
      /: no\. NATS stores nothing in AUDIT/u,
    ],
    [
      { vitals: { 'pillar-merger': { flows: [{ name: 'merges', about: 'east', failures }] } } },
      /: no\. Merges for the master east keep failing/u,
    ],
  ];
  for (const [faults, answer] of cases) assert.match((await examine(world.store, faults)).answer, answer);
});

test('a full disk is one problem, and a single host is promised no standby', async () => {
  await using world = await start();
  const disks = [{ folder: '/var/lib/colonnade', free_bytes: 0, total_bytes: 2 ** 30 }];
  const hook_runner = { role: 'standby', can_lead: true, hooks_digest: '' } as const;
  const withoutLeader = { down: ['hook-runner'], vitals: { 'hook-runner': { hook_runner } } };
  assert.doesNotMatch((await examine(world.store, withoutLeader)).text, /standby/u);
  const { answer, problems } = await examine(world.store, {
    down: ['hook-runner'],
    vitals: {
      'pillar-api': { disks, unanswered: [{ stream: 'AUDIT', sent_at_ms: 1 }] },
      'crypto-kms': { disks },
      'audit-sink': { disks },
      'hook-runner': { disks, hook_runner },
    },
  });
  assert.deepEqual(
    problems.map(({ title }) => title),
    ['The disk of a has 0 MiB free'],
  );
  assert.match(answer, /: no\. The disk of a has 0 MiB free\. Free up space[^.]*\.$/u);
});

test('a zeroed page in the store is urgent, and suggests a restore', async () => {
  await using world = await start();
  await writeTick(world.store, putMinion('east', 'web'));
  const { path } = world;
  await world.store[Symbol.asyncDispose]();
  const db = new DatabaseSync(path);
  const { rootpage } = db.prepare("SELECT rootpage FROM sqlite_schema WHERE name = 'minions'").get() ?? {};
  const size = Number(db.prepare('PRAGMA page_size').get()?.page_size);
  db.close();
  await writeFile(
    path,
    (await readFile(path)).fill(0, (Number(rootpage) - 1) * size, Number(rootpage) * size),
  );
  await using store = await openSqliteStore({ path });
  await assert.rejects(store.getMinion('east', 'web'), /corrupt/u);
  const vitals = { 'pillar-merger': { is_store_corrupt: store.isCorrupt?.(), merge_fault: 'corrupt' } };
  const { answer, text } = await examine(store, { vitals });
  assert.match(text, /^now: The store is corrupt\. .*colonnade backup restore/mu);
  assert.match(answer, /: no\. The store is corrupt\. .*colonnade backup restore/u);

  // After a restart, or if no request reads that page, only the backup finds it.
  const describeFailedBackup = async (reason: string) => {
    const lastBackup = { sinceMs: Date.now(), exists: true, runFailure: { at: 'noon', reason } };
    const notes = { certificates: [], placement: [], minimums: {}, lastBackup };
    return (await examine(store, { survey: { notes } })).text;
  };
  const reason = await snapshotStore({ kind: 'sqlite', path }, `${path}.copy`).then(String, String);
  const urgent = /^now: The store is corrupt/mu;
  assert.match(await describeFailedBackup(reason), urgent);
  assert.doesNotMatch(await describeFailedBackup(`/b failed the check of the estate: ${reason}`), urgent);
  assert.doesNotMatch(await describeFailedBackup('the disk is full'), urgent);
});

test('a master that knows only some of the hosts is named, also after the store was copied', async () => {
  await using world = await start();
  const members = ['a', 'b', 'c'].map((host) => ({
    kind: 'Sentinel',
    address: `${host}:26379`,
    fault: null,
  }));
  const cluster = { vitals: { 'pillar-merger': { members } } };
  const setup = { module_version: '1', findings: [] };
  await report(world.store, 'east', 0, { ...setup, redis: { address: 'a:6379' } });
  assert.equal((await examine(world.store)).text, '');
  const store = await world.restore();
  const describe = async (sentinels?: string[]) => {
    await report(store, 'east', 0, { ...setup, ...(sentinels && { redis: { sentinels } }) });
    return (await examine(store, cluster)).text;
  };
  assert.match(
    (await examine(store, cluster)).text,
    /^soon: The master east knows only some of the hosts\. .*a:6379.*colonnade deploy master east/u,
  );
  assert.match(await describe(['a:26379', 'b:26379', 'old:26379']), /^soon: .* lacks c:26379/u);
  assert.equal(await describe(['c:26379', 'b:26379', 'a:26379']), '');
  assert.equal(await describe(['x:1', 'y:1', 'z:1']), '', 'other names for the same hosts');
  assert.match(await describe(), /^The master east .* too old to say/u);
});
