import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildStoreEnv, skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import {
  assertRefused,
  IF_MATCH_ANY,
  type JsonRow,
  sendAs,
  sendOk,
} from '@colonnade/test-support/pillar-api/review-requests';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';

const LONG_WAIT = { limitMs: 120_000, everyMs: 500 };

test("on MongoDB, a deletion's condition is checked, and an admin can reveal what it deleted", {
  skip: await skipWithoutMongo(),
}, async () => {
  await using mongo = await startTestMongo();
  await using world = await startTestStack({ env: buildStoreEnv(mongo, mongo.freshDatabase()) });
  const admin = { token: world.stack.secrets.adminToken, url: world.stack.api.url };
  const bridge = world.bridge(await world.addMaster('lab'));
  await createEstateWriter(world.api).minion('lab', 'db', []);
  const outline = { '!generate': { type: 'password', per: 'minion' } };
  await sendOk(admin, 'POST /pillars', { tgt_type: 'root', name: 'luks', outline });
  const fetchPassword = async () => {
    const reply = await bridge.requestPillar({ minionId: 'db', pillarenv: 'auto' });
    assert.ok(reply.ok);
    return (reply.pillar as { luks: string }).luks;
  };
  const password = await waitFor('the password', fetchPassword, LONG_WAIT);

  const remove = (query: string) =>
    sendAs(admin, `DELETE /masters/lab/minions/db?${query}`, undefined, IF_MATCH_ANY);
  assertRefused(await remove('unseen_s=3600'), 409, /unseen for long enough/u);
  assertRefused(await remove('gone_s=0'), 409, /its Salt key/u);
  assertRefused(await remove('unseen=1&gone=1'), 422, /unknown field "unseen"/u);
  await waitFor('the deletion', async () => (await remove('unseen_s=1')).status === 204, LONG_WAIT);
  const [deleted] = (await sendOk(admin, 'GET /history/deleted')).items as JsonRow[];
  assert.equal((await sendOk(admin, `POST /pillars/${deleted?.pid}/reveal`)).value, password);
});
