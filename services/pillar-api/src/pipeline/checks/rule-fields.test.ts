import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openEstate, toCollection, toInventory, toMinion } from '../../../test/rule-estate.ts';

const SUBNET = '10.9.0.0/16';
const grains = {
  osrelease: '11',
  cpus: 2,
  load: 1.5,
  sizes: [1.5, 1],
  ipv4: ['10.9.0.1'],
  network: SUBNET,
  site: { zone: 'dmz' },
  public: true,
  legacy: 'True',
};
const FLEET = [
  { kind: 'master', id: 'm' },
  toMinion('web'),
  toInventory('web', {
    ips: ['10.9.0.1'],
    os: { version: '11' },
    properties: { grains },
    absent_grains: ['lab'],
  }),
];
const onGrain = (name: string, op: string, operand: object) => ({
  field: `properties.grains.${name}`,
  op,
  ...operand,
});
const IS_11 = { field: 'os.version', op: 'eq', value: 11 };
const IN_SUBNET = { field: 'ips', op: 'glob', pattern: SUBNET };
const DEAD_EXCLUSIONS: [rule: object, advice: RegExp][] = [
  [{ not: IN_SUBNET }, /10\.1\.0\.\*/u],
  [{ field: 'ips', op: 'ne', value: SUBNET }, /10\.1\.0\.\*/u],
  [{ not: onGrain('ipv4', 'like', { pattern: SUBNET }) }, /10\.1\.0\.\*/u],
  [{ ...IS_11, op: 'ne' }, /in quotes/u],
  [{ not: { any: [onGrain('osrelease', 'in', { values: [11, '22.04'] })] } }, /in quotes/u],
  [onGrain('cpus', 'ne', { value: '2' }), /without quotes/u],
  [onGrain('sizes', 'ne', { value: '2' }), /without quotes/u],
  [onGrain('public', 'ne', { value: 'true' }), /true or false/u],
  [{ not: onGrain('public', 'in', { values: ['Yes', 1] }) }, /true or false/u],
  [onGrain('legacy', 'ne', { value: true }), /in quotes/u],
  [onGrain('cpus', 'ne', { value: false }), /Write a number/u],
  [{ not: onGrain('cpus', 'glob', { pattern: '2*' }) }, /operator like/u],
  [{ not: onGrain('public', 'glob', { pattern: 'true' }) }, /operator like/u],
  [{ not: onGrain('public', 'like', { pattern: 'yes' }) }, /true or false/u],
  [
    { not: { any: ['yes', 'false'].map((pattern) => onGrain('public', 'like', { pattern })) } },
    /true or false/u,
  ],
  [{ not: onGrain('public', 'ge', { value: 1 }) }, /true or false/u],
  [onGrain('load', 'ne', { value: 2 }), /with a decimal point/u],
  [{ not: onGrain('load', 'in', { values: [2, 'unknown'] }) }, /with a decimal point/u],
  [{ not: onGrain('site.zoen', 'eq', { value: 'dmz' }) }, /Did you mean properties.grains.site.zone\?/u],
  [onGrain('site.area', 'absent', {}), /Check the name/u],
];

test('every route refuses an exclusion that can never match', async (t) => {
  const { store, importRecords, findPlanProblems, setRule } = await openEstate(t, [...FLEET, toCollection()]);
  for (const [rule, advice] of DEAD_EXCLUSIONS) {
    const refusal = new RegExp(`would exclude nobody.*${advice.source}`, 'u');
    await assert.rejects(setRule(rule), refusal);
    await assert.rejects(importRecords(toCollection(rule)), refusal);
  }
  for (const condition of [IN_SUBNET, { ...IS_11, value: 11n }])
    assert.match(await findPlanProblems(toCollection({ not: condition })), /would exclude nobody/u);
  // In a plan, a JavaScript number is a decimal.
  const problems = await findPlanProblems(toCollection(onGrain('cpus', 'ne', { value: 2 })));
  assert.match(problems, /without a decimal point/u);
  // This is how colonnade.export tests whether a grain is true.
  const isTrue = { all: [false, 0n, 0, ''].map((value) => onGrain('cpus', 'ne', { value })) };
  assert.equal(await findPlanProblems(toCollection(isTrue)), '');
  assert.equal((await store.getCollection('safe'))?.rule, undefined);
  // A condition that is already stored is still new under `not`.
  await setRule(IS_11);
  await assert.rejects(setRule({ not: IS_11 }), /would exclude nobody/u);
});

test('a condition is accepted if it can match, or if it only selects', async (t) => {
  const { setRule } = await openEstate(t, [...FLEET, toCollection()]);
  const differsFrom = (...values: unknown[]) => ({
    all: values.map((value) => ({ ...IS_11, op: 'ne', value })),
  });
  for (const rule of [
    IN_SUBNET,
    { not: { not: IS_11 } },
    { not: { ...IS_11, op: 'ne' } },
    { not: { ...IS_11, op: 'ge' } },
    differsFrom(11, '11'),
    differsFrom(false, 0, ''),
    onGrain('cpus', 'ne', { value: 'unknown' }),
    onGrain('public', 'ne', { value: true }),
    onGrain('public', 'ne', { value: 'unknown' }),
    onGrain('public', 'eq', { value: 'true' }),
    { not: onGrain('public', 'in', { values: [false, 0, ''] }) },
    { not: onGrain('legacy', 'in', { values: [true, 'True'] }) },
    { not: onGrain('network', 'glob', { pattern: SUBNET }) },
    { not: onGrain('osrelease', 'glob', { pattern: '1*' }) },
    { not: onGrain('cpus', 'like', { pattern: '2*' }) },
    onGrain('cpus', 'glob', { pattern: '2*' }),
    { not: onGrain('public', 'like', { pattern: 'True' }) },
    { not: { any: ['yes', 'true'].map((pattern) => onGrain('public', 'like', { pattern })) } },
    {
      not: { any: [onGrain('public', 'like', { pattern: '0' }), onGrain('public', 'eq', { value: false })] },
    },
    { not: onGrain('load', 'ge', { value: 2 }) },
    onGrain('load', 'ne', { value: 2.5 }),
    onGrain('cpus', 'ne', { value: 2.5 }),
    onGrain('sizes', 'ne', { value: 2 }),
    { not: onGrain('site.zone', 'eq', { value: 'dmz' }) },
    { not: onGrain('lab.zone', 'eq', { value: 'dmz' }) },
  ])
    await setRule(rule);
});

test('a stored exclusion that never matches can be extended, restored and approved', async (t) => {
  const rule = { all: DEAD_EXCLUSIONS.map(([exclusion]) => exclusion) };
  const { importRecords, exportRecords, setRule } = await openEstate(t, [...FLEET, toCollection(rule)]);
  const exported = await exportRecords();
  const onMaster = { field: 'master', op: 'eq', value: 'm' };
  await setRule({ all: [...rule.all, onMaster] });
  for (const restore of [
    () => importRecords(...exported),
    // `colonnade.export` translates a tree's conditions as they are, and sends inventories that may be unchanged.
    () => importRecords(...FLEET, toCollection(rule)),
    () => setRule(rule, { proposal: {} }),
  ]) {
    await setRule(onMaster);
    await restore();
  }
});

test('an export without inventories restores an exclusion that never matches', async (t) => {
  const { importRecords, exportRecords, setRule } = await openEstate(t, [toCollection()]);
  await setRule({ not: IS_11 }, { proposal: {} });
  const exported = await exportRecords();
  await setRule(IS_11);
  assert.match(JSON.stringify((await importRecords(...exported)).warnings), /never equal/u);
});
