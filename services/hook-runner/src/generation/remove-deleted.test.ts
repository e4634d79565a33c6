import assert from 'node:assert/strict';
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import type { AffectedTarget } from '@colonnade/contracts';
import { DAY_MS } from '@colonnade/contracts/time';
import { tempDir } from '@colonnade/test-support/temp';
import type { GenerationStore } from '../store/generation-store.ts';
import { openRunStore } from '../store/run-store.ts';
import { removeDeletedMinionPolicies } from './remove-deleted.ts';

const ALL: AffectedTarget = { kind: 'all' };
const east = (id: string) => ({ master: 'east', id });

/** Creates folders for three minions, of which only `here` is in the estate. */
async function startWorld() {
  const resources = new AsyncDisposableStack();
  const { path: stateDir } = resources.use(await tempDir('gone'));
  let nowMs = Date.now();
  const runs = resources.use(openRunStore(path.join(stateDir, 'hooks.sqlite'), { nowMs: () => nowMs }));
  for (const id of ['here', 'deleted', 'moved']) {
    await mkdir(path.join(stateDir, 'share', 'east', id, 'rules'), { recursive: true });
  }
  const store: GenerationStore = runs.generations;
  return {
    store,
    stateDir,
    remove: async () => {
      const pending = store.readPending();
      assert.ok(pending !== undefined);
      return removeDeletedMinionPolicies(pending, [east('here')], { stateDir }, store);
    },
    left: async () => (await readdir(path.join(stateDir, 'share', 'east'))).sort(),
    advanceClock: (ms: number) => {
      nowMs += ms;
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

test('a minion missing from the estate keeps its folder until its deletion is reported', async () => {
  await using world = await startWorld();
  world.store.touch([ALL]);
  world.store.touch([{ kind: 'minion', ...east('deleted') }]);
  assert.deepEqual(await world.remove(), []);
  assert.deepEqual(await world.left(), ['deleted', 'here', 'moved']);
  world.store.touch([{ kind: 'minion', ...east('deleted') }], { gone: true });
  world.store.touch([{ kind: 'minion', ...east('here') }], { gone: true });
  assert.deepEqual(await world.remove(), []);
  assert.deepEqual(await world.left(), ['here', 'moved'], 'who was registered again keeps its own');
});

test('an orphaned folder is removed once its deletion event would have expired from the stream', async () => {
  await using world = await startWorld();
  world.store.touch([ALL]);
  await world.remove();
  world.advanceClock(7 * DAY_MS);
  await world.remove();
  assert.deepEqual(await world.left(), ['deleted', 'here', 'moved']);
  world.advanceClock(DAY_MS);
  await world.remove();
  assert.deepEqual(await world.left(), ['here']);
});

test('a folder that cannot be removed is retried as a deletion', async () => {
  await using world = await startWorld();
  const masterDir = path.join(world.stateDir, 'share', 'west');
  await writeFile(masterDir, 'a file in the place of a folder');
  world.store.touch([{ kind: 'minion', master: 'west', id: 'x' }], { gone: true });
  assert.deepEqual(
    (await world.remove()).map(({ minion, retryable, gone }) => [minion, retryable, gone]),
    [[{ master: 'west', id: 'x' }, true, true]],
  );
  await rm(masterDir);
  assert.deepEqual(await world.remove(), []);
});

test('a doubted date removes no orphan, and a minion that returns meanwhile is no longer one', async () => {
  await using dir = await tempDir('gone');
  let nowMs: number | undefined = 0;
  const dateGuard = { trustedNowMs: () => nowMs };
  using runs = openRunStore(path.join(dir.path, 'hooks.sqlite'), { dateGuard });
  const findExpiredOrphans = (...ids: string[]) => runs.generations.trackOrphans(ids.map(east), DAY_MS);
  findExpiredOrphans('deleted', 'returned');
  nowMs = undefined;
  assert.deepEqual(findExpiredOrphans('deleted'), []);
  nowMs = 2 * DAY_MS;
  assert.deepEqual(findExpiredOrphans('deleted', 'returned'), [east('deleted')]);
});
