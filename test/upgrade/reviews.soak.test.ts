import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { createApiClient } from '@colonnade/embedded';
import { copyStore, openMongoStore, openSqliteStore } from '@colonnade/estate-store';
import { assertProblem, plain, sendPlain, startWorld } from '../../services/pillar-api/test/support.ts';
import { mongoForTests, skipWithoutMongo, storeEnv } from '../support/mongo.ts';
import { tempDir } from '../support/temp.ts';
import { installRelease, RELEASES } from './release.ts';

const release = await installRelease(RELEASES['0.2']);
const earlier = await import(path.join(release, 'packages/estate-store/src/index.ts'));

test('release 0.2 refuses an estate with reviews, and its copy, until they are disabled', async () => {
  await using dir = await tempDir('reviews');
  const [file, copy] = [path.join(dir.path, 'estate.sqlite'), path.join(dir.path, 'copy.sqlite')];
  await using store = await openSqliteStore({ path: file });
  await using running = await earlier.openSqliteReader({ path: file });
  const switchReviews = (isOn: boolean) =>
    store.write({ mutations: [{ kind: 'reviews.switch', isOn }], events: [], by: 'test', atMs: 1 });
  await running.ping();
  await switchReviews(true);
  await assert.rejects(running.ping(), /run the newer program/u);
  await copyStore({ kind: 'sqlite', path: file }, { kind: 'sqlite', path: copy });
  // Test only the old reader, because the test runner would give the old writer this version's worker thread.
  await using ofCopy = await earlier.openSqliteReader({ path: copy });
  await assert.rejects(ofCopy.ping(), /run the newer program/u);
  await switchReviews(false);
  await running.ping();
});

for (const kind of ['SQLite', 'MongoDB'] as const) {
  test(`release 0.2's pillar-api blocks reviews, and writes nothing once they are enabled, on ${kind}`, {
    skip: kind === 'MongoDB' && (await skipWithoutMongo()),
    timeout: 300_000,
  }, async () => {
    await using mongo = kind === 'MongoDB' ? await mongoForTests() : undefined;
    const database = mongo?.freshDatabase() ?? '';
    await using world = await startWorld({ env: mongo ? storeEnv(mongo, database) : {} });
    await using store = await (mongo
      ? openMongoStore({ ...mongo, database })
      : openSqliteStore({ path: world.storePath }));
    const old = await world.startApi({}, path.join(release, 'services/pillar-api/src/main.ts'));
    const create = (name: string) =>
      sendPlain(createApiClient(old.url, world.adminToken), 'POST', '/pillars', {
        tgt_type: 'root',
        name,
        value: 1,
      });
    const readBase = () =>
      store.snapshot({ since: undefined, scopes: ['base'], collections: false, masters: [], minions: [] });
    assert.equal((await create('before')).status, 201);

    const refused = await world.admin.send('PUT', '/review', { enabled: true });
    assertProblem(refused, 409, 'conflict');
    assert.match(String(plain(refused).detail), /1 process of an earlier release .*: pillar-api/u);
    assert.equal(await store.hasReviews(), false);

    // Write to the store directly, as if the old process had been cut off from NATS and therefore not counted.
    const switchReviews = (isOn: boolean) =>
      store.write({
        mutations: [{ kind: 'reviews.switch', isOn }],
        events: [],
        by: 'test',
        atMs: Date.now(),
      });
    await switchReviews(true);
    const enabled = await readBase();
    assert.ok((await create('forgotten')).status >= 500);
    assert.deepEqual(await readBase(), enabled);
    await old.kill('SIGKILL');
    await switchReviews(false);

    await world.admin.call('PUT', '/review', { enabled: true });
    const before = await readBase();
    await assert.rejects(old.restart(), /run the newer program/u);
    assert.deepEqual(await readBase(), before);
  });
}
