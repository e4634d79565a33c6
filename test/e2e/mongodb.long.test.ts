import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, test } from 'node:test';
import type { BridgeClient } from '@colonnade/embedded';
import {
  buildStoreEnv,
  generateDatabaseName,
  skipWithoutMongo,
  skipWithoutMongod,
  startTestMongo,
} from '@colonnade/test-support/mongo';
import { startReplicaSet } from '@colonnade/test-support/replica-set';
import { soakTest } from '@colonnade/test-support/soak-test';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { parseValue, stringifyOrdered, toPlain, type Value } from '@colonnade/value';
import { MongoClient } from 'mongodb';

const root = { tgt_type: 'root' };
type Version = { name: string; state: string; values: number };
const WRITES = 60;
const skip = await skipWithoutMongo();
const skipOwnServer = await skipWithoutMongod();

const requestPillar = (bridge: BridgeClient) =>
  bridge.requestPillar({ minionId: 'web', pillarenv: 'auto', ttlMs: 5000 });

async function fetchMerged(bridge: BridgeClient): Promise<Record<string, unknown>> {
  const reply = await requestPillar(bridge);
  assert.ok(reply.ok, JSON.stringify(reply.ok ? '' : reply.error));
  return toPlain(reply.pillar) as Record<string, unknown>;
}

