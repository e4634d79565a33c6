// import-kill.long.test.ts runs the same test on SQLite, where it can inspect the staged rows.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { BULK_MEDIA_TYPES } from '@colonnade/contracts';
import { buildStoreEnv, skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import { sendPlain, startApiWorld, toPlainBody } from '@colonnade/test-support/pillar-api/harness';

const PILLARS = 2000;
const COMMIT = '1'.repeat(40);

test('on MongoDB, a killed apply leaves all or nothing, with its commit', {
  skip: await skipWithoutMongo(),
}, async (t) => {
  await using mongo = await startTestMongo();
  await using world = await startApiWorld({
    env: { STORE_PATH: '', ...buildStoreEnv(mongo, mongo.freshDatabase()) },
  });
  const { admin } = world;
  const repository = { id: 'main', owns: [{ kind: 'root' }] };
  const seen = Number(toPlainBody(await sendPlain(admin, 'POST', '/repositories', repository)).clock);
  const scope = { kind: 'env', id: 'base' };
  const records = [
    { kind: 'head', records: PILLARS, repository: 'main', seen, commit: COMMIT },
    ...Array.from({ length: PILLARS }, (_, i) => ({
      kind: 'pillar',
      scope,
      name: `p${i}`,
      form: i,
      hidden: false,
    })),
  ];
  const headers = { 'content-type': BULK_MEDIA_TYPES.json };

  // Wait longer before each kill, until the apply manages to commit.
  for (let delayMs = 200, isApplied = false; !isApplied; delayMs *= 1.25) {
    const body = new Blob(records.map((record) => `${JSON.stringify(record)}\n`)).stream();
    const applying = admin.stream('POST', '/estate-files/apply', { body, headers }).catch(() => undefined);
    await setTimeout(delayMs);
    await world.api.kill('SIGKILL');
    await applying;
    await world.api.restart();
    isApplied = toPlainBody(await admin.call('GET', '/repositories/main')).applied !== null;
    const [head = ''] = (await (await admin.stream('GET', '/estate-files')).text()).split('\n');
    assert.equal(JSON.parse(head).records, isApplied ? PILLARS : 0);
    t.diagnostic(`killed after ${Math.round(delayMs)} ms: ${isApplied ? 'all' : 'nothing'}`);
  }
});
