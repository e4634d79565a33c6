import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LOOKUP_PILLAR_PREFIX } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { createPillar, openTestEstate } from '../../test/narrow-estate.ts';
import { createFaultyLookupSecretFinder } from './faulty-lookup-secrets.ts';

test('only the lookup secrets that have changed or were faulty are read again', async () => {
  await using estate = await openTestEstate();
  const { store, write } = estate;
  const readNames: string[] = [];
  const note = (pillars: readonly { name: string }[]) => readNames.push(...pillars.map(({ name }) => name));
  const find = createFaultyLookupSecretFinder({
    ...store,
    async snapshot(query) {
      const snapshot = await store.snapshot(query);
      note([...snapshot.scopes.values()].flat());
      return snapshot;
    },
    async pickPillars(selector) {
      const pillars = await store.pickPillars(selector);
      note(pillars);
      return pillars;
    },
  } satisfies EstateStore);
  const findNames = async () => (await find()).map(({ pillar }) => pillar.name).sort();
  const a = `${LOOKUP_PILLAR_PREFIX}a`;
  const b = `${LOOKUP_PILLAR_PREFIX}b`;
  const first = createPillar('base', a, 'visible');
  await write([first, createPillar('base', 'old', 1)]);
  assert.deepEqual(await findNames(), [a]);

  await write([createPillar('base', b, 'visible'), createPillar('base', 'new', 1)]);
  assert.deepEqual(await findNames(), [a, b]);
  assert.deepEqual(readNames, [a, b]);

  await write([{ kind: 'pillar.delete', pid: first.record.pid, expectTick: undefined }]);
  assert.deepEqual(await findNames(), [b]);
});
