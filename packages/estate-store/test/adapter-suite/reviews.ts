import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Mutation, RepositoryDraft } from '@colonnade/estate-store';
import * as h from './harness.ts';

const MAIN: RepositoryDraft = { id: 'main', owner: 'admin', owns: [{ kind: 'root' }], trusts: [] };
const reviews = (isOn: boolean): Mutation => ({ kind: 'reviews.switch', isOn });

export function testReviews(create: h.CreateHarness): void {
  test('a repository needs reviews, keeps what it applied, and notes when its scopes changed', async () => {
    await h.withStore(create, async (store) => {
      const put = (expect: number | 'absent', more: Partial<RepositoryDraft> = {}): Mutation => ({
        kind: 'repository.put',
        expect,
        record: { ...MAIN, ...more },
      });
      await h.assertRefused(store.write(h.batch([put('absent')])), 'conflict', 'without reviews');
      await h.writeTick(store, reviews(true));
      await h.writeTick(store, reviews(true));
      const created = await h.writeTick(store, put('absent'));
      const mark = {
        kind: 'repository.applied',
        id: 'main',
        expect: created,
        commit: 'c1',
        comparedTick: created,
      } as const;
      const applied = await h.writeTick(store, mark);
      await h.assertRefused(store.write(h.batch([mark])), 'precondition_failed', 'a second apply');
      const trusted = await h.writeTick(
        store,
        put(applied, { trusts: [{ ci: 'a', may: 'plan', allow: [] }] }),
      );
      const { ownsSince, appliedCommit, appliedTick } = (await store.getRepository('main')) ?? {};
      assert.deepEqual([ownsSince, appliedCommit, appliedTick], [created, 'c1', applied]);
      const widened = await h.writeTick(store, put(trusted, { owns: [{ kind: 'all' }] }));
      assert.equal((await store.getRepository('main'))?.ownsSince, widened);

      await h.assertRefused(store.write(h.batch([reviews(false)])), 'conflict', 'with a repository');
      await h.writeTick(store, { kind: 'repository.delete', id: 'main', expect: widened });
      await h.writeTick(store, reviews(false));
      assert.equal(await store.hasReviews(), false);
    });
  });
}
