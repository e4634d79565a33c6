import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SavedResponseDraft, WriteBatch } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';
import { fromPlain } from '@colonnade/value';

const HOUR_MS = 3_600_000;

function buildDraft(overrides: Partial<SavedResponseDraft> = {}): SavedResponseDraft {
  const response = fromPlain({ pid: 'p1', float: 1.5 });
  return {
    scope: 'ada POST /pillars k1',
    fingerprint: 'f1',
    response,
    expiresAtMs: Date.now() + HOUR_MS,
    ...overrides,
  };
}

function buildBatch(pid: string, idempotency: SavedResponseDraft): WriteBatch {
  return h.batch([h.createPillar(pid)], [h.event({ pid })], { idempotency });
}

export function testIdempotency(create: h.CreateHarness): void {
  test('a repeated request gets the first response and writes nothing', async () => {
    await h.withStore(create, async (store) => {
      const first = await store.write(buildBatch('p1', buildDraft()));
      assert.equal(first.replayed, false);
      await h.writeTick(store, h.createPillar('p5'));
      const before = await h.dumpStore(store);
      const replay = await store.write(buildBatch('p2', buildDraft({ response: null })));
      assert.deepEqual(replay, {
        replayed: true,
        clock: { ...first.clock, tick: first.clock.tick + 1 },
        response: buildDraft().response,
        tick: first.clock.tick,
      });
      assert.deepEqual(await h.dumpStore(store), before);
      const saved = { fingerprint: 'f1', response: buildDraft().response, tick: first.clock.tick };
      assert.deepEqual(await store.findSavedResponse(buildDraft().scope), saved);
    });
  });

  test('refuses a different request with the same idempotency key', async () => {
    await h.withStore(create, async (store) => {
      await store.write(buildBatch('p1', buildDraft()));
      const before = await h.dumpStore(store);
      await h.assertRefused(
        store.write(buildBatch('p2', buildDraft({ fingerprint: 'f2' }))),
        'idempotency_mismatch',
      );
      assert.deepEqual(await h.dumpStore(store), before);
      await store.write(buildBatch('p2', buildDraft({ scope: 'bob POST /pillars k1', fingerprint: 'f2' })));
      assert.equal(await store.findSavedResponse('nobody'), undefined);
    });
  });

  test('keeps a response until it expires, and then frees its key', async () => {
    await h.withStore(create, async (store) => {
      const longLived = buildDraft({ scope: 'bob POST /pillars k1' });
      await store.write(buildBatch('p0', longLived));
      await store.write(buildBatch('p1', buildDraft({ expiresAtMs: Date.now() + 200 })));
      assert.notEqual(await store.findSavedResponse(longLived.scope), undefined);
      await h.waitFor(async () =>
        (await store.findSavedResponse(buildDraft().scope)) === undefined ? true : undefined,
      );
      const fresh = await store.write(buildBatch('p2', buildDraft({ fingerprint: 'f2' })));
      assert.equal(fresh.replayed, false);
      assert.equal((await store.findSavedResponse(buildDraft().scope))?.fingerprint, 'f2');
    });
  });

  test('two identical concurrent requests are written once', async () => {
    await h.withStore(create, async (store, harness) => {
      await using other = await harness.openStore();
      for (let i = 0; i < 20; i++) {
        const key = buildDraft({ scope: `k${i}` });
        const results = await Promise.all([
          store.write(buildBatch(`a${i}`, key)),
          other.write(buildBatch(`b${i}`, key)),
          store.write(buildBatch(`c${i}`, key)),
        ]);
        assert.equal(results.filter(({ replayed }) => !replayed).length, 1);
        const ticks = results.map((result) => (result.replayed ? result.tick : result.clock.tick));
        assert.deepEqual(new Set(ticks), new Set([i + 1]));
      }
      assert.equal((await store.readOutbox(100)).length, 20);
    });
  });
}
