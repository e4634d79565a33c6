import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { type TestContext, test } from 'node:test';
import { startCall } from '@colonnade/contracts';
import { type Mutation, openEstateReader, openEstateStore } from '@colonnade/estate-store';
import { type EstateLookup, planMerge } from '@colonnade/merge';
import { tempDir } from '@colonnade/test-support/temp';
import type { ValueObject } from '@colonnade/value';
import { planAndCompareGrains } from './compare-grains.ts';
import { compilePillars } from './compile.ts';
import { createEstateCache } from './estate-cache.ts';
import { explainMerge } from './explain.ts';
import { planLookup } from './lookups/plan.ts';

const UNKNOWN = { code: 'value_invalid', message: /rule of safe .* grain site is unknown\. Add site to/u };
const RULE = JSON.stringify({ not: { field: 'properties.grains.site', op: 'eq', value: 'dmz' } });

const toFacts = (grains: ValueObject) => ({
  agent_type: 'salt',
  os: {},
  ips: [],
  roles: [],
  properties: { grains },
});
const toRequest = (master: string) => ({ master, minionId: 'web', pillarenv: 'auto', tokenId: undefined });

/** Each master has a minion `web` without a site, which the rule has added. Only `sends` has one with a site too. */
async function openEstate(t: TestContext, { isMigrated }: { isMigrated: boolean }) {
  const resources = new AsyncDisposableStack();
  t.after(() => resources.disposeAsync());
  const path = `${resources.use(await tempDir('unknown-grains')).path}/estate.sqlite`;
  const location = { kind: 'sqlite', path } as const;
  const expect = 'absent';
  const mutations: Mutation[] = [
    {
      kind: 'collection.put',
      expect,
      record: { id: 'safe', name: 'safe', parentId: undefined, owner: 'ann' },
    },
    { kind: 'collection.rule', expect: undefined, id: 'safe', rule: RULE },
    ...['sends', 'mute'].flatMap((master): Mutation[] => [
      {
        kind: 'master.put',
        expect,
        record: { id: master, envs: [], tokenIds: [], onUnknownMinion: 'refuse' },
      },
      {
        kind: 'minion.put',
        expect,
        record: { master, id: 'web', collections: [], registeredBy: 'ann' },
        byRule: ['safe'],
      },
      { kind: 'inventory.put', expect, record: { master, id: 'web', facts: toFacts({}) } },
    ]),
    { kind: 'inventory.put', expect, record: { master: 'sends', id: 'db', facts: toFacts({ site: 'dmz' }) } },
  ];
  {
    await using store = await openEstateStore(location);
    for (const mutation of mutations)
      await store.write({ mutations: [mutation], events: [], by: 'ann', atMs: 0 });
  }
  if (!isMigrated) {
    using db = new DatabaseSync(path);
    db.exec('ALTER TABLE repositories DROP COLUMN hidden_pids');
    db.exec(
      'DROP TABLE metadata; DROP TABLE secret_uses; DROP TABLE kept_places; ALTER TABLE outbox DROP COLUMN trace; UPDATE meta SET schema_version = 10',
    );
  }
  const reader = resources.use(await openEstateReader(location));
  const estate = createEstateCache({ reader, mode: 'on', maxBytes: 2 ** 20, readTimeoutMs: 60_000 });
  const read = async <T>(compute: Parameters<typeof estate.read<T>>[1]) =>
    (await estate.read(startCall(60_000), compute)).result;
  return { location, read, deps: { estate, policy: 'entitled' } as const };
}

test('a pillar, a lookup, a generation and an explanation fail alike', async (t) => {
  const { read, deps } = await openEstate(t, { isMigrated: true });
  const request = toRequest('mute');
  await assert.rejects(
    read((view) => planMerge(view, request, 'entitled')),
    UNKNOWN,
  );
  await assert.rejects(
    read((view) => planLookup(view, request, 'entitled', ['key'])),
    UNKNOWN,
  );
  const minion = { master: 'mute', minion_id: 'web' };
  const [item] = (
    await compilePillars({ minions: [minion] }, { ...deps, getSecretUses: async () => [] }, startCall(60_000))
  ).items;
  assert.match(item?.ok === false ? item.error.message : '', UNKNOWN.message);
  const explain = (fields: object) =>
    explainMerge({ ...minion, pillarenv: 'auto', ...fields }, deps, startCall(60_000));
  await assert.rejects(explain({}), UNKNOWN);
  assert.match((await explain({ collections: ['safe'] })).scopes.join(), /safe/u);
});

test('a host whose request supplies the unknown grain is asked for its inventory', async (t) => {
  const { read } = await openEstate(t, { isMigrated: true });
  const ask = (grains: ValueObject, names: string[]) => {
    const sent = JSON.stringify({ facts: toFacts(grains), names, is_sender: false });
    const request = { ...toRequest('mute'), grains: sent };
    const plan = (view: EstateLookup) => planMerge(view, request, 'entitled');
    return read((view) => planAndCompareGrains(view, request, plan));
  };
  await assert.rejects(ask({}, ['zone']), UNKNOWN);
  for (const grains of [{}, { site: 'dmz' }, { site: 'ber' }] as Record<string, string>[])
    await assert.rejects(ask(grains, ['site']), { code: 'precondition_failed' });
});

test('no grain is unknown until the store is migrated, which a running merger notices', async (t) => {
  const { read, location } = await openEstate(t, { isMigrated: false });
  const plan = async (master: string) =>
    (await read((view) => planMerge(view, toRequest(master), 'entitled'))).kind;
  assert.deepEqual([await plan('sends'), await plan('mute')], ['merged', 'merged']);
  await using _migrated = await openEstateStore(location);
  assert.equal(await plan('sends'), 'merged');
  await assert.rejects(plan('mute'), UNKNOWN);
});
