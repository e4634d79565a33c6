import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { SERVICES_MASTER, serviceTarget, startCall } from '@colonnade/contracts';
import { fromPlain } from '@colonnade/value';
import {
  createPillar,
  openTestEstate,
  putCollection,
  putMasterEnvs,
  putMinion,
} from '../../test/narrow-estate.ts';
import { createAffectedMinionsBusRoute } from './list-affected.ts';
import { createReferenceCache } from './reference-cache.ts';

test("a page of affected minions gets each one's facts from a single read", async (t) => {
  await using estate = await openTestEstate();
  const { store } = estate;
  const facts = fromPlain({ hostname: 'shop', roles: ['web'] });
  await estate.write([
    putMasterEnvs([], 'absent'),
    putMinion('a', [], 'absent'),
    putMinion('b', [], 'absent'),
    { kind: 'inventory.put', expect: 'absent', record: { master: 'm', id: 'b', facts } },
  ]);
  const reads = [t.mock.method(store, 'getInventory'), t.mock.method(store, 'pickInventories')];
  const uses = { voidIfDoubtful: () => assert.fail('no secret has changed') };
  const route = createAffectedMinionsBusRoute({ store, references: createReferenceCache(store), uses });
  assert.deepEqual(await route.handle({ touched: { kind: 'all' }, limit: 10 }, startCall(30_000)), {
    minions: [
      { master: 'm', id: 'a', hostname: 'a', agent_type: 'salt', roles: [] },
      { master: 'm', id: 'b', hostname: 'shop', agent_type: 'salt', roles: ['web'] },
    ],
  });
  assert.deepEqual(
    reads.map(({ mock }) => mock.callCount()),
    [0, 1],
  );
});

test('a changed technique affects the minions with its directive, but no service', async () => {
  await using estate = await openTestEstate();
  const { store } = estate;
  const directive = createPillar('web', 'directive/a', { technique: 'banner/1' });
  const service = { master: SERVICES_MASTER, id: 'shop', collections: ['web'], registeredBy: 'ann' };
  await estate.write([
    putMasterEnvs([], 'absent'),
    putCollection('web', undefined, 'absent'),
    putMinion('a', ['web'], 'absent'),
    putMinion('b', [], 'absent'),
    { kind: 'service.put', expect: 'absent', record: { id: 'shop', types: [], enrolmentIds: [] } },
    { kind: 'minion.put', expect: 'absent', record: service },
    directive,
    { ...directive, record: { ...directive.record, pid: randomUUID(), ...serviceTarget('shop') } },
  ]);
  const definition = { instances: 'one', path: 'banner', files: { 'init.sls': 'a'.repeat(64) } };
  const technique = createPillar('base', 'technique/banner/1', definition);
  await estate.write([technique]);
  await using view = await store.openView();
  const changes = [{ pid: technique.record.pid, clock: view.clock.tick }];
  const uses = { voidIfDoubtful: async () => undefined };
  const route = createAffectedMinionsBusRoute({ store, references: createReferenceCache(store), uses });
  assert.deepEqual(
    await route.handle({ touched: { kind: 'users', changes }, limit: 10 }, startCall(30_000)),
    {
      minions: [{ master: 'm', id: 'a', hostname: 'a', agent_type: 'salt', roles: [] }],
    },
  );
});
