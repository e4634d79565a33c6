import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { createHealthClient } from '@colonnade/test-support/health';
import { skipWithoutSalt } from '@colonnade/test-support/python';
import { skipWithout } from '@colonnade/test-support/servers';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { ValueObject } from '@colonnade/value';
import { LONG_WAIT } from './fleet.ts';
import { type FleetServers, type HostOptions, type MasterHost, startMasterHost } from './master-host.ts';
import { createSites, getSiteSecret } from './sites.ts';

const skip = (await skipWithoutSalt()) || (await skipWithout('nats', 'redis'));
const REFUSED = ['COLONNADE_UNAVAILABLE'];
const WITHOUT_TOKEN = { colonnade: { inventory_token_file: undefined } };

describe('a pillar follows the grains of its request', { skip, timeout: 900_000 }, () => {
  let world: TestStack;
  let servers: FleetServers;
  let estate: ReturnType<typeof createEstateWriter>;
  let health: ReturnType<typeof createHealthClient>;
  let hostCount = 0;

  before(async () => {
    world = await startTestStack({ env: { GENERATION_DEBOUNCE_MS: '50', REQUEST_BUDGET_MS: '30000' } });
    const { api, stack, addMaster } = world;
    servers = { api, apiUrl: stack.api.url, redisPort: stack.redis.port, credentials: await addMaster('m1') };
    estate = createEstateWriter(api);
    health = createHealthClient(stack.api.url, stack.secrets.adminToken);
    await createSites(api);
    await using host = await startHost('first');
    await waitFor('a first pillar', async () => (await host.connect('first', 'ber')).vpn, LONG_WAIT);
  });
  after(() => world?.[Symbol.asyncDispose]());

  /** Starts a host of the master that has accepted this minion's key. */
  async function startHost(minion: string, options?: HostOptions): Promise<MasterHost> {
    const host = await startMasterHost(path.join(world.stack.dir, `host-${++hostCount}`), servers, options);
    await host.acceptKey(minion, 'key');
    return host;
  }
  const toTarget = (id: string) => ({ tgt_type: 'minion', master: 'm1', minion_id: id });
  const sendInventory = (id: string, facts: ValueObject, headers = {}) =>
    world.api.call('POST', '/inventories', { ...facts, master: 'm1', minion_id: id }, headers);
  const readFacts = async (id: string) =>
    ((await world.api.call('GET', `/masters/m1/minions/${id}/inventory`)).value as ValueObject)
      .facts as ValueObject;
  async function referToGrain(id: string, name: string): Promise<void> {
    const outline = { '!ref': `colonnade:grains:${name}` };
    await world.api.call('POST', '/pillars', { ...toTarget(id), name, outline });
  }
  async function createRule(id: string, rule: ValueObject, hasPillar = true): Promise<void> {
    await estate.collection(id);
    await world.api.call('PUT', `/collections/${id}/rule`, rule, { 'if-match': '*' });
    if (hasPillar) await estate.pillar({ tgt_type: 'collection', collection_id: id }, id, true);
  }

  test('a master that sends no inventories serves and refreshes the pillar for the stored one', async () => {
    await using host = await startHost('unsent', WITHOUT_TOKEN);
    const { _errors, vpn } = await host.connect('unsent', 'ber');
    assert.deepEqual([_errors, vpn], [undefined, undefined]);
    await sendInventory('unsent', { ...(await readFacts('first')), properties: { grains: { site: 'ams' } } });
    const hasSecret = async () => (await host.getCachedPillar('unsent')).vpn === getSiteSecret('ams');
    await waitFor('the refresh', hasSecret, LONG_WAIT);
    assert.doesNotMatch(host.getLog(), /stored inventory/u);
  });

  test("a master that has lost its token never serves a moved minion the old site's secret", async () => {
    await using sender = await startHost('lost', { opts: { engines: [] } });
    await sender.connect('lost', 'ber');
    const opts = { engines: [], cachedir: path.join(world.stack.dir, sender.name) };
    await using host = await startHost('lost', { opts, ...WITHOUT_TOKEN });
    assert.equal((await host.connect('lost', 'ber', { kernel: 'new' })).vpn, getSiteSecret('ber'));
    assert.deepEqual((await host.connect('lost', 'ams'))._errors, REFUSED);
  });

  test('salt-ssh without a token serves a host that has no inventory, but not an outdated one', async () => {
    await using sender = await startHost('over-ssh', { opts: { engines: [] } });
    await using host = await startHost('over-ssh', { opts: { engines: [] }, isSsh: true, ...WITHOUT_TOKEN });
    const { _errors, vpn } = await host.connect('over-ssh', 'ber');
    assert.deepEqual([_errors, vpn], [undefined, undefined]);
    await sender.connect('over-ssh', 'ber');
    assert.equal((await host.connect('over-ssh', 'ber')).vpn, getSiteSecret('ber'));
    assert.deepEqual((await host.connect('over-ssh', 'ams'))._errors, REFUSED);
  });

  test('a masterless host without a token fails only if its grains are known to give other values', async () => {
    await using host = await startHost('mute', { opts: { __role: 'minion', engines: [] }, ...WITHOUT_TOKEN });
    await createRule('empty', { field: 'properties.grains.site', op: 'eq', value: 'rome' }, false);
    // The request says nothing about a grain that `inventory_grains` doesn't list.
    const isUnlisted = { field: 'properties.grains.unlisted', op: 'absent' };
    await createRule('unknown', { all: [{ field: 'minion_id', op: 'eq', value: 'mute' }, isUnlisted] });
    assert.equal((await host.connect('mute', 'rome'))._errors, undefined);
    assert.deepEqual((await host.connect('mute', 'ber'))._errors, REFUSED);

    const facts = { properties: { grains: { site: 'ams' } } };
    await sendInventory('mute', facts);
    assert.deepEqual((await host.connect('mute', 'ber'))._errors, ['COLONNADE_BAD_REQUEST']);
    await sendInventory('mute', { ...facts, absent_grains: ['unlisted'] });
    assert.equal((await host.connect('mute', 'ber')).vpn, getSiteSecret('ams'));
  });

  test('a masterless host is registered only once its grains matter, and fails if it cannot send them', async () => {
    const opts = { __role: 'minion', engines: [] };
    await using mute = await startHost('alone', { opts, ...WITHOUT_TOKEN });
    await using host = await startHost('alone', { opts });
    assert.deepEqual((await mute.connect('alone', 'ber'))._errors, REFUSED);
    assert.equal((await host.connect('alone', 'oslo'))._errors, undefined);
    assert.equal((await world.api.send('GET', '/masters/m1/minions/alone')).status, 404);
    for (const site of ['ber', 'ams'])
      assert.equal((await host.connect('alone', site)).vpn, getSiteSecret(site));
    assert.equal((await mute.connect('alone', 'ams')).vpn, getSiteSecret('ams'));
  });

  test("with a refused inventory token, a minion never gets another site's secret", async () => {
    const quiet = { opts: { engines: [] } };
    await using host = await startHost('moved', quiet);
    await using other = await startHost('moved', quiet);
    await host.connect('moved', 'ber');
    await other.connect('moved', 'ams');
    await writeFile(host.inventoryTokenFile, 'wrong');
    assert.deepEqual((await host.connect('moved', 'ber'))._errors, REFUSED);

    await other.connect('moved', 'ber', { kernel: 'old' });
    assert.equal((await host.connect('moved', 'ber')).vpn, getSiteSecret('ber'));
    assert.equal((await host.connect('moved', 'ber', { kernel: 'new' })).vpn, getSiteSecret('ber'));
    await referToGrain('moved', 'kernel');
    assert.deepEqual((await host.connect('moved', 'ber', { kernel: 'new' }))._errors, REFUSED);
  });

  test('a runner gets the stored pillar with a warning, and an orchestration is not compared', async () => {
    await using host = await startHost('first', { opts: { __cli: 'salt-run', engines: [] } });
    assert.equal((await host.connect('salt_master', 'ams'))._errors, undefined);
    assert.equal((await host.connect('first', 'ams')).vpn, getSiteSecret('ber'));
    await waitFor('a warning', () => /'first' follows its stored inventory/u.test(host.getLog()));
    assert.doesNotMatch(host.getLog(), /salt_master/u);
  });

  test("another program's properties survive the master's inventories, until that program removes them", async () => {
    await createRule('row4', { field: 'properties.rack.row', op: 'eq', value: 4n });
    await using host = await startHost('racked', { opts: { engines: [] } });
    const { value } = await world.api.call('POST', '/tokens', { sub: 'cmdb', inventories_of: 'm1' });
    const asCmdb = { authorization: `Bearer ${(value as ValueObject).token}` };
    await host.connect('racked', 'ber');
    const facts = await readFacts('racked');
    const properties = { ...(facts.properties as ValueObject), rack: { row: 4n } };
    await sendInventory('racked', { ...facts, properties }, asCmdb);
    for (const site of ['ber', 'ams']) {
      const { row4, vpn } = await host.connect('racked', site);
      assert.deepEqual([row4, vpn], [true, getSiteSecret(site)]);
    }
    await sendInventory('racked', facts, asCmdb);
    assert.deepEqual(await readFacts('racked'), facts);
  });

  test("an inventory names its absent grains, or else the master's report does", async () => {
    const { credentials } = servers;
    const { addMaster, api } = world;
    servers.credentials = await addMaster('m2');
    await using host = await startHost('bare', { colonnade: { inventory_grains: ['site', 'zone'] } });
    servers.credentials = credentials;
    const read = async () =>
      ((await api.call('GET', '/masters/m2/minions/bare/inventory')).value as ValueObject)
        .facts as ValueObject;
    await waitFor('a pillar', async () => !(await host.connect('bare', 'oslo'))._errors, LONG_WAIT);
    const { absent_grains: absent, ...facts } = await read();
    assert.deepEqual(absent, ['zone']);
    const replace = async (fields: ValueObject) => {
      await api.call('POST', '/inventories', { ...fields, master: 'm2', minion_id: 'bare' });
      return (await read()).absent_grains;
    };
    assert.equal(await replace({ ...facts, absent_grains: [] }), undefined);
    assert.deepEqual(await waitFor('the report', () => replace(facts), LONG_WAIT), ['zone']);
    assert.equal(await replace({ hostname: 'from-a-cmdb' }), undefined);
  });

  /** A write must still arrive. A loop would refresh the minion along with each write for another one. */
  async function assertLoopEnds(id: string, host: MasterHost, grain: string): Promise<void> {
    const pattern = new RegExp(`grain ${grain} keeps changing on .*m1/${id}`, 'u');
    await waitFor('a warning', async () => pattern.test(await health.fetchWarningText()), LONG_WAIT);
    await host.acceptKey(`${id}-witness`, 'key');
    await host.connect(`${id}-witness`, 'oslo');
    let writeCount = 0;
    const deliver = async (minion: string) => {
      const name = `write${++writeCount}`;
      await estate.pillar(toTarget(minion), name, true);
      await waitFor(name, async () => (await host.getCachedPillar(minion))[name], LONG_WAIT);
    };
    await deliver(id);
    await deliver(`${id}-witness`);
    const refreshCount = await host.countRefreshes(id);
    for (let round = 0; round < 4; round++) await deliver(`${id}-witness`);
    assert.ok((await host.countRefreshes(id)) - refreshCount <= 1);
  }

  test('a grain that changes with every refresh starts no loop, and health names it', async () => {
    await using host = await startHost('busy', { colonnade: { inventory_grains: ['loads', 'noise'] } });
    await host.connect('busy', 'oslo');
    await referToGrain('busy', 'loads');
    await assertLoopEnds('busy', host, 'loads');
    assert.doesNotMatch(await health.fetchWarningText(), /grain noise keeps changing/u);
  });

  test('hosts that send different grains start no loop', async () => {
    await using host = await startHost('torn');
    await using other = await startHost('torn', { colonnade: { inventory_grains: [] } });
    for (let round = 0; round < 5; round++)
      for (const masterHost of [other, host]) await masterHost.connect('torn', 'ber');
    await assertLoopEnds('torn', host, 'site');
  });

  test('with serve: generation, a changing grain starts no loop and holds back no new collection', async () => {
    await using host = await startHost('gated', { colonnade: { inventory_grains: ['loads', 'site'] } });
    await host.connect('gated', 'oslo');
    const master = { envs: [], on_unknown_minion: 'register' };
    const setServe = (serve: string) =>
      world.api.call('PUT', '/masters/m1', { ...master, serve }, { 'if-match': '*' });
    await setServe('generation');
    try {
      await referToGrain('gated', 'loads');
      await assertLoopEnds('gated', host, 'loads');
      for (const site of ['ber', 'ams']) {
        await host.connect('gated', site);
        const hasSecret = async () => (await host.getCachedPillar('gated')).vpn === getSiteSecret(site);
        await waitFor(`the secret of ${site}`, hasSecret, LONG_WAIT);
      }
    } finally {
      await setServe('live');
    }
  });

  test('probes stop waiting for crypto-kms, and minions without secrets are still refreshed', async () => {
    await using host = await startHost('plain');
    await host.connect('plain', 'oslo');
    await world.stack.kms.kill('SIGTERM');
    await host.acceptKey('first', 'key');
    await estate.pillar(toTarget('first'), 'motd', 'hello');
    await waitFor('a refusal', () => host.getLog().includes('the last few requests'), LONG_WAIT);
    await estate.pillar(toTarget('plain'), 'motd', 'hello');
    await waitFor('the refresh', async () => (await host.getCachedPillar('plain')).motd, LONG_WAIT);
  });
});
