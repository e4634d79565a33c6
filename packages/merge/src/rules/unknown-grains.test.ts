import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { type InventoryFacts, withAbsentGrains } from '@colonnade/contracts';
import type { ValueObject } from '@colonnade/value';
import { findUndecidedMemberships } from './unknown-grains.ts';

const onGrain = (name: string, op = 'eq') => ({
  field: `properties.grains.${name}`,
  op,
  ...(op !== 'absent' && op !== 'exists' && { value: 'dmz' }),
});
const fromMaster = (grains: ValueObject = {}): InventoryFacts => ({
  agent_type: 'salt',
  os: {},
  ips: [],
  roles: [],
  properties: { grains },
});
const NOT_DMZ = { not: onGrain('site') };
const IS_WEB = { field: 'minion_id', op: 'eq', value: 'web' };

function listUnknown(rule: object, readFacts: () => InventoryFacts | undefined = fromMaster): string {
  const collections = new Map([['safe', { rule: JSON.stringify(rule) }]]);
  return findUndecidedMemberships({ master: 'm', id: 'web', byRule: ['safe'] }, collections, readFacts)
    .flatMap(({ grains }) => grains)
    .join();
}

test('a membership is undecided only if an unknown grain makes the rule match', () => {
  for (const [rule, expected] of [
    [NOT_DMZ, 'site'],
    [onGrain('site', 'absent'), 'site'],
    [{ not: onGrain('site', 'exists') }, 'site'],
    [{ not: onGrain('site', 'ne') }, 'site'],
    [{ not: onGrain('rack.row') }, 'rack'],
    [{ not: { any: [onGrain('site'), onGrain('zone')] } }, 'site,zone'],
    [{ all: [IS_WEB, NOT_DMZ] }, 'site'],
    [{ any: [{ not: IS_WEB }, NOT_DMZ] }, 'site'],
    [{ all: [{ any: [IS_WEB, { not: onGrain('zone') }] }, NOT_DMZ] }, 'site'],
    // The minion is a member whatever the grain is.
    [{ any: [IS_WEB, NOT_DMZ] }, ''],
    // The minion stays out.
    [{ all: [{ not: IS_WEB }, NOT_DMZ] }, ''],
    [{ all: [onGrain('zone'), NOT_DMZ] }, ''],
    [onGrain('site'), ''],
    [onGrain('site', 'ne'), ''],
    [{ not: NOT_DMZ }, ''],
    [{ not: onGrain('site', 'absent') }, ''],
    [{ not: { field: 'properties.rack', op: 'exists' } }, ''],
  ] as const)
    assert.equal(listUnknown(rule), expected, JSON.stringify(rule));
});

test('a grain is known if the inventory has it, or names it as absent', () => {
  for (const facts of [
    fromMaster({ site: 'ber' }),
    fromMaster({ site: null }),
    withAbsentGrains(fromMaster(), ['site']),
    { absent_grains: ['site'] },
    undefined,
  ])
    assert.equal(
      listUnknown(NOT_DMZ, () => facts),
      '',
    );
  assert.equal(
    listUnknown({ not: onGrain('rack.row') }, () => fromMaster({ rack: {} })),
    '',
  );
  assert.equal(
    listUnknown(NOT_DMZ, () => withAbsentGrains(fromMaster(), ['zone'])),
    'site',
  );
});

test("the Salt module's standard grains are known in a master's inventory, but not in another program's", () => {
  const source = new URL('../../../../infra/salt/colonnade_salt/lib/inventory.py', import.meta.url);
  const lines = readFileSync(source, 'utf8').match(/^STANDARD_GRAINS .*/gmu) ?? [];
  const names = lines.join().match(/(?<=")\w+(?=")/gu) ?? [];
  assert.equal(names.length, 11);
  for (const name of names) {
    const rule = { not: onGrain(name) };
    assert.deepEqual([listUnknown(rule), listUnknown(rule, () => ({ hostname: 'web' }))], ['', name]);
  }
});

test('a rule that no missing grain can satisfy reads no inventory', () => {
  assert.equal(
    listUnknown({ all: [onGrain('site'), { not: IS_WEB }] }, () => assert.fail()),
    '',
  );
});
