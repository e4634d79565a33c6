// Runs the checks that precede `apply` and `restore` against a replica set that the operator runs.
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { openMongoStore } from '@colonnade/estate-store';
import { skipWithoutMongod } from '@colonnade/test-support/mongo';
import { startReplicaSet } from '@colonnade/test-support/replica-set';
import { tempDir } from '@colonnade/test-support/temp';
import { MongoClient } from 'mongodb';
import { isEstateRestored, restoreEstate, saveEstate } from '../src/backup/estate.ts';
import { getExternalMongodbLocation, MONGODB_ACCOUNTS } from '../src/config/external-mongodb.ts';
import { openInstallation } from '../src/installation.ts';
import {
  assertDatabaseBelongsTo,
  assertExternalDatabaseMatchesHosts,
  requireEmptyDatabase,
  requireExternalMongodbUsers,
} from '../src/servers/external-mongodb.ts';

test('a shared replica set', { skip: await skipWithoutMongod() }, async (t) => {
  await using mongo = await startReplicaSet({ members: 2, hasArbiter: true });
  await using client = new MongoClient(mongo.url, { w: 'majority' });
  await using dir = await tempDir('outside');
  const file = path.join(dir.path, 'colonnade.yaml');
  await writeFile(file, `hosts: [a, b, c]\nmongodb: ${mongo.url.replace('/?', '/shop?')}\n`);
  const messages: string[] = [];
  const print = (text: string): void => void messages.push(text);
  const caller = { version: '1', signal: t.signal, print, createSecrets: true };
  const site = { ...openInstallation(file, caller), timeoutMs: 60_000 };
  for (const account of MONGODB_ACCOUNTS) {
    const { user, password } = getExternalMongodbLocation(site, account);
    await client
      .db('admin')
      .command({ createUser: user, pwd: password, roles: [{ role: 'readWrite', db: 'shop' }] });
  }
  const db = client.db('shop');

  await t.test('gets one warning for its arbiter', async () => {
    await requireExternalMongodbUsers(site);
    const warning = `warning: MongoDB has an arbiter (${new URL(String(mongo.members[1]?.url)).host})`;
    assert.equal(messages.filter((line) => line.startsWith(warning)).length, 1, messages.join('\n'));
  });

  await t.test("may hold another program's collections", async () => {
    await db.collection('orders').insertOne({ total: 3 });
    await assertExternalDatabaseMatchesHosts(site, [], []);
    await requireEmptyDatabase(site);
  });

  await t.test('is refused if one of them is named pillars', async () => {
    await db.collection('pillars').insertOne({ height: 3 });
    const message = /^nothing was changed: shop\.pillars holds another program's .*choose another database/u;
    await assert.rejects(assertExternalDatabaseMatchesHosts(site, [], []), {
      code: 'misconfigured',
      message,
    });
    await assert.rejects(requireEmptyDatabase(site), { code: 'misconfigured', message });
    assert.equal((await db.collections()).length, 2);
    assert.equal(await db.collection('pillars').countDocuments({ height: 3 }), 1);
  });

  await t.test("is refused if it holds another installation's estate", async () => {
    await db.dropDatabase();
    await using store = await openMongoStore(getExternalMongodbLocation(site, 'admin'));
    await assert.rejects(assertExternalDatabaseMatchesHosts(site, [], []), /already has an estate/u);
    // After an uninstall, the hosts still have the keys.
    await assertExternalDatabaseMatchesHosts(site, [], [], true);
    await assertDatabaseBelongsTo(site, 'ours');
    await store.swapInstallationMark({ from: undefined, to: JSON.stringify({ installation: 'theirs' }) });
    await assert.rejects(assertDatabaseBelongsTo(site, 'ours'), /belongs to the installation theirs/u);
    await assertDatabaseBelongsTo(site, 'theirs');
    await assertDatabaseBelongsTo(site, undefined);
  });

  await t.test('keeps its ID in a restore, and a second run recognizes the estate', async () => {
    await saveEstate(site, dir.path);
    await db.collection<{ _id: string }>('colonnade_meta').deleteOne({ _id: 'installation' });
    assert.equal(await isEstateRestored(site, dir.path), false);
    // The restore has to wait for the lock of a run that was killed.
    const { matchedCount } = await db
      .collection<{ _id: string }>('colonnade_leases')
      .updateOne({ _id: 'colonnade:migration' }, { $set: { expires_at: new Date(Date.now() + 3000) } });
    assert.equal(matchedCount, 1);
    await restoreEstate(site, dir.path);
    assert.equal(await isEstateRestored(site, dir.path), true);
    await assert.rejects(assertDatabaseBelongsTo(site, 'ours'), /theirs/u);
  });
});
