import assert from 'node:assert/strict';
import { test } from 'node:test';
import { collectionEnv, formatSchemaId } from '@colonnade/contracts';
import {
  type Mutation,
  type ProtectionClearance,
  type RepositoryDraft,
  serializeProposedWrite,
} from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';
import { fakeSealedValue } from './key-use.ts';

const MAIN: RepositoryDraft = { id: 'main', owner: 'admin', owns: [{ kind: 'root' }], trusts: [] };

export function testReviews(create: h.CreateHarness): void {
  test('a schema marks its scope as changed, has a history, and is deleted with its collection', async () => {
    await h.withStore(create, async (store) => {
      const put = (collectionId: string | undefined, expect: number | 'absent', document = 'true') => {
        const id = formatSchemaId({ collectionId, name: 'a' });
        return {
          kind: 'schema.put',
          expect,
          record: { id, collectionId, name: 'a', isRequired: true, document },
        } as const;
      };
      const writeAndListChanges = async (mutation: Mutation) => {
        const { clock: since } = await h.takeSnapshot(store);
        await h.writeTick(store, mutation);
        return [...(await h.takeSnapshot(store, { since })).changed].sort();
      };
      await h.writeTick(store, h.putCollection('web'));
      await h.assertRefused(
        store.write(h.batch([put('db', 'absent')])),
        'not_found',
        'without its collection',
      );
      const webScopeKey = `scope:${collectionEnv('web', (await store.getCollection('web'))?.owner)}`;
      assert.deepEqual(await writeAndListChanges(put(undefined, 'absent')), ['scope:base']);
      assert.deepEqual(await writeAndListChanges(put('web', 'absent')), [webScopeKey]);
      assert.deepEqual([await store.hasSchemas(['b', 'a']), await store.hasSchemas(['b'])], [true, false]);
      await store.stageImport('i', [put(undefined, 2, 'false')]);
      await store.applyImport('i', { changes: 1, by: 'ada', atMs: h.NOW_MS, events: [] });
      const writeMetadata = { updatedBy: 'ada', updatedAtMs: h.NOW_MS, tick: 4 };
      assert.deepEqual(await store.getSchema('root:a'), {
        ...put(undefined, 2, 'false').record,
        ...writeMetadata,
      });

      assert.deepEqual(await writeAndListChanges({ kind: 'collection.delete', id: 'web', expect: 1 }), [
        'collections',
        webScopeKey,
      ]);
      const states = await store.readStates('schemas', 'collection:web:a');
      assert.deepEqual(
        states.map(({ end }) => end?.isDeleted),
        [true],
      );
      assert.deepEqual(await writeAndListChanges({ kind: 'schema.delete', id: 'root:a', expect: 4 }), [
        'scope:base',
      ]);
      assert.equal(await store.hasSchemas(), false);
    });
  });

  test('a protection holds a write that has no pass, and a proposal loses its content when it ends', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, h.putCollection('prod'), h.putCollection('linux'), h.createPillar('p1'));
      await h.writeTick(store, h.putMaster('m1'), h.putMinion('m1', 'web', ['prod', 'linux']));
      const record = {
        id: 'prod',
        collection: 'prod',
        approvers: ['lead'],
        approvals: 1,
        trusted: [],
        onCall: [],
        tokens: [],
      };
      const tick = await h.writeTick(store, { kind: 'protection.put', expect: 'absent', record });
      assert.deepEqual(await store.listProtections(), [{ ...record, createdTick: tick, tick }]);
      const passes = [{ id: 'prod', tick }];
      const write = (mutation: Mutation, clearance: ProtectionClearance = {}) =>
        store.write({ ...h.batch([mutation]), clearance });
      const collectionMove = { ...h.putCollection('linux', { parentId: 'prod' }), expect: undefined };
      const envChange = { ...h.putMaster('m1', { envs: ['dev'] }), expect: undefined };
      for (const mutation of [h.deletePillar('p1'), collectionMove, envChange])
        await assert.rejects(write(mutation), { code: 'conflict', protections: ['prod'] });
      assert.equal(await store.hasMinion({ inEach: [['prod'], ['linux']] }), true);
      assert.equal(await store.hasMinion({ masters: ['m2'], inEach: [] }), false);
      await assert.rejects(write(h.deletePillar('p1'), { passes, isTrial: true }), { protections: [] });

      for (const id of ['a', 'b']) {
        const proposal = { id, state: 'open', pids: id === 'a' ? ['p1'] : [], about: '{}' } as const;
        await write({ kind: 'proposal.put', expect: 'absent', record: proposal, content: 'values' });
      }
      const listIds = async (state?: 'open', after?: string) =>
        (await store.listProposals(state, { after, limit: 10 })).rows.map(({ id }) => id);
      assert.deepEqual([await listIds(), await listIds('open', 'b')], [['b', 'a'], ['a']]);
      await write({ kind: 'pillar.purge', pid: 'p1', expectTick: undefined }, { passes });
      assert.deepEqual(
        [await listIds('open'), await store.getProposalContent('a'), await store.getProposalContent('b')],
        [['b'], undefined, 'values'],
      );

      await write({ kind: 'protection.delete', id: 'prod', expect: tick }, { passes });
      const { tick: expect, ...open } = (await store.getProposal('b')) ?? assert.fail();
      await h.writeTick(store, { kind: 'proposal.put', expect, record: { ...open, state: 'closed' } });
      await h.writeTick(store, { kind: 'proposal.delete', id: 'a' });
      assert.deepEqual(await listIds(), ['b']);
    });
  });

  test('sealing or purging a pillar erases only its own closed proposals, under any of its names', async () => {
    await h.withStore(create, async (store) => {
      const putClosed = (id: string, mutation: Mutation): Mutation => ({
        kind: 'proposal.put',
        expect: 'absent',
        record: { id, state: 'closed', pids: [], about: '{}' },
        content: serializeProposedWrite({ mutations: [mutation], events: [] }),
      });
      const proposals = {
        edit: h.updatePillar('p1', 'typed'),
        creation: h.createPillar('new1', { name: 'pin' }),
        elsewhere: h.createPillar('new2', { name: 'pin', pillarenv: 'dev' }),
        other: h.updatePillar('p2', 'typed'),
      };
      const listKept = async () => (await store.listProposalIdsWithContent('z')).join(' ');
      const expectTick = await h.writeTick(
        store,
        h.createPillar('p1', { name: 'pin' }),
        h.createPillar('p2'),
      );
      await h.writeTick(store, ...Object.entries(proposals).map(([id, mutation]) => putClosed(id, mutation)));
      const place = { tgtType: 'root', tgtId: 'root', pillarenv: 'qa', name: 'renamed' } as const;
      await h.writeTick(store, { kind: 'pillar.move', pid: 'p1', expectTick, place, value: 'typed' });
      const sealing = { pid: 'p1', expectTick: undefined, value: fakeSealedValue('k1', 'w'), isSecret: true };
      await h.writeTick(store, { kind: 'pillar.update', ...sealing });
      assert.equal(await listKept(), 'elsewhere other');
      await h.writeTick(store, { kind: 'pillar.purge', pid: 'p2', expectTick: undefined });
      assert.equal(await listKept(), 'elsewhere');
      await h.writeTick(store, { kind: 'proposal.erase', id: 'elsewhere' });
      assert.equal(await listKept(), '');
    });
  });

  test('the first protection holds the next write, whichever process set it', async () => {
    await using harness = await create();
    await using store = await harness.openStore();
    await using other = await harness.openStore();
    const record = { id: 'all', approvers: ['lead'], approvals: 1, trusted: [], onCall: [], tokens: [] };
    await h.writeTick(store, h.putMaster('m1'), h.putMinion('m1', 'web', []));
    for (const [index, setter] of [store, other].entries()) {
      await h.writeTick(store, h.createPillar(`free${index}`));
      const tick = await h.writeTick(setter, { kind: 'protection.put', expect: 'absent', record });
      await assert.rejects(h.writeTick(store, h.createPillar('held')), { protections: ['all'] });
      const deletion = h.batch([{ kind: 'protection.delete', id: 'all', expect: tick }]);
      await store.write({ ...deletion, clearance: { passes: [{ id: 'all', tick }] } });
    }
  });

  test('a repository keeps its team through an apply, and loses it when it is put without one', async () => {
    await h.withStore(create, async (store) => {
      const trusts = [{ ci: 'a', may: 'apply' as const, allow: ['secret-refs' as const] }];
      const team = { name: 'web', collections: ['web'], minions: ['m1/web-*'], trusts };
      const record = { ...MAIN, owns: [] };
      let expect = await h.writeTick(store, {
        kind: 'repository.put',
        expect: 'absent',
        record: { ...record, team },
      });
      expect = await h.writeTick(store, {
        kind: 'repository.applied',
        id: 'main',
        expect,
        commit: 'c1',
        comparedTick: expect,
      });
      assert.deepEqual((await store.getRepository('main'))?.team, team);
      expect = await h.writeTick(store, { kind: 'repository.put', expect, record });
      assert.equal((await store.getRepository('main'))?.team, undefined);
      await h.writeTick(store, { kind: 'repository.delete', id: 'main', expect });
    });
  });

  test('a repository keeps its applied commit, and records when its scopes changed', async () => {
    await h.withStore(create, async (store) => {
      const put = (expect: number | 'absent', overrides: Partial<RepositoryDraft> = {}): Mutation => ({
        kind: 'repository.put',
        expect,
        record: { ...MAIN, ...overrides },
      });
      const createdTick = await h.writeTick(store, put('absent'));
      const markApplied = {
        kind: 'repository.applied',
        id: 'main',
        expect: createdTick,
        commit: 'c1',
        comparedTick: createdTick,
      } as const;
      const applyTick = await h.writeTick(store, markApplied);
      await h.assertRefused(store.write(h.batch([markApplied])), 'precondition_failed', 'a second apply');
      const trustedTick = await h.writeTick(
        store,
        put(applyTick, { trusts: [{ ci: 'a', may: 'plan', allow: [] }] }),
      );
      const { ownsSince, appliedCommit, appliedTick } = (await store.getRepository('main')) ?? {};
      assert.deepEqual([ownsSince, appliedCommit, appliedTick], [createdTick, 'c1', applyTick]);
      assert.deepEqual(
        [await store.wasApplied(applyTick), await store.wasApplied(trustedTick)],
        [true, false],
      );
      const widenedTick = await h.writeTick(store, put(trustedTick, { owns: [{ kind: 'all' }] }));
      const widened = await store.getRepository('main');
      assert.deepEqual(
        [widened?.ownsSince, widened?.scopeTicks],
        [widenedTick, [{ kind: 'all', since: widenedTick }]],
      );

      await h.writeTick(store, { kind: 'repository.delete', id: 'main', expect: widenedTick });
    });
  });
}
