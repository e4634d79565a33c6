import assert from 'node:assert/strict';
import { test } from 'node:test';
import { collectionEnv, serviceEnv } from '@colonnade/contracts';
import type { FeedUpdate } from '../estate/live-feed/feed.ts';
import { createScopeWatcher } from './scope-watcher.ts';

const NEVER = new AbortController().signal;

function prepare() {
  const parents = new Map<string, string | undefined>(['web', 'db', 'linux'].map((id) => [id, undefined]));
  const listeners = new Set<(update: FeedUpdate) => void>();
  const listCollections = async () =>
    Array.from(parents, ([id, parentId]) => ({ id, name: id, parentId, owner: 'ann', tick: 1 }));
  const watcher = createScopeWatcher(
    { listCollections },
    {
      async listen(listener) {
        listeners.add(listener);
        return () => listeners.delete(listener);
      },
    },
  );
  const publish = (changed: FeedUpdate['changed']) => {
    for (const listener of listeners) listener({ clock: { incarnation: 'a', tick: 2 }, changed });
  };
  return { watcher, parents, listeners, publish };
}

/** A service in the collection of the same name. */
const buildService = (id: string) => ({
  id,
  collections: [id],
  scopes: [collectionEnv(id, 'ann'), serviceEnv(id)],
});

test('a change wakes only the services that it affects, through one listener', async () => {
  const changes: FeedUpdate['changed'][] = [
    ['scope:collection:web;user:ann', 'scope:base'],
    ['minion:_services/web'],
    ['collections'],
  ];
  for (const changed of changes) {
    const { watcher, parents, listeners, publish } = prepare();
    {
      using web = await watcher.open();
      using db = await watcher.open();
      const waits = [web.wait(buildService('web'), NEVER), db.wait(buildService('db'), NEVER)];
      assert.equal(listeners.size, 1);
      parents.set('web', 'linux');
      publish(changed);
      await waits[0];
      watcher[Symbol.dispose]();
      assert.deepEqual(await Promise.all(waits), [true, false], String(changed));
    }
    assert.equal(listeners.size, 0);
  }
});

test('a change between the read and the wait is not missed', async () => {
  const { watcher, publish } = prepare();
  using watch = await watcher.open();
  publish(['scope:collection:web;user:ann']);
  assert.equal(await watch.wait(buildService('web'), NEVER), true);
});

test('a client that disconnects ends its wait', async () => {
  using watch = await prepare().watcher.open();
  const client = new AbortController();
  const waiting = watch.wait(buildService('web'), client.signal);
  client.abort();
  assert.equal(await waiting, false);
});
