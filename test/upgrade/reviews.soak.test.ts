import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { createApiClient } from '@colonnade/embedded';
import { copyStore, openMongoStore, openSqliteStore } from '@colonnade/estate-store';
import { buildStoreEnv, skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import {
  assertProblem,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import {
  type ApiUser,
  acknowledge,
  apply,
  approve,
  assertRefused,
  createToken,
  IF_ABSENT,
  IF_MATCH_ANY,
  type JsonRow,
  propose,
  sendAs,
  sendOk,
  writePillar,
} from '@colonnade/test-support/pillar-api/review-requests';
import { installRelease, RELEASES } from '@colonnade/test-support/releases';
import { tempDir } from '@colonnade/test-support/temp';

const release = await installRelease(RELEASES['0.2']);
const releasedStore = await import(path.join(release, 'packages/estate-store/src/index.ts'));

test('release 0.2 refuses an estate with reviews, and its copy, until they are disabled', async () => {
  await using dir = await tempDir('reviews');
  const file = path.join(dir.path, 'estate.sqlite');
  const copy = path.join(dir.path, 'copy.sqlite');
  await using store = await openSqliteStore({ path: file });
  await using running = await releasedStore.openSqliteReader({ path: file });
  const switchReviews = (isOn: boolean) =>
    store.write({ mutations: [{ kind: 'reviews.switch', isOn }], events: [], by: 'test', atMs: 1 });
  await running.ping();
  await switchReviews(true);
  await assert.rejects(running.ping(), /run the newer program/u);
  await copyStore({ kind: 'sqlite', path: file }, { kind: 'sqlite', path: copy });
  // Test only the old reader, because the test runner would give the old writer this version's worker thread.
  await using copyReader = await releasedStore.openSqliteReader({ path: copy });
  await assert.rejects(copyReader.ping(), /run the newer program/u);
  await switchReviews(false);
  await running.ping();
});

for (const kind of ['SQLite', 'MongoDB'] as const) {
  test(`release 0.2's pillar-api blocks reviews, and writes nothing once they are enabled, on ${kind}`, {
    skip: kind === 'MongoDB' && (await skipWithoutMongo()),
    timeout: 300_000,
  }, async () => {
    await using mongo = kind === 'MongoDB' ? await startTestMongo() : undefined;
    const database = mongo?.freshDatabase() ?? '';
    await using world = await startApiWorld({ env: mongo ? buildStoreEnv(mongo, database) : {} });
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
    assert.match(String(toPlainBody(refused).detail), /1 process of an earlier release .*: pillar-api/u);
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

test("release 0.3's pillar-api and this one share tokens, protections and proposals", {
  timeout: 300_000,
}, async () => {
  await using world = await startApiWorld();
  const main = path.join(await installRelease(RELEASES['0.3']), 'services/pillar-api/src/main.ts');
  const old = (await world.startApi({}, main)).url;
  const current = world.api.url;
  const withUrl = (url: string, user: ApiUser) => ({ ...user, url });
  const root = { token: world.adminToken, url: old };
  await sendOk(root, 'PUT /review', { enabled: true }, IF_MATCH_ANY);
  const lead = await createToken(root, 'lead', 'admin');
  const deputy = await createToken(root, 'deputy', 'viewer');
  const editor = await createToken(root, 'editor', 'editor');
  await sendOk(root, 'POST /collections', { id: 'prod', name: 'prod' });
  await sendOk(root, 'POST /masters', { id: 'east' });
  await sendOk(root, 'PUT /masters/east/minions/one', { collections: ['prod'] }, IF_ABSENT);
  await sendOk(
    root,
    'PUT /protections/prod',
    { collection: 'prod', approvers: ['lead', 'deputy'] },
    IF_ABSENT,
  );

  for (const [proposing, approving, applying] of [
    [old, old, current],
    [old, current, old],
    [old, current, current],
    [current, old, old],
    [current, old, current],
    [current, current, old],
  ] as const) {
    assert.equal((await writePillar(withUrl(proposing, editor), 'prod')).status, 409);
    const id = await propose(withUrl(proposing, editor), 'prod');
    assertRefused(await apply(withUrl(applying, editor), id), 409, /needs 1 approval/u);
    assert.equal((await approve(withUrl(approving, lead), id)).status, 200);
    assert.equal((await apply(withUrl(applying, editor), id)).state, 'applied');
  }

  for (const [writing, acknowledging] of [
    [old, current],
    [current, old],
  ] as const) {
    assert.equal((await writePillar(withUrl(writing, lead), 'prod', '?emergency=true')).status, 201);
    const [{ id } = {}] = (await sendOk(root, 'GET /proposals?state=overridden')).items as JsonRow[];
    assert.equal((await acknowledge(withUrl(acknowledging, lead), id)).status, 403);
    assert.equal((await acknowledge(withUrl(acknowledging, deputy), id)).status, 200);
    assert.equal((await sendAs(withUrl(writing, lead), `GET /proposals/${id}`)).waiting, false);
  }

  // The old process accepts a self-approval and withdraws nothing when it deletes a token. The new one counts neither.
  const id = await propose(editor, 'prod');
  for (const user of [await createToken(lead, 'editor', 'editor'), deputy])
    assert.equal((await approve(user, id)).status, 200);
  await sendOk(root, `DELETE /tokens/${deputy.id}`);
  assertRefused(await apply(withUrl(current, editor), id), 409, /needs 1 approval, and has 0/u);
  await sendOk(root, `DELETE /tokens/${editor.id}`);
  assertRefused(await apply(withUrl(current, lead), id), 403, /their token was deleted/u);
});