describe('the full stack on MongoDB', { skip }, () => {
  test('merges are fresh on every merger, and fail closed while the database is down', {
    skip: skipOwnServer,
  }, async () => {
    await using mongo = await startReplicaSet({ members: 1, build: 'mongodb8' });
    const env = buildStoreEnv(mongo, generateDatabaseName());
    await using stack = await startTestStack({ mergers: 2, env });
    const bridge = stack.bridge(await stack.addMaster('m1'));
    const write = createEstateWriter(stack.api);
    await write.minion('m1', 'web', []);
    const counter = await write.pillar(root, 'counter', -1n);
    const minionTarget = { tgt_type: 'minion', master: 'm1', minion_id: 'web' };
    await write.pillar(minionTarget, 'password', 'sealed and opened', true);
    for (let i = 0; i < WRITES; i++) {
      await write.update(counter.pid, BigInt(i));
      for (const pillar of await Promise.all([
        fetchMerged(bridge),
        fetchMerged(bridge),
        fetchMerged(bridge),
      ])) {
        assert.deepEqual(pillar, { counter: i, password: 'sealed and opened' });
      }
    }
    await mongo.members[0]?.kill('SIGKILL');
    const outageReply = await bridge.requestPillar({ minionId: 'web', pillarenv: 'auto' });
    assert.equal(outageReply.ok ? 'ok' : outageReply.error.code, 'unavailable');
    await mongo.members[0]?.restart();
    const recoveredPillar = await waitFor('merges to come back', () => fetchMerged(bridge), {
      limitMs: 30_000,
    });
    assert.deepEqual(recoveredPillar, { counter: WRITES - 1, password: 'sealed and opened' });
  });

  soakTest('values and their history are rewrapped, and the old key is barred and destroyed', async () => {
    await using mongo = await startTestMongo();
    const env = {
      ...buildStoreEnv(mongo, mongo.freshDatabase()),
      KMS_KEY_PREPUBLISH_S: '1',
      REWRAP_RUN_MS: '0',
    };
    await using stack = await startTestStack({ env });
    const { api } = stack;
    const bridge = stack.bridge(await stack.addMaster('m1'));
    const write = createEstateWriter(api);
    await write.minion('m1', 'web', []);
    const keptPillar = await write.pillar(root, 'kept', 'first', true);
    const deletedPillar = await write.pillar(root, 'gone', 'x', true);
    const etag = (await api.call('GET', `/pillars/${keptPillar.pid}`)).headers.get('etag') ?? '';
    await api.call('POST', `/pillars/${keptPillar.pid}/replace`, { value: 'second' }, { 'if-match': etag });
    await write.remove(deletedPillar.pid);
    const key = async (url: string, body?: Value) =>
      toPlain((await api.call('POST', `/keys/pillars/${url}`, body)).value ?? null) as Record<
        string,
        unknown
      >;
    const fetchVersions = async () => {
      const { items } = toPlain((await api.call('GET', '/keys')).value ?? null) as { items: Version[] };
      return items.filter(({ name }) => name === 'pillars');
    };
    // The five values are one pillar, its two versions, and two versions of the deleted pillar.
    assert.deepEqual(
      (await fetchVersions()).map(({ values }) => values),
      [5],
    );
    await key('rotate');
    await waitFor('the next version to seal', async () => (await fetchVersions())[1]?.state === 'active');
    await key('rewrap');
    await waitFor('the rewrap', async () => (await fetchVersions())[0]?.values === 0, { limitMs: 30_000 });
    assert.deepEqual(
      (await fetchVersions()).map(({ values }) => values),
      [0, 5],
    );
    assert.equal((await api.call('GET', `/pillars/${keptPillar.pid}`)).status, 200);
    await key('min-version', { version: 2n });
    assert.equal((await key('destroy', { version: 1n })).state, 'destroyed');
    assert.deepEqual(await fetchMerged(bridge), { kept: 'second' });
    const { items } = toPlain(
      (await api.call('GET', `/pillars/${keptPillar.pid}/versions`)).value ?? null,
    ) as {
      items: { clock: number }[];
    };
    const currentEtag = (await api.call('GET', `/pillars/${keptPillar.pid}`)).headers.get('etag') ?? '';
    const tick = BigInt(Math.min(...items.map(({ clock }) => clock)));
    await api.call('POST', `/pillars/${keptPillar.pid}/restore`, { tick }, { 'if-match': currentEtag });
    assert.deepEqual(await fetchMerged(bridge), { kept: 'first' });
  });

  test('an accepted generation keeps the order of merged secrets, even after their old key is destroyed', {
    skip,
  }, async () => {
    await using mongo = await startTestMongo();
    const fastSettings = { KMS_KEY_PREPUBLISH_S: '1', GENERATION_DEBOUNCE_MS: '50' };
    await using world = await startTestStack({
      env: { ...buildStoreEnv(mongo, mongo.freshDatabase()), ...fastSettings },
    });
    const { api } = world;
    const bridge = world.bridge(await world.addMaster('m1'));
    const write = createEstateWriter(api);
    const change = async (method: 'PUT' | 'POST', url: string, action: string, body: Value) =>
      api.call(method, url + action, body, {
        'if-match': (await api.call('GET', url)).headers.get('etag') ?? '',
      });
    const waitUntilServed = (text: string) =>
      waitFor(text, async () => {
        const reply = await requestPillar(bridge);
        return reply.ok && stringifyOrdered(reply.pillar).includes(text);
      });
    await write.collection('all');
    await write.minion('m1', 'web', ['all']);
    await change('PUT', '/masters/m1', '', { envs: [], on_unknown_minion: 'register', serve: 'generation' });
    await write.pillar(root, 'colonnade_merge', { db: 'deep' });
    await write.pillar(root, 'db', parseValue('{"z":{"80":1,"22":2}}'), true);
    await write.pillar({ tgt_type: 'collection', collection_id: 'all' }, 'db', parseValue('{"9":0,"1":0}'));
    const minionTarget = { tgt_type: 'minion', master: 'm1', minion_id: 'web' };
    const secret = await write.pillar(minionTarget, 'db', parseValue('{"z":{"3":3,"4":4}}'), true);
    const plain = await write.pillar(root, 'ports', parseValue('{"22":1,"80":1}'));
    await waitUntilServed('"db":{"z":{"80":1,"22":2,"3":3,"4":4},"9":0,"1":0},"ports":{"22":1,"80":1}');
    // Only the order changes.
    await write.update(plain.pid, parseValue('{"80":1,"22":1}'));
    await waitUntilServed('"ports":{"80":1,"22":1}');
    await change('POST', `/pillars/${secret.pid}`, '/replace', parseValue('{"value":{"z":{"4":4,"3":3}}}'));
    const accepted = '"db":{"z":{"80":1,"22":2,"4":4,"3":3},"9":0,"1":0},"ports":{"80":1,"22":1}';
    await waitUntilServed(accepted);

    const hook = path.join(world.stack.hooksDir, 'policy-generation-node-ready', '20-refuse');
    await writeFile(hook, '#!/bin/sh\nexit 1\n', { mode: 0o755 });
    await write.update(plain.pid, 'refused');
    await api.call('POST', '/keys/pillars/rotate');
    await waitFor(
      'the rewrap',
      async () => {
        await api.send('POST', '/keys/pillars/rewrap');
        return await api.call('POST', '/keys/pillars/min-version', { version: 2n });
      },
      { limitMs: 60_000 },
    );
    await api.call('POST', '/keys/pillars/destroy', { version: 1n });
    await waitUntilServed(accepted);
  });

  test('with CACHE=off, a merge returns what another program wrote to the database', {
    skip,
  }, async () => {
    await using mongo = await startTestMongo();
    const database = mongo.freshDatabase();
    await using stack = await startTestStack({ env: { ...buildStoreEnv(mongo, database), CACHE: 'off' } });
    const bridge = stack.bridge(await stack.addMaster('m1'));
    const write = createEstateWriter(stack.api);
    await write.minion('m1', 'web', []);
    await write.pillar(root, 'ours', 1n);
    assert.deepEqual(await fetchMerged(bridge), { ours: 1 });
    const auth =
      mongo.user === undefined ? {} : { auth: { username: mongo.user, password: mongo.password ?? '' } };
    await using client = new MongoClient(mongo.url, auth);
    const pillars = client.db(database).collection('pillars');
    const foreignPillar = { ...root, tgt_id: 'root', pillarenv: 'base', name: 'theirs', is_secret: false };
    for (let value = 0; value < 10; value++) {
      await pillars.updateOne(foreignPillar, { $set: { value } }, { upsert: true });
      assert.deepEqual(await fetchMerged(bridge), { ours: 1, theirs: value });
    }
  });
});
