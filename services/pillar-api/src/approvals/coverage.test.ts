import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openTestEstate, putCollection, putMasterEnvs, putMinion } from '../../test/narrow-estate.ts';
import { describeCoverageChange } from './coverage.ts';

test('a change to a protection reads only the minions that it covered', async (t) => {
  await using estate = await openTestEstate();
  const { store } = estate;
  await estate.write([
    putMasterEnvs([], 'absent'),
    putCollection('eu', undefined, 'absent'),
    putCollection('web', 'eu', 'absent'),
    putCollection('db', 'eu', 'absent'),
    putMinion('web-1', ['web'], 'absent'),
    putMinion('db-1', ['db'], 'absent'),
    putMinion('other', [], 'absent'),
  ]);
  const listMinions = t.mock.method(store, 'listMinions');
  const describe = async (...[before, after]: (string | undefined)[]) => {
    listMinions.mock.resetCalls();
    const current = after === undefined ? undefined : { collection: after };
    const [note] = await describeCoverageChange(store, 'prod', { collection: before }, current);
    const pages = await Array.fromAsync(listMinions.mock.calls, ({ result }) => result);
    return { lost: note?.match(/[\w-]+(?=,|\.$)/gu), read: pages.flatMap((page) => page?.rows ?? []).length };
  };
  assert.deepEqual(await describe('eu', undefined), { lost: ['db-1', 'web-1'], read: 2 });
  assert.deepEqual(await describe('eu', 'web'), { lost: ['db-1'], read: 2 });
  assert.deepEqual(await describe(undefined, 'eu'), { lost: ['other'], read: 3 });
});
