import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startCall } from '@colonnade/contracts';
import { fromPlain } from '@colonnade/value';
import { openTestEstate, putMasterEnvs, putMinion } from '../../test/narrow-estate.ts';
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
