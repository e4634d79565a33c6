import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import type { TestContext } from 'node:test';
import { createBusRoute } from '@colonnade/bus';
import { hooksRequestGeneration, LIMITS } from '@colonnade/contracts';
import { type ApiClient, createApiClient } from '@colonnade/embedded';
import { VERSION } from '@colonnade/service-kit/version';
import { type ApiWorld, sendPlain, toPlainBody } from '@colonnade/test-support/pillar-api/harness';

const IF_MATCH_ANY = { 'if-match': '*' };

/** Returns a function that sends one write, always with the same ID, and resolves to its reason or status. */
function prepareWrite(method: string, url: string, body?: object, headers: Record<string, string> = {}) {
  const allHeaders = { ...headers, 'colonnade-write-id': randomUUID() };
  return async (client: ApiClient) => {
    const response = await sendPlain(client, method, url, body, allHeaders);
    return response.status === 409 ? toPlainBody(response).reason : response.status;
  };
}

/** Repeats writes with a `Colonnade-Write-ID`, through two processes on one store. */
export async function testWriteIds(t: TestContext, world: ApiWorld, otherUrl: string): Promise<void> {
  const { admin } = world;
  const elsewhere = createApiClient(otherUrl, world.adminToken);
  const sendInventory = (id: string) =>
    sendPlain(admin, 'POST', '/inventories', { master: 'once', minion_id: id, hostname: 'once' });
  await sendPlain(admin, 'POST', '/masters', { id: 'once' });

  await t.test('two tries at once write once, and another user learns nothing from the ID', async () => {
    const create = prepareWrite('POST', '/pillars', { tgt_type: 'root', name: 'once', value: 1 });
    assert.deepEqual((await Promise.all([create(admin), create(elsewhere)])).toSorted(), [
      201,
      'already_done',
    ]);
    assert.notEqual(await create(await world.createClient(['editor'], 'stranger')), 'already_done');
  });

  await t.test('refusing a pending minion', async () => {
    await sendInventory('pending');
    const refuse = prepareWrite('DELETE', '/masters/once/minions/pending/inventory', undefined, IF_MATCH_ANY);
    assert.deepEqual([await refuse(admin), await refuse(elsewhere)], [204, 'already_done']);
  });

  await t.test('a rule that moves more minions than fit in a batch', async () => {
    for (let index = 0; index <= LIMITS.batchPillars; index++) {
      const url = `/masters/once/minions/web-${index}`;
      await sendPlain(admin, 'PUT', url, { collections: [] }, { 'if-none-match': '*' });
      await sendInventory(`web-${index}`);
    }
    const { etag } = toPlainBody(
      await sendPlain(admin, 'POST', '/collections', { id: 'once', name: 'once' }),
    );
    const rule = { field: 'hostname', op: 'eq', value: 'once' };
    const setRule = prepareWrite('PUT', '/collections/once/rule', rule, { 'if-match': String(etag) });
    assert.deepEqual((await Promise.all([setRule(admin), setRule(elsewhere)])).toSorted(), [
      200,
      'already_done',
    ]);
    const last = await admin.send('GET', `/masters/once/minions/web-${LIMITS.batchPillars}`);
    assert.deepEqual(toPlainBody(last).rule_collections, ['once']);
  });

  await t.test('starting a generation', async () => {
    const start = prepareWrite('POST', '/generations', { all: true });
    assert.equal(await start(admin), 503);
    let requestCount = 0;
    const runner = await world.bus.connectAs('hook-runner');
    await using _served = await runner.serve({ name: 'hook-runner', version: VERSION, description: 'test' }, [
      createBusRoute(hooksRequestGeneration, async ({ all }) => {
        if (all) requestCount += 1;
        return {};
      }),
    ]);
    assert.deepEqual([await start(admin), await start(elsewhere), requestCount], [202, 'already_done', 1]);
  });

  await t.test('a retry creates a token again if the first one is gone', async () => {
    const create = prepareWrite('POST', '/tokens', { sub: 'once', roles: ['viewer'] });
    for (let round = 0; round < 2; round++) {
      assert.deepEqual([await create(admin), await create(elsewhere)], [201, 'already_done']);
      const tokens = toPlainBody(await admin.send('GET', '/tokens?limit=500')).items as Record<
        string,
        string
      >[];
      await admin.call('DELETE', `/tokens/${tokens.find(({ sub }) => sub === 'once')?.id}`);
    }
  });
}
