// pipeline.long.test.ts tests the same on SQLite, where a rule and its members always fit in one transaction.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BULK_MEDIA_TYPES } from '@colonnade/contracts';
import { createApiClient } from '@colonnade/embedded';
import { buildStoreEnv, skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import { sendPlain, startApiWorld, toPlainBody } from '@colonnade/test-support/pillar-api/harness';
import { waitFor } from '@colonnade/test-support/wait-for';

const FILES = 3;
/** A 1 MiB transaction holds 512 changes, so one file's minions fit in it, but not all of them together. */
const MINIONS_PER_FILE = 300;

test('on MongoDB, the surviving process finishes a rule that is too large for one transaction', {
  skip: await skipWithoutMongo(),
}, async () => {
  await using mongo = await startTestMongo();
  await using world = await startApiWorld({
    env: { STORE_PATH: '', ...buildStoreEnv(mongo, mongo.freshDatabase()), MONGODB_IMPORT_MAX_MIB: '1' },
  });
  const survivor = createApiClient((await world.startApi()).url, world.adminToken);
  await sendPlain(survivor, 'POST', '/masters', { id: 'east' });
  await sendPlain(survivor, 'POST', '/collections', { id: 'web', name: 'Web' });
  for (let file = 0; file < FILES; file++) {
    const ids = Array.from({ length: MINIONS_PER_FILE }, (_, i) => `web-${file}-${i}`);
    const body = new Blob(
      ids.map((id) => `${JSON.stringify({ kind: 'minion', master: 'east', id })}\n`),
    ).stream();
    await survivor.stream('POST', '/import', { body, headers: { 'content-type': BULK_MEDIA_TYPES.json } });
  }
  const setRule = (client: typeof survivor, pattern: string) =>
    sendPlain(
      client,
      'PUT',
      '/collections/web/rule',
      { field: 'minion_id', op: 'glob', pattern },
      { 'if-match': '*' },
    );
  const countMembers = async () => {
    const rule = { field: 'minion_id', op: 'glob', pattern: '*' };
    const { joining } = toPlainBody(
      await sendPlain(survivor, 'POST', '/collections/web/rule/preview', { rule }),
    );
    return FILES * MINIONS_PER_FILE - (joining as { count: number }).count;
  };
  assert.equal((await setRule(survivor, 'web-0-*')).status, 200);
  assert.equal(await countMembers(), MINIONS_PER_FILE);

  const setting = setRule(world.admin, 'web-*').catch(() => undefined);
  const fetchRule = async () =>
    JSON.stringify(toPlainBody(await survivor.send('GET', '/collections/web')).rule);
  await waitFor('the rule', async () => (await fetchRule()).includes('"web-*"'), { everyMs: 5 });
  await world.api.kill('SIGKILL');
  assert.equal(await setting, undefined);
  await waitFor('all members', async () => (await countMembers()) === FILES * MINIONS_PER_FILE, {
    limitMs: 120_000,
    everyMs: 2000,
  });
});
