import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createPillar, openTestEstate } from '../../test/narrow-estate.ts';
import { readScopesCached } from './scope-cache.ts';

test('a large scope is read again only after a process has changed it', async (t) => {
  await using estate = await openTestEstate();
  await estate.write(Array.from({ length: 200 }, (_, i) => createPillar('base', `key${i}`, i)));
  const snapshot = t.mock.method(estate.store, 'snapshot');
  const read = async (...names: string[]) => {
    snapshot.mock.resetCalls();
    const scopes = await readScopesCached(estate.store, names);
    return {
      sizes: names.map((name) => scopes.get(name)?.length),
      queried: [...new Set(snapshot.mock.calls.flatMap((call) => call.arguments[0].scopes))].sort(),
    };
  };
  assert.deepEqual(await read('base', 'dev'), { sizes: [200, 0], queried: ['base', 'dev'] });
  await estate.write([createPillar('dev', 'one', 1)]);
  assert.deepEqual(await read('base', 'dev'), { sizes: [200, 1], queried: ['dev'] });
  await estate.write([createPillar('base', 'one', 1)]);
  assert.deepEqual(await read('base'), { sizes: [201], queried: ['base'] });
  await estate.write([createPillar('base', 'two', 2)]);
  await read('dev');
  assert.deepEqual(await read('base'), { sizes: [202], queried: ['base'] });
});
