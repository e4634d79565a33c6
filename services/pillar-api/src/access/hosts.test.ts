import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  createPillar,
  openTestEstate,
  putCollection,
  putMasterEnvs,
  putMinion,
} from '../../test/narrow-estate.ts';
import { createReferenceCache } from '../effects/reference-cache.ts';
import { readCarriers } from './carriers.ts';
import { createHostSearch } from './hosts.ts';

test("the search for a collection's pillar reads other minions only if they could get its scope", async (t) => {
  await using estate = await openTestEstate();
  const { store } = estate;
  const creation = createPillar('eu', 'motd', 1);
  await estate.write([
    putMasterEnvs([], 'absent'),
    putCollection('eu', undefined, 'absent'),
    putCollection('web', 'eu', 'absent'),
    putMinion('a.example', ['web'], 'absent'),
    putMinion('b.example', [], 'absent'),
    creation,
  ]);
  const pillar = await store.getPillar(creation.record.pid);
  assert.ok(pillar);
  const carriers = await readCarriers({ store, references: createReferenceCache(store) }, pillar);
  const listMinions = t.mock.method(store, 'listMinions');
  const search = async (isTrusting: boolean) => {
    listMinions.mock.resetCalls();
    const fleet = { collections: await store.listCollections(), masters: await store.listMasters() };
    const hosts = await Array.fromAsync(createHostSearch(store, fleet, pillar, carriers, isTrusting).scan());
    const pages = await Array.fromAsync(listMinions.mock.calls, ({ result }) => result);
    return { found: hosts.length, read: pages.flatMap((page) => page?.rows ?? []).length };
  };
  assert.deepEqual(await search(false), { found: 1, read: 1 });
  assert.deepEqual(await search(true), { found: 2, read: 2 });
  const rule = JSON.stringify({ field: 'properties.grains.site', op: 'eq', value: 'fra' });
  await estate.write([{ kind: 'collection.rule', id: 'web', rule, expect: undefined }]);
  assert.deepEqual(await search(false), { found: 2, read: 2 });
});
