import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minionTarget, rootTarget } from '@colonnade/contracts';
import type { ApiTokenRecord, MinionFilter, Mutation } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';

export function testFleet(create: h.CreateHarness): void {
  test('a batch can require an existing, unexpired admin token', async () => {
    await h.withStore(create, async (store) => {
      const admin = { roles: ['viewer', 'admin'] } as const;
      await h.writeTick(
        store,
        h.putToken('a', admin),
        h.putToken('b', admin),
        h.putToken('old', { ...admin, expiresAtMs: h.NOW_MS }),
        h.putToken('v'),
      );
      const deleteToken = (id: string, adminId: string) =>
        store.write(
          h.batch([
            { kind: 'token.requireAdmin', id: adminId },
            { kind: 'token.delete', id, expect: undefined },
          ]),
        );
      for (const adminId of ['old', 'v', 'none'])
        await h.assertRefused(deleteToken('a', adminId), 'conflict', adminId);
      const outcomes = await Promise.allSettled([deleteToken('a', 'b'), deleteToken('b', 'a')]);
      h.assertOneWins(outcomes, 'conflict');
      assert.deepEqual((await store.listTokens()).length, 3);
    });
  });

  test('a reader learns of a veto hook, and of the verdicts on minions', async () => {
    await using harness = await create();
    await using store = await harness.openStore();
    await using reader = await harness.openReader();
    await h.writeTick(store, h.putMaster('m1', { serve: 'live' }), h.putMinion('m1', 'web-1'));
    let last = await h.takeSnapshot(reader, { vetoHook: true, masters: ['m1'] });
    assert.deepEqual([last.generationKey, last.masters.get('m1')?.serve], [undefined, 'live']);
    for (const isInstalled of [true, false]) {
      await h.writeTick(store, { kind: 'vetoHook.set', isInstalled });
      last = await h.takeSnapshot(reader, { since: last.clock, vetoHook: true });
      assert.deepEqual([last.generationKey !== undefined, last.changed], [isInstalled, ['veto-hook']]);
    }
    const { clock } = last;
    const minion = { master: 'm1', id: 'web-1' };
    const verdicts = [{ ...minion, compiled: { digest: 'd', clock: clock.tick }, is_rejected: false }];
    await store.recordMinionEvidence({ clock, nowMs: h.NOW_MS, generation: { id: 'g', verdicts } });
    assert.equal((await reader.getMinionStates(clock.incarnation, [minion]))[0]?.digest, 'd');
  });

  test('creates, updates and deletes a master', async () => {
    await h.withStore(create, async (store) => {
      const tick = await h.writeTick(store, h.putMaster('m1'));
      const record = { id: 'm1', envs: ['prod'], tokenIds: ['jti-1'], onUnknownMinion: 'register', tick };
      assert.deepEqual(await store.getMaster('m1'), record);
      const change = h.putMaster('m1', { envs: [], tokenIds: ['b', 'a'], onUnknownMinion: 'refuse' });
      const next = await h.writeTick(store, { ...change, expect: tick });
      const changed = { id: 'm1', envs: [], tokenIds: ['b', 'a'], onUnknownMinion: 'refuse', tick: next };
      assert.deepEqual(await store.listMasters(), [changed]);
      await h.writeTick(store, { kind: 'master.delete', id: 'm1', expect: next });
      assert.equal(await store.getMaster('m1'), undefined);
    });
  });

  test("preserves the order of a minion's memberships", async () => {
    await h.withStore(create, async (store) => {
      const collections = ['z', 'a', 'm'].map((id) => h.putCollection(id));
      const tick = await h.writeTick(
        store,
        ...collections,
        h.putMaster('m1'),
        h.putMinion('m1', 'web1', ['z', 'a', 'm']),
      );
      const record = { master: 'm1', id: 'web1', collections: ['z', 'a', 'm'], registeredBy: 'ada', tick };
      assert.deepEqual(await store.getMinion('m1', 'web1'), record);
      const next = await h.writeTick(store, { ...h.putMinion('m1', 'web1', ['m', 'z']), expect: tick });
      assert.deepEqual(await store.getMinion('m1', 'web1'), {
        ...record,
        collections: ['m', 'z'],
        tick: next,
      });
      assert.equal(await store.getMinion('m2', 'web1'), undefined);
      await h.writeTick(store, { kind: 'collection.delete', id: 'a', expect: undefined });
      await h.writeTick(store, { kind: 'minion.delete', master: 'm1', id: 'web1', expect: next });
      assert.equal(await store.getMinion('m1', 'web1'), undefined);
      await h.writeTick(store, { kind: 'collection.delete', id: 'z', expect: undefined });
    });
  });

  test('memberships by rule come before named ones, and setting one kind keeps the other', async () => {
    await h.withStore(create, async (store) => {
      const creations = ['a', 'b', 'c', 'z'].map((id) => h.putCollection(id));
      const first = await h.writeTick(
        store,
        ...creations,
        h.putMaster('m1'),
        h.putMinion('m1', 'web1', ['z', 'a']),
      );
      const setRuleMemberships = (collections: string[], expect?: number): Mutation => ({
        kind: 'minion.ruled',
        master: 'm1',
        id: 'web1',
        expect,
        collections,
      });
      const readMemberships = async (id = 'web1') => {
        const { collections, byRule, tick } = (await store.getMinion('m1', id)) ?? assert.fail();
        return [collections.join(), byRule?.join(), tick];
      };
      const tick = await h.writeTick(store, setRuleMemberships(['c', 'a', 'b'], first));
      assert.deepEqual(await readMemberships(), ['c,b,z,a', 'c,b', tick]);
      const { rows } = await store.listMinions({ collections: ['b'] }, { after: undefined, limit: 5 });
      assert.deepEqual(rows, [await store.getMinion('m1', 'web1')]);
      const minions = [{ master: 'm1', id: 'web1' }];
      const snapshot = await store.snapshot({
        since: undefined,
        scopes: [],
        collections: false,
        masters: [],
        minions,
      });
      assert.deepEqual(snapshot.minions.get('m1/web1'), rows[0]);
      const explicitTick = await h.writeTick(store, { ...h.putMinion('m1', 'web1', ['b']), expect: tick });
      assert.deepEqual(await readMemberships(), ['c,b', 'c', explicitTick]);
      await h.assertRefused(
        store.write(h.batch([{ kind: 'collection.delete', id: 'c', expect: undefined }])),
        'conflict',
      );
      await h.assertRefused(store.write(h.batch([setRuleMemberships(['c'], tick)])), 'precondition_failed');
      await h.assertRefused(store.write(h.batch([setRuleMemberships(['nope'])])), 'not_found');
      await h.assertRefused(store.write(h.batch([setRuleMemberships(['c', 'c'])])), 'bad_request');
      await h.assertRefused(
        store.write(h.batch([{ ...setRuleMemberships([]), id: 'web2' } as Mutation])),
        'not_found',
      );
      const clearedTick = await h.writeTick(store, setRuleMemberships([], explicitTick));
      assert.deepEqual(await readMemberships(), ['b', undefined, clearedTick]);
      const createdTick = await h.writeTick(store, {
        ...h.putMinion('m1', 'web2', ['z', 'a']),
        byRule: ['b', 'a'],
      });
      assert.deepEqual(await readMemberships('web2'), ['b,z,a', 'b', createdTick]);
    });
  });

  test('lists minions by master, by collection and by part of their ID', async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(
        store,
        h.putCollection('c1'),
        h.putCollection('c2'),
        h.putMaster('m1'),
        h.putMaster('m2'),
        h.putMinion('m2', 'a', ['c1', 'c2']),
        h.putMinion('m1', 'b', ['c2']),
        h.putMinion('m1', 'a'),
      );
      const listKeys = async (filter: MinionFilter) =>
        (await store.listMinions(filter, { after: undefined, limit: 10 })).rows.map(
          (minion) => `${minion.master}/${minion.id}`,
        );
      assert.deepEqual(await listKeys({}), ['m1/a', 'm1/b', 'm2/a']);
      assert.deepEqual(await listKeys({ master: 'm1' }), ['m1/a', 'm1/b']);
      assert.deepEqual(await listKeys({ collections: ['c2'] }), ['m1/b', 'm2/a']);
      assert.deepEqual(await listKeys({ master: 'm2', collections: ['c1'] }), ['m2/a']);
      assert.deepEqual(await listKeys({ collections: ['c1', 'c2', 'c3'] }), ['m1/b', 'm2/a']);
      assert.deepEqual(await listKeys({ collections: [] }), []);
      const page = { after: undefined, limit: 1 };
      const { next } = await store.listMinions({ collections: ['c1', 'c2'] }, page);
      assert.equal(next, 'm1/b', 'who is in both is on one page only');
      const rest = await store.listMinions({ collections: ['c1', 'c2'] }, { ...page, after: next });
      assert.deepEqual([rest.rows.map(({ id }) => id), rest.next], [['a'], undefined]);
      const firstMember = await store.listMinions({ collections: ['c2'] }, page);
      assert.equal(firstMember.next, 'm1/b');
      const lastMember = await store.listMinions({ collections: ['c2'] }, { ...page, after: 'm1/b' });
      assert.deepEqual(lastMember, rest);
      assert.deepEqual(await listKeys({ master: 'm3' }), []);
      await h.writeTick(store, h.putMinion('m1', 'Web.1', ['c1']), h.putMinion('m2', 'old-web-1'));
      assert.deepEqual(await listKeys({ search: 'wEB' }), ['m1/Web.1', 'm2/old-web-1']);
      assert.deepEqual(await listKeys({ search: 'b.1' }), ['m1/Web.1'], 'a dot is no pattern');
      assert.deepEqual(await listKeys({ search: 'web', collections: ['c1'] }), ['m1/Web.1']);
      const later = await store.listMinions({ search: 'web' }, { after: 'm1/Web.1', limit: 5 });
      assert.deepEqual(
        later.rows.map(({ id }) => id),
        ['old-web-1'],
      );
      await h.writeTick(store, h.putMinion('m1', '0', ['c1', 'c2']));
      const first = await store.listMinions({ collections: ['c1', 'c2'] }, page);
      assert.equal(first.next, 'm1/0', 'who is in both takes one place on a page');
    });
  });

  test("lists pillars by their minion's master, even with similar master names and after a move", async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, ...['m1', 'm1.b', 'xm1'].map((id) => h.putMaster(id)));
      await h.writeTick(
        store,
        ...['m1', 'm1.b', 'xm1'].flatMap((id) => [h.putMinion(id, 'a'), h.putMinion(id, 'é')]),
      );
      const toTarget = (master: string, minion: string) => minionTarget(minion, master);
      await h.writeTick(
        store,
        h.createPillar('p1', toTarget('m1', 'a')),
        h.createPillar('p2', { ...toTarget('m1', 'é'), name: 'n' }),
        h.createPillar('p3', toTarget('m1.b', 'a')),
        h.createPillar('p4', toTarget('xm1', 'a')),
        h.createPillar('p5'),
      );
      const listPids = async (master: string, overrides = {}, limit = 9) => {
        const filter = { tgtTypes: ['minion', 'root'] as const, master, ...overrides };
        return (await store.listPillars(filter, { after: undefined, limit })).rows.map(({ pid }) => pid);
      };
      assert.deepEqual(await listPids('m1'), ['p1', 'p2']);
      assert.deepEqual(await listPids('m1', {}, 1), ['p1']);
      assert.deepEqual(await listPids('m1', { name: 'n' }), ['p2']);
      assert.deepEqual(await listPids('m1', { tgtId: 'a' }), ['p1']);
      assert.deepEqual([await listPids('m1.b'), await listPids('nobody')], [['p3'], []]);
      const place = { ...toTarget('xm1', 'é'), name: 'n' };
      const { tgtType, tgtId, pillarenv, name } = place;
      const move = { kind: 'pillar.move', pid: 'p2', expectTick: 3, value: 1n } as const;
      await h.writeTick(store, { ...move, place: { tgtType, tgtId, pillarenv, name } });
      assert.deepEqual([await listPids('m1'), await listPids('xm1')], [['p1'], ['p2', 'p4']]);
      await h.writeTick(store, { ...move, expectTick: 4, place: { ...rootTarget, name } });
      assert.deepEqual(await listPids('xm1'), ['p4']);
    });
  });

  test("enforces a master's minion limit, even for concurrent registrations", async () => {
    await h.withStore(create, async (store) => {
      await h.writeTick(store, h.putMaster('m1'), h.putMaster('m2'), h.putMinion('m2', 'other'));
      const put = (id: string) => store.write(h.batch([{ ...h.putMinion('m1', id), maxOfMaster: 3 }]));
      const outcomes = await Promise.allSettled(['a', 'b', 'c', 'd', 'e'].map(put));
      assert.equal(outcomes.filter(({ status }) => status === 'fulfilled').length, 3);
      await h.assertRefused(put('f'), 'forbidden');
      await h.assertRefused(put('a'), 'already_exists');
      await h.writeTick(store, h.putMinion('m1', 'g'));
      await h.assertRefused(put('h'), 'forbidden');
    });
  });

  test('a token records the identity behind it', async () => {
    await h.withStore(create, async (store) => {
      const identity = { kind: 'person', issuer: 'https://id.example', subject: 'ann' } as const;
      for (const [id, fields] of Object.entries({
        a: { identity },
        b: { madeBy: identity },
        c: { parentId: 'b' },
      })) {
        const put = h.putToken(id, fields);
        const tick = await h.writeTick(store, put);
        assert.deepEqual(await store.getToken(id), { ...put.record, tick });
      }
    });
  });

  test('creates, updates and deletes an API token', async () => {
    await h.withStore(create, async (store) => {
      const tick = await h.writeTick(store, h.putToken('t1'));
      const record = { ...h.putToken('t1').record, tick };
      assert.deepEqual(await store.getToken('t1'), record);
      const roles = ['secret-reader', 'editor'] as const;
      const scopedRoles = [
        { role: 'editor', tgt_types: ['minion', 'root'], name_prefixes: ['a"', 'é'] },
        { role: 'viewer', collections: ['web'] },
      ] as const;
      const overrides = {
        roles,
        expiresAtMs: h.NOW_MS + 1,
        lastUsedAtMs: h.NOW_MS,
        scopedRoles: structuredClone(scopedRoles) as unknown as ApiTokenRecord['scopedRoles'],
      };
      const next = await h.writeTick(store, { ...h.putToken('t1', overrides), expect: tick });
      assert.deepEqual(await store.listTokens(), [{ ...record, ...overrides, tick: next }]);
      await h.writeTick(store, { kind: 'token.delete', id: 't1', expect: next });
      assert.deepEqual(await store.listTokens(), []);
      assert.equal(await store.getToken('t1'), undefined);
    });
  });

  test("records a token's last use without a tick, and never moves it backward", async () => {
    await h.withStore(create, async (store) => {
      const tick = await h.writeTick(store, h.putToken('t1'));
      const readLastUse = async () => (await store.getToken('t1'))?.lastUsedAtMs;
      assert.equal(await readLastUse(), undefined);
      await store.recordTokenUse('t1', h.NOW_MS + 400 * 86_400_000);
      await store.recordTokenUse('t1', h.NOW_MS + 5);
      await store.recordTokenUse('t1', h.NOW_MS + 3);
      assert.equal(await readLastUse(), h.NOW_MS + 5);
      await store.recordTokenUse('gone', h.NOW_MS);
      assert.equal((await store.listTokens()).length, 1);
      const { clock } = await h.takeSnapshot(store);
      assert.deepEqual([clock.tick, (await store.getToken('t1'))?.tick], [tick, tick]);
    });
  });
}
