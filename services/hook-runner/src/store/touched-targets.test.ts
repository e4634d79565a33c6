import assert from 'node:assert/strict';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';
import type { AffectedTarget } from '@colonnade/contracts';
import { tempDir } from '@colonnade/test-support/temp';
import { openRunStore } from './run-store.ts';

const minion = (id: string): AffectedTarget => ({ kind: 'minion', master: 'east', id });

async function startStore() {
  const resources = new AsyncDisposableStack();
  const dir = resources.use(await tempDir('touches')).path;
  const file = path.join(dir, 'hooks.sqlite');
  const store = resources.use(openRunStore(file)).generations;
  const count = () => {
    using db = new DatabaseSync(file, { readOnly: true });
    return db.prepare('SELECT count(*) AS n FROM touches').get()?.n;
  };
  return { store, count, [Symbol.asyncDispose]: () => resources.disposeAsync() };
}

test('stores each kind of repeated touch only once while no generation finishes', async () => {
  await using world = await startStore();
  for (let i = 0; i < 5; i += 1) {
    world.store.touch([minion('a'), minion('b'), { kind: 'all' }]);
    world.store.touch([{ kind: 'all' }], { rewrite: true });
    world.store.touch([minion('a')], { gone: true });
  }
  assert.equal(world.count(), 5);
  const pending = world.store.readPending();
  assert.deepEqual(
    { rewrite: pending?.rewrite, gone: pending?.gone, touched: pending?.touched.length },
    { rewrite: true, gone: [{ master: 'east', id: 'a' }], touched: 3 },
  );
});

test('a minion touched again during a generation stays pending after it', async () => {
  await using world = await startStore();
  world.store.touch([minion('a'), minion('b')]);
  const pending = world.store.readPending();
  world.store.touch([minion('a')]);
  const record = { id: '2026-01-31T12:00:00.000Z', endedAt: '2026-01-31T12:00:01.000Z', reason: undefined };
  world.store.end({ ...record, status: 'finished', updated: [], failed: [] }, pending, [], []);
  assert.deepEqual(world.store.readPending()?.touched, [minion('a')]);
});

test("a minion's retry is stored alongside its change, and removed once the minion is processed", async () => {
  await using world = await startStore();
  const record = { id: '2026-01-31T12:00:00.000Z', endedAt: '2026-01-31T12:00:01.000Z', reason: undefined };
  const retry = { minion: { master: 'east', id: 'a' }, delayMs: 60_000, tries: 1, gone: false };
  world.store.end({ ...record, status: 'failed', updated: [], failed: [] }, undefined, [], [retry]);
  world.store.touch([minion('a')]);
  assert.equal(world.count(), 2);
  const pending = world.store.readPending();
  world.store.end({ ...record, status: 'finished', updated: [], failed: [] }, pending, [retry.minion], []);
  assert.equal(world.count(), 0);
});
