import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { estateRecordRequestOutcomes, startCall } from '@colonnade/contracts';
import { sendPlain, startApiWorld, toPlainBody } from '@colonnade/test-support/pillar-api/harness';

const WEB = '/masters/m1/minions/web';
const CAUSE = 'shop_db refers to payroll, which does not exist';

const world = await startApiWorld();
after(() => world[Symbol.asyncDispose]());
await sendPlain(world.admin, 'POST', '/masters', { id: 'm1' });
await sendPlain(world.admin, 'PUT', WEB, { collections: [] }, { 'if-none-match': '*' });
const merger = await world.bus.connectAs('pillar-merger');

function reportFailure() {
  const failure = { fault: 'data', code: 'internal', reason: CAUSE } as const;
  const outcomes = [{ master: 'm1', id: 'web', at_ms: Date.now(), ...failure }];
  return merger.request(estateRecordRequestOutcomes, { outcomes, served: [] }, startCall(30_000));
}

test('a scoped role sees that a minion failed, but not the pillars that the cause names', async () => {
  await reportFailure();
  const scoped = await world.createScopedClient([{ role: 'viewer', name_prefixes: ['app_'] }]);
  for (const url of [WEB, '/minions', '/masters/m1/minions?state=failed']) {
    const responseText = JSON.stringify(toPlainBody(await scoped.call('GET', url)), (_, value) =>
      typeof value === 'bigint' ? Number(value) : value,
    );
    assert.match(responseText, /"state":"failed"/u);
    assert.doesNotMatch(responseText, /payroll/u);
  }
  const viewer = await world.createClient(['viewer']);
  assert.deepEqual(toPlainBody(await viewer.call('GET', WEB)).error, { code: 'internal', message: CAUSE });
});

test('a grain that a master stops sending is unknown, even if its inventories do not name absent grains', async () => {
  const master = 'trimmed';
  await world.admin.call('POST', '/masters', { id: master });
  const report = (inventory_grains: string[]) => {
    const setup = { module_version: '1', inventory_grains, findings: [] };
    const status = { master, host: 'a', at_ms: Date.now(), setup };
    return merger.request(
      estateRecordRequestOutcomes,
      { outcomes: [], served: [], status },
      startCall(30_000),
    );
  };
  const send = (minion_id: string, grains: Record<string, string>) => {
    const facts = { agent_type: 'salt', os: {}, ips: [], roles: [], properties: { grains } };
    return world.admin.call('POST', '/inventories', { master, minion_id, ...facts });
  };
  const readAbsent = async (id: string) => {
    const { facts } = toPlainBody(
      await world.admin.call('GET', `/masters/${master}/minions/${id}/inventory`),
    );
    return (facts as { absent_grains?: string[] }).absent_grains;
  };
  await report(['rack', 'site']);
  await send('dmz', { site: 'dmz' });
  await send('bare', {});
  assert.deepEqual(await readAbsent('bare'), ['rack', 'site']);
  await send('dmz', {});
  assert.deepEqual(await readAbsent('dmz'), ['rack'], 'before the next report');
  await report(['rack']);
  assert.deepEqual(await readAbsent('bare'), ['rack']);
});
