import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import type { Mutation } from '@colonnade/estate-store';
import { actor, openEstate, toCollection, toInventory, toMinion } from '../../../test/rule-estate.ts';
import { previewRule } from '../../minions/membership/preview.ts';

const IDS = Array.from({ length: LIMITS.collectionsPerMinion }, (_, i) => `c${i}`);
const BASE = [{ kind: 'master', id: 'm' }, ...IDS.map((id) => ({ kind: 'collection', id, name: id }))];
const IS_WEB = { field: 'minion_id', op: 'eq', value: 'web' } as const;
const REFUSAL = /m\/web would be in more than 64 collections/u;

const putWeb = (collections: readonly string[]) => {
  const record = { master: 'm', id: 'web', collections, registeredBy: 'ann' };
  const mutations: Mutation[] = [{ kind: 'minion.put', expect: undefined, record }];
  return { door: 'membership', actor, mutations } as const;
};

test('a rule or a membership is refused if a minion has no room for it', async (t) => {
  const { store, estate, importRecords, setRule } = await openEstate(t, [
    ...BASE,
    toCollection(),
    toMinion('web', IDS),
  ]);
  await assert.rejects(setRule(IS_WEB), REFUSAL);
  await assert.rejects(importRecords(toCollection(IS_WEB)), REFUSAL);
  assert.match(String((await previewRule(estate, 'ann', 'safe', IS_WEB)).warnings), REFUSAL);

  await importRecords(toCollection(IS_WEB), toMinion('web', IDS.slice(1)));
  assert.deepEqual((await store.getMinion('m', 'web'))?.byRule, ['safe']);
  await assert.rejects(estate.submit(putWeb(IDS)), REFUSAL);
  await estate.submit(putWeb([...IDS.slice(1), 'safe']));
});

test('a minion that is already over the limit can be restored, changed and fixed', async (t) => {
  const records = [...BASE, toCollection(IS_WEB), toMinion('web', IDS)];
  const { estate, importRecords, exportRecords, setRule } = await openEstate(t, records);
  const exported = await exportRecords();
  await estate.submit(putWeb(IDS.toReversed()));
  await setRule({ ...IS_WEB, op: 'glob', value: undefined, pattern: 'w*' });
  await assert.rejects(importRecords({ ...toCollection(IS_WEB), id: 'more', name: 'more' }), REFUSAL);
  await setRule({ ...IS_WEB, value: 'db' });
  assert.match(JSON.stringify((await importRecords(...exported)).warnings), REFUSAL);
});

test('an inventory is stored although it exceeds the limit, and refreshes its minion', async (t) => {
  const rule = { field: 'hostname', op: 'eq', value: 'full' };
  const { store, estate } = await openEstate(t, [
    ...BASE,
    toCollection(rule),
    toMinion('web', IDS),
    toInventory('web', {}),
  ]);
  const listEvents = async (hostname: string) => {
    const record = { master: 'm', id: 'web', facts: { hostname } };
    const mutations: Mutation[] = [{ kind: 'inventory.put', expect: undefined, record }];
    const { clock } = await estate.submit({ door: 'inventory', actor, mutations });
    const events = (await store.readOutbox(200)).filter(({ tick }) => tick === clock.tick);
    return events.map(({ type }) => type).join();
  };
  assert.equal(await listEvents('other'), '');
  assert.equal(await listEvents('full'), 'minion.updated');
  assert.equal(await listEvents('full'), '');
  assert.equal(await listEvents('other'), 'minion.updated');
});

test('narrowing a rule refreshes the minion that had no room for it', async (t) => {
  const { store, setRule } = await openEstate(t, [...BASE, toCollection(IS_WEB), toMinion('web', IDS)]);
  const { clock } = await setRule({ ...IS_WEB, value: 'db' });
  const events = (await store.readOutbox(200)).filter(({ tick }) => tick === clock.tick);
  assert.ok(events.some(({ type }) => type === 'minion.updated'));
});
