import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Mutation } from '@colonnade/estate-store';
import { fromPlain } from '@colonnade/value';
import { actor, openEstate, toCollection, toInventory, toMinion } from '../../../test/rule-estate.ts';
import { previewMemberships, previewRule } from '../../minions/membership/preview.ts';

const NOT_DMZ = { not: { field: 'properties.grains.site', op: 'eq', value: 'dmz' } } as const;
const REFUSAL = /pillars would fail: the rule of safe matches m\/web only because the grain site is unknown/u;
const FLEET = [
  { kind: 'master', id: 'm' },
  ...['web', 'siteless', 'dmz', 'mute'].map((id) => toMinion(id)),
  toInventory('web', { hostname: 'web' }),
  toInventory('siteless', { absent_grains: ['site'] }),
  toInventory('dmz', { properties: { grains: { site: 'dmz' } } }),
];

test('every route refuses a rule that would fail a registered minion', async (t) => {
  const { store, estate, findPlanProblems, importRecords, setRule } = await openEstate(t, [
    ...FLEET,
    toCollection(),
  ]);
  for (const fields of [{}, { proposal: {} }, { actor: { ...actor, force: true } }])
    await assert.rejects(setRule(NOT_DMZ, fields), { reason: 'unknown_grain', message: REFUSAL });
  await assert.rejects(importRecords(toCollection(NOT_DMZ)), REFUSAL);
  assert.match(String((await previewRule(estate, 'ann', 'safe', NOT_DMZ)).warnings), REFUSAL);
  assert.match(await findPlanProblems(toCollection(NOT_DMZ)), REFUSAL);
  assert.equal((await store.getCollection('safe'))?.rule, undefined);
});

test('a rule is accepted if the unknown grain adds nobody, or the same import supplies it', async (t) => {
  const { store, importRecords, setRule } = await openEstate(t, [...FLEET, toCollection()]);
  const isWeb = { field: 'minion_id', op: 'eq', value: 'web' };
  for (const rule of [NOT_DMZ.not, { all: [NOT_DMZ, { not: isWeb }] }, { any: [NOT_DMZ, isWeb] }])
    await setRule(rule);
  await importRecords(toCollection(NOT_DMZ), toMinion('web', ['safe']));
  await importRecords({ ...toCollection(), rule: null }, toMinion('web'));
  await importRecords(toCollection(NOT_DMZ), toInventory('web', { absent_grains: ['site'] }));
  assert.deepEqual((await store.getMinion('m', 'web'))?.byRule, ['safe']);
});

test('an estate with a failing minion can be imported again, and its rule can be fixed in steps', async (t) => {
  const records = [...FLEET, toCollection(NOT_DMZ)];
  const { estate, importRecords, setRule } = await openEstate(t, records);
  await importRecords(...records);
  await setRule({ all: [NOT_DMZ, { field: 'master', op: 'eq', value: 'm' }] });
  const notInZone = { field: 'properties.grains.zone', op: 'absent' };
  await assert.rejects(setRule({ all: [NOT_DMZ, notInZone] }), /because the grain zone is unknown/u);

  const preview = async (collections: string[]) =>
    String(
      (await previewMemberships(estate, 'ann', { master: 'm', minion_id: 'web' }, collections)).warnings,
    );
  assert.match(await preview([]), /its pillar would fail: the rule of safe/u);
  assert.equal(await preview(['safe']), '');
});

test('an inventory that ends or causes a failure refreshes its minion', async (t) => {
  const { store, estate } = await openEstate(t, [...FLEET, toCollection(NOT_DMZ)]);
  const listEvents = async (facts: object) => {
    const record = { master: 'm', id: 'web', facts: fromPlain(facts) };
    const mutations: Mutation[] = [{ kind: 'inventory.put', expect: undefined, record }];
    const { clock } = await estate.submit({ door: 'inventory', actor, mutations });
    const events = (await store.readOutbox(100)).filter(({ tick }) => tick === clock.tick);
    return events.map(({ type }) => type).join();
  };
  assert.equal(await listEvents({ hostname: 'other' }), '');
  assert.equal(await listEvents({ absent_grains: ['site'] }), 'minion.updated');
  assert.equal(await listEvents({ properties: { grains: { site: 'ber' } } }), '');
  assert.equal(await listEvents({}), 'minion.updated');
});

const excludeDmzBy = (field: string) => ({ not: { ...NOT_DMZ.not, field } });

test('a rule cannot exclude by a property that no inventory has', async (t) => {
  const racked = toInventory('web', { properties: { rack: { row: 4 } } });
  const { store, importRecords, setRule } = await openEstate(t, [...FLEET, toCollection()]);
  await importRecords(racked);
  for (const field of ['properties.site', 'properties.grain.site', 'properties.Site'])
    for (const rule of [excludeDmzBy(field), { field, op: 'absent' }])
      await assert.rejects(
        setRule(rule),
        /no inventory has this field.*Did you mean properties.grains.site\?/u,
      );
  await assert.rejects(setRule(excludeDmzBy('properties.rack.rwo')), /Did you mean properties.rack.row\?/u);
  await assert.rejects(importRecords(toCollection(excludeDmzBy('properties.zone'))), /no inventory has/u);
  assert.equal((await store.getCollection('safe'))?.rule, undefined);
  // A condition that is already stored is still new under `not`.
  await setRule(excludeDmzBy('properties.site').not);
  await assert.rejects(setRule(excludeDmzBy('properties.site')), /no inventory has/u);
});

test('a rule can exclude by a property that is rare, null, restored or already in use', async (t) => {
  const rule = excludeDmzBy('properties.zone');
  const { importRecords, setRule } = await openEstate(t, [toCollection(rule)]);
  await importRecords(...FLEET);
  await setRule({ all: [rule, { field: 'master', op: 'eq', value: 'm' }] });
  await importRecords(toInventory('web', { properties: { row: 4, quarantined: null } }));
  for (const field of ['properties.row', 'properties.quarantined', 'os.name'])
    await setRule(excludeDmzBy(field));
  await importRecords(...FLEET, toCollection(rule));
});

test('an export restores a rule on a property that no inventory has, even if no inventory changes', async (t) => {
  const rule = excludeDmzBy('properties.zone');
  const { store, importRecords, exportRecords, setRule } = await openEstate(t, [
    ...FLEET,
    toCollection(rule),
  ]);
  const exported = await exportRecords();
  await setRule({ field: 'master', op: 'eq', value: 'm' });
  const { warnings } = await importRecords(...exported);
  assert.match(JSON.stringify(warnings), /no inventory has this field/u);
  assert.match(String((await store.getCollection('safe'))?.rule), /zone/u);
});

test('a rule that only selects by a field that no inventory has gets a warning', async (t) => {
  const { estate } = await openEstate(t, [...FLEET, toCollection()]);
  const preview = async (field: string) =>
    String((await previewRule(estate, 'ann', 'safe', { field, op: 'exists' })).warnings);
  assert.match(await preview('properties.site'), /tests properties.site, but no inventory has this field/u);
  assert.match(await preview('properties.grains.zone'), /no inventory has this field.*inventory_grains/u);
  assert.doesNotMatch(await preview('properties.grains.site'), /no inventory/u);
});
