import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rootTarget } from '@colonnade/contracts';
import { type EstateStore, type Mutation, serializeProposedWrite } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';
import { fakeSealedValue } from './key-use.ts';

const SECRET = { value: fakeSealedValue('k1', 'w'), isSecret: true };
/** JSON escapes some of this name's characters. */
const PIN = 'pin "é\\';

const createSecret = (name: string) => h.createPillar(`secret-${name}`, { name, ...SECRET });

const putClosed = (id: string, mutation: Mutation): Mutation => ({
  kind: 'proposal.put',
  expect: 'absent',
  record: { id, state: 'closed', pids: [], about: '{}' },
  content: serializeProposedWrite({ mutations: [mutation], events: [] }),
});

const listKept = async (store: EstateStore) => (await store.listProposalIdsWithContent('z')).join(' ');

export function testKeptProposals(create: h.CreateHarness): void {
  for (const otherCount of [0, 30])
    test(`a secret written with ${otherCount} others erases the plain values in its place`, async () => {
      await h.withStore(create, async (store) => {
        const expectTick = await h.writeTick(store, h.createPillar('p1'), h.createPillar('p2'));
        await h.writeTick(
          store,
          putClosed('creation', h.createPillar('new1', { name: PIN })),
          putClosed('deleted', h.updatePillar('p1', 'typed')),
          putClosed('edit', h.updatePillar('p2', 'typed')),
          putClosed('other', h.createPillar('new2', { name: PIN, pillarenv: 'dev' })),
        );
        const writeWithOthers = async (label: string, mutation: Mutation) => {
          const others = Array.from({ length: otherCount }, (_, i) => createSecret(`${label}-${i}`));
          await h.writeTick(store, ...others, mutation);
          return await listKept(store);
        };
        assert.equal(
          await writeWithOthers('a', h.createPillar('p3', { name: PIN, ...SECRET })),
          'deleted edit other',
        );

        const move = { kind: 'pillar.move', expectTick, value: 'old' } as const;
        await h.writeTick(store, { ...move, pid: 'p1', place: { ...rootTarget, name: 'renamed' } });
        await h.writeTick(store, h.deletePillar('p1'));
        assert.equal(await writeWithOthers('b', createSecret('renamed')), 'edit other');

        const sealing = { ...move, pid: 'p2', place: { ...rootTarget, name: 'sealed' }, ...SECRET };
        assert.equal(await writeWithOthers('c', sealing), 'other');
      });
    });

  test('a kept edit follows its pillar when that is restored to another place', async () => {
    await h.withStore(create, async (store) => {
      const expectTick = await h.writeTick(store, h.createPillar('p1'));
      await h.writeTick(store, putClosed('edit', h.updatePillar('p1', 'typed')));
      const record = { ...rootTarget, pid: 'p1', name: 'earlier', value: 'old', isSecret: false };
      await h.writeTick(store, { kind: 'pillar.restore', expectTick, record });
      await h.writeTick(store, h.deletePillar('p1'), createSecret('p1'));
      assert.equal(await listKept(store), 'edit');
      await h.writeTick(store, createSecret('earlier'));
      assert.equal(await listKept(store), '');
    });
  });

  test('a proposal that closes just after a secret took its place keeps nothing', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, createSecret('pin'));
      await h.writeTick(store, putClosed('late', h.createPillar('new', { name: 'pin' })));
      assert.equal(await listKept(store), '');
    });
  });

  test("a write doesn't parse the proposals that have nothing to do with it", async () => {
    await h.withStore(create, async (store) => {
      // The content is not JSON. Closing the proposal would parse it, so it ends in another way.
      const record = { id: 'broken', state: 'applied', pids: [], about: '{}' } as const;
      await h.writeTick(store, { kind: 'proposal.put', expect: 'absent', record, content: 'pin' });
      await h.writeTick(store, createSecret('pin'));
      await h.writeTick(store, putClosed('other', h.createPillar('new')));
      assert.equal(await listKept(store), 'broken other');
    });
  });
}
