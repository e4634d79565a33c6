import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import { joinOutline, minionEnv, type SentSecret, startCall } from '@colonnade/contracts';
import { type Mutation, openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import type { Value } from '@colonnade/value';
import { findMinionExposure } from './minion-exposure.ts';

const SEALED = { '!sealed': 'a'.repeat(12) };
const toTime = (ms: number) => new Date(ms).toISOString();
const buildRecord = (atMs: number, ...secrets: SentSecret[]) => ({
  resource: 'minions/secret',
  name: 'web',
  status: 200,
  at: toTime(atMs),
  secrets,
});
const buildGap = (atMs: number, reason: string, backend = 'file') => ({
  uri: `audit-sink:${backend}`,
  at: toTime(atMs),
  reason,
});

type Log = { lookups?: object[]; gaps?: object[]; page?: object };

/** Each pillar's pid is its name without the prefix, unless it is the minion's own. */
async function openEstate() {
  const resources = new AsyncDisposableStack();
  const dir = resources.use(await tempDir('exposure'));
  const store = resources.use(await openSqliteStore({ path: path.join(dir.path, 'estate.sqlite') }));
  const write = (atMs: number, ...mutations: Mutation[]) =>
    store.write({ by: 'ann', atMs, events: [], mutations });
  const seal = (value: Value) => joinOutline({ $enc: { kid: 'k', ct_b64: 'x' } }, { value, hidden: true });
  await write(
    0,
    {
      kind: 'master.put',
      expect: 'absent',
      record: { id: 'm', envs: [], tokenIds: [], onUnknownMinion: 'refuse' },
    },
    {
      kind: 'minion.put',
      expect: 'absent',
      record: { master: 'm', id: 'web', collections: [], registeredBy: 'ann' },
    },
  );
  return {
    create(atMs: number, pid: string, value: Value = SEALED, place: object = {}) {
      const address = {
        tgtType: 'root',
        tgtId: 'root',
        pillarenv: 'base',
        name: `colonnade_secret/${pid}`,
      } as const;
      const record = { pid, ...address, ...place, value: seal(value), isSecret: true };
      return write(atMs, { kind: 'pillar.create', record });
    },
    rotate: (atMs: number, pid: string) =>
      write(atMs, { kind: 'pillar.update', pid, expectTick: undefined, value: seal(SEALED), isSecret: true }),
    delete: (atMs: number, pid: string) => write(atMs, { kind: 'pillar.delete', pid, expectTick: undefined }),
    async list({ lookups = [], gaps = [], page = {} }: Log) {
      const request = async (_: unknown, { verb }: { verb: string }) => ({
        items: verb === 'gap' ? gaps : lookups,
        unverified: 0,
        ...page,
      });
      const deps = { store, bus: { request } as Pick<Bus, 'request'>, call: startCall(60_000) };
      const { findings, ...rest } = await findMinionExposure(deps, {
        master: 'm',
        id: 'web',
        collections: [],
      });
      return { rows: findings.map(({ pillar, reasons }) => `${pillar.pid} ${reasons}`).sort(), ...rest };
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

test("a lookup exposes its environment's values, what they refer to and what they override", async () => {
  await using estate = await openEstate();
  for (const pid of ['pay', 'pay;env=stage', 'pay;env=dev', 'mq', 'layers', 'unused'])
    await estate.create(10, pid);
  await estate.create(10, 'url', { key: SEALED, password: { '!secret-ref': 'colonnade_secret/mq' } });
  const own = {
    tgtType: 'minion',
    tgtId: 'web',
    pillarenv: minionEnv('web', 'm'),
    name: 'colonnade_secret/layers',
  };
  await estate.create(10, 'own', SEALED, own);
  await estate.create(10, 'stray', SEALED, { pillarenv: 'other' });
  await estate.create(20, 'mq;env=stage');
  await estate.rotate(40, 'mq;env=stage');
  const inStage = (name: string, pid = name) => ({ name, env: 'stage', pid });
  const sent = [inStage('pay', 'pay;env=stage'), inStage('url'), inStage('layers', 'own'), inStage('stray')];

  const refused = { ...buildRecord(30, { name: 'unused' }), status: 404 };
  const { rows, lookupSecrets } = await estate.list({ lookups: [buildRecord(30, ...sent), refused] });
  assert.deepEqual(rows, [
    'layers scope',
    'mq;env=stage referred',
    'own scope,looked-up',
    'pay;env=stage scope,looked-up',
    'stray former-scope,looked-up',
    'url scope,looked-up',
  ]);
  assert.equal(lookupSecrets, 10);

  // Until stage had its own value, the reference led to the shared one.
  const withShared = [...rows, 'mq referred'].sort();
  const early = [buildRecord(30, ...sent), buildRecord(15, inStage('url'))];
  assert.deepEqual((await estate.list({ lookups: early })).rows, withShared);
  const page = { coverage: { complete_since: toTime(35), kept_since: toTime(0) } };
  assert.deepEqual((await estate.list({ lookups: [buildRecord(30, ...sent)], page })).rows, withShared);

  const inBase = buildRecord(30, { name: 'pay', env: 'base', pid: 'pay' }, { name: 'url', pid: 'url' });
  assert.deepEqual((await estate.list({ lookups: [inBase] })).rows, [
    'mq referred',
    'pay scope,looked-up',
    'url scope,looked-up',
  ]);
});

test('a gap in the log exposes every lookup secret that existed at the time', async () => {
  await using estate = await openEstate();
  await estate.create(10, 'old');
  await estate.create(30, 'new');
  const pruned = (coverage: object) => ({ page: { coverage: { complete_since: toTime(50), ...coverage } } });
  const cases: [Log, string][] = [
    [{}, ''],
    [{ gaps: [buildGap(40, 'removed_by_rotation'), buildGap(40, 'backlog_limit', 'webhook')] }, ''],
    [{ gaps: [{ ...buildGap(40, 'file_gone'), cluster: 'c' }] }, ''],
    [pruned({ kept_since: toTime(0) }), ''],
    [{ gaps: [buildGap(20, 'lost_from_stream')] }, 'old scope'],
    [{ lookups: [buildRecord(20)] }, 'old scope'],
    [pruned({ kept_since: toTime(20) }), 'old scope'],
    [pruned({ kept_since: toTime(0), lookups_since: toTime(20) }), 'old scope'],
    [{ page: { oldest: toTime(20) } }, 'old scope'],
    [pruned({}), 'new scope,old scope'],
    [{ page: { unverified: 1 } }, 'new scope,old scope'],
    [{ page: { missing_files: 1 } }, 'new scope,old scope'],
    [{ page: { complete_until: toTime(5) } }, 'new scope,old scope'],
  ];
  for (const [log, expected] of cases) {
    const { rows, limits, lookupSecrets } = await estate.list(log);
    assert.deepEqual(
      [String(rows), /may lack some lookups/u.test(String(limits)), lookupSecrets],
      [expected, expected !== '', 2],
      JSON.stringify(log),
    );
  }
});

test('a secret that was sent and then deleted is named, unlike one that was only deleted', async () => {
  await using estate = await openEstate();
  for (const pid of ['pay;env=stage', 'mail', 'unused']) await estate.create(10, pid);
  const lookups = [
    buildRecord(20, { name: 'pay', env: 'stage', pid: 'pay;env=stage' }, { name: 'mail', pid: 'mail' }),
  ];
  assert.doesNotMatch(String((await estate.list({ lookups })).limits), /deleted/u);
  for (const pid of ['pay;env=stage', 'unused']) await estate.delete(30, pid);
  const { rows, limits } = await estate.list({ lookups });
  assert.deepEqual(rows, ['mail scope,looked-up']);
  assert.match(String(limits), /has since been deleted.*: pay in stage\.$/u);
});
