// Writing straight to the store stands for a process that crashed before it could update the memberships.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Mutation } from '@colonnade/estate-store';
import { mockClocks } from '@colonnade/test-support/mock-clocks';
import type { Estate } from '../src/estate/estate.ts';
import type { ChangeRequest } from '../src/estate/pipeline-types.ts';
import { createMembershipRepair } from '../src/minions/membership/repair.ts';
import { openTestEstate, putCollection, putInventory, putMasterEnvs, putMinion } from './narrow-estate.ts';

const MINIONS = ['a.example', 'b.example', 'c.example'];

function setRule(id: string, site: string | undefined): Mutation {
  const text = site && JSON.stringify({ field: 'properties.grains.site', op: 'eq', value: site });
  return { kind: 'collection.rule', id, rule: text, expect: undefined };
}

/** `a` is in Frankfurt, and the others are in Amsterdam. */
async function openRepair(t: TestContext) {
  mockClocks(t);
  const { store, write, [Symbol.asyncDispose]: close } = await openTestEstate();
  t.after(close);
  await write([
    putMasterEnvs([], 'absent'),
    putCollection('db', undefined, 'absent'),
    putCollection('web', undefined, 'absent'),
  ]);
  await write(
    MINIONS.flatMap((id, i) => [
      putMinion(id, [], 'absent'),
      putInventory(id, { site: i === 0 ? 'fra' : 'ams' }, 'absent'),
    ]),
  );
  await write([setRule('db', 'ams')]);
  const submit = t.mock.fn(({ mutations }: ChangeRequest) => write(mutations));
  const readKeys: string[] = [];
  const pickInventories: typeof store.pickInventories = (keys) => {
    readKeys.push(...keys);
    return store.pickInventories(keys);
  };
  const estate = { store: { ...store, pickInventories }, submit } as unknown as Estate;
  const repair = createMembershipRepair(estate, () => {});
  /** Returns each minion's memberships after a run, and the minions whose inventories it read. */
  const run = async () => {
    await repair.run();
    const minions = await Promise.all(MINIONS.map((id) => store.getMinion('m', id)));
    return { byRule: minions.map((minion) => minion?.byRule?.join() ?? ''), read: readKeys.splice(0) };
  };
  assert.deepEqual((await run()).byRule, ['', 'db', 'db']);
  // Let it see its own writes.
  await run();
  return { write, submit, run, ask: repair.requestFullCheck };
}

test('it finishes a rule that was set, changed, changed back or removed', async (t) => {
  const { write, run } = await openRepair(t);
  await write([setRule('web', 'fra')]);
  assert.deepEqual((await run()).byRule, ['web', 'db', 'db']);
  await write([setRule('web', 'ams')]);
  assert.deepEqual((await run()).byRule, ['', 'db,web', 'db,web']);
  await write([setRule('web', 'fra')]);
  await write([
    { kind: 'minion.ruled', master: 'm', id: 'a.example', expect: undefined, collections: ['web'] },
  ]);
  await write([setRule('web', 'ams')]);
  assert.deepEqual((await run()).byRule, ['', 'db,web', 'db,web']);
  await write([setRule('db', undefined)]);
  assert.deepEqual((await run()).byRule, ['', 'web', 'web']);
});

test('it finishes an import that wrote one rule, and a minion that only another rule concerns', async (t) => {
  const { write, run } = await openRepair(t);
  await write([setRule('web', 'nyc'), putInventory('a.example', { site: 'ams' })]);
  assert.deepEqual((await run()).byRule, ['db', 'db', 'db']);
});

test('a minute after a rule change, it checks only the minions that were written since', async (t) => {
  const { write, run } = await openRepair(t);
  await write([setRule('web', 'nyc')]);
  assert.equal((await run()).read.length, MINIONS.length);
  await write([putInventory('a.example', { site: 'nyc' })]);
  assert.deepEqual((await run()).read, []);
  t.mock.timers.tick(60_000);
  const { byRule, read } = await run();
  assert.deepEqual([byRule, new Set(read)], [['web', 'db', 'db'], new Set(['m/a.example'])]);
  t.mock.timers.tick(60_000);
  assert.deepEqual((await run()).read, []);
});

test('another rule change does not make it forget the minions that were written before', async (t) => {
  const { write, run } = await openRepair(t);
  await write([setRule('web', 'nyc')]);
  await run();
  await write([putInventory('a.example', { site: 'nyc' })]);
  await run();
  await write([setRule('db', undefined)]);
  assert.deepEqual((await run()).byRule, ['web', '', '']);
});

test('it checks all minions when asked, and tries again after a failure', async (t) => {
  const { write, submit, run, ask } = await openRepair(t);
  const failOnce = async () => {
    submit.mock.mockImplementationOnce(() => Promise.reject(new Error('the store is down')));
    await assert.rejects(run(), /the store is down/u);
  };
  await write([putInventory('a.example', { site: 'ams' })]);
  ask();
  await failOnce();
  assert.deepEqual((await run()).byRule, ['db', 'db', 'db']);
  await write([setRule('web', 'ams')]);
  await failOnce();
  assert.deepEqual((await run()).byRule, ['db,web', 'db,web', 'db,web']);
});
