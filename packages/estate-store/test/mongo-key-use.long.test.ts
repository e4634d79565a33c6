import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openMongoStore } from '@colonnade/estate-store';
import { createPillar } from '@colonnade/test-support/estate-store/harness';
import { skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import { openConnection } from '../src/mongo/connection.ts';
import { countKeyUse } from '../src/mongo/key-use.ts';
import { fakeSealedValue } from './adapter-suite/key-use.ts';

const secret = (pid: string, kid: string, wrap = 'w0') => ({
  pid,
  value: fakeSealedValue(kid, wrap),
  isSecret: true,
});

test('handles many secrets on MongoDB with few commands', { skip: await skipWithoutMongo() }, async (t) => {
  await using mongo = await startTestMongo();
  const { url, user, password } = mongo;
  const location = { url, user, password, database: mongo.freshDatabase(), selectTimeoutMs: 30_000 };
  const commands: string[] = [];
  await using store = await openMongoStore({
    ...location,
    onCommand: ({ commandName }) => void commands.push(commandName),
  });
  const header = { by: 'ada', atMs: 1, events: [] };
  const pids = Array.from({ length: 20 }, (_, n) => `p${n}`);
  await store.write({ ...header, mutations: pids.map((pid) => createPillar(pid, secret(pid, 'old'))) });
  for (const wrap of ['w1', 'w2', 'w3']) {
    const updates = [secret('p1', 'old', wrap), secret('p7', 'new', wrap)];
    const mutations = updates.map(
      (update) => ({ kind: 'pillar.update', expectTick: undefined, ...update }) as const,
    );
    await store.write({ ...header, mutations });
  }

  await t.test("counts them in steps, which may end in the middle of a pillar's versions", async () => {
    await using connection = openConnection(location);
    for (const step of [1, 2, 3, 19, 23, 100]) {
      const counts = await countKeyUse(connection.tables, connection.limit, step);
      assert.deepEqual(Object.fromEntries(counts), { old: 19 + 23, new: 1 + 3 }, `steps of ${step}`);
    }
  });

  await t.test('one transaction swaps them all, with one write for each table', async () => {
    commands.length = 0;
    const swaps = pids.map((pid) => ({
      pid,
      from: fakeSealedValue('old', 'w0'),
      to: fakeSealedValue('new', 'w9'),
    }));
    assert.equal(await store.swapSealed(swaps), 20);
    const writes = commands.filter((name) => name === 'update' || name === 'commitTransaction');
    assert.deepEqual(writes, ['update', 'update', 'commitTransaction']);
    assert.deepEqual(Object.fromEntries(await store.countKeyUse()), { old: 4, new: 42 });
  });

  await t.test('a swap also updates a version written earlier in the same transaction', async () => {
    const [, swapped] = await Promise.all([
      store.write({ ...header, mutations: [createPillar('late', secret('late', 'before'))] }),
      store.swapSealed([
        { pid: 'late', from: fakeSealedValue('before', 'w0'), to: fakeSealedValue('after', 'w9') },
      ]),
    ]);
    assert.equal(swapped, 1);
    assert.deepEqual(Object.fromEntries(await store.countKeyUse()), { old: 4, new: 42, after: 2 });
  });
});
