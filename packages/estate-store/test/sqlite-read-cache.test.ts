import assert from 'node:assert/strict';
import path from 'node:path';
import { StatementSync } from 'node:sqlite';
import { test } from 'node:test';
import { type EstateStore, openSqliteStore } from '@colonnade/estate-store';
import { putToken } from '@colonnade/test-support/estate-store/harness';
import { tempDir } from '@colonnade/test-support/temp';

const TASKS = 40;
const header = { by: 'ann', atMs: 1, events: [] };

async function seedEstate(store: EstateStore): Promise<void> {
  const minions = [{ master: 'm1', id: 'web' }];
  const master = { id: 'm1', envs: [], tokenIds: [], onUnknownMinion: 'refuse' } as const;
  const minion = { master: 'm1', id: 'web', collections: [], registeredBy: 'ann' };
  const template = { id: 'deploy', name: 'deploy', schema: true } as const;
  await store.write({
    ...header,
    mutations: [
      { kind: 'master.put', expect: 'absent', record: master },
      { kind: 'minion.put', expect: 'absent', record: minion },
      { kind: 'template.put', expect: 'absent', record: template },
    ],
  });
  for (let i = 0; i < TASKS; i += 1) await createTask(store, `t${i}`, minions);
}

const createTask = (store: EstateStore, id: string, minions = [{ master: 'm1', id: 'web' }]) =>
  store.write({
    ...header,
    mutations: [
      {
        kind: 'task.create',
        record: { id, templateId: 'deploy', minions, collections: [], expiresAtMs: undefined },
      },
    ],
  });

test('rereads a cached task after every write, whichever store made it', async () => {
  await using dir = await tempDir('kept');
  const file = path.join(dir.path, 'estate.sqlite');
  await using writer = await openSqliteStore({ path: file });
  await seedEstate(writer);
  await using other = await openSqliteStore({ path: file });
  for (let i = 0; i < TASKS; i += 1) {
    const id = `t${i}`;
    for (const store of [writer, other])
      for (let attempt = 0; attempt < 3; attempt += 1)
        assert.equal((await store.getTask(id))?.state, 'created');
    const actingStore = i % 2 === 0 ? writer : other;
    const task = await actingStore.getTask(id);
    await actingStore.write({
      ...header,
      mutations: [{ kind: 'task.setState', id, expectTick: task?.tick, state: 'succeeded' }],
    });
    for (const store of [writer, other]) assert.equal((await store.getTask(id))?.state, 'succeeded');
  }
});

test('finds a task that was cached as missing once it is created', async () => {
  await using dir = await tempDir('kept');
  await using store = await openSqliteStore({ path: path.join(dir.path, 'estate.sqlite') });
  await seedEstate(store);
  // Read more tasks than the cache holds.
  for (let i = 0; i < 2500; i += 1) assert.equal(await store.getTask(`none-${i}`), undefined);
  await createTask(store, 'none-7');
  assert.equal((await store.getTask('none-7'))?.id, 'none-7');
});

test('remembers a token until any store writes, so a deleted one is gone at once', async (t) => {
  await using dir = await tempDir('kept');
  const file = path.join(dir.path, 'estate.sqlite');
  await using store = await openSqliteStore({ path: file });
  await using other = await openSqliteStore({ path: file });
  assert.equal(await store.getToken('ci'), undefined);
  const { clock } = await other.write({ ...header, mutations: [putToken('ci')] });
  assert.equal((await store.getToken('ci'))?.sub, 'ada');

  const allSpy = t.mock.method(StatementSync.prototype, 'all');
  assert.equal((await store.getToken('ci'))?.sub, 'ada');
  assert.equal(allSpy.mock.callCount(), 0);

  await other.write({ ...header, mutations: [{ kind: 'token.delete', id: 'ci', expect: clock.tick }] });
  assert.equal(await store.getToken('ci'), undefined);
  assert.equal(allSpy.mock.callCount(), 1);
});
