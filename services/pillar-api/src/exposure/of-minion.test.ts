import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { ColonnadeError, joinOutline, startCall } from '@colonnade/contracts';
import { type Mutation, openSqliteStore } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import { tempDir } from '../../../../test/support/temp.ts';
import { findForMinion } from './of-minion.ts';

const WHOLE = { $enc: { kid: 'k', ct_b64: 'x' } };
const SEALED = { '!sealed': 'a'.repeat(12) };
const outline = (value: Value, hidden: boolean) => joinOutline(WHOLE, { value, hidden });
const placeOf = (name: string, pillarenv: string) =>
  ({ tgtType: 'root', tgtId: 'root', name, pillarenv }) as const;

test('a minion may know secrets that were later moved, hidden or no longer referenced', async () => {
  await using dir = await tempDir('exposure');
  await using store = await openSqliteStore({ path: path.join(dir.path, 'estate.sqlite') });
  const write = async (mutation: Mutation) =>
    (await store.write({ by: 'ann', atMs: 0, events: [], mutations: [mutation] })).clock.tick;
  const create = (pid: string, value: Value, env = 'base') =>
    write({ kind: 'pillar.create', record: { pid, ...placeOf(pid, env), value, isSecret: true } });
  const update = (pid: string, value: Value) =>
    write({ kind: 'pillar.update', pid, expectTick: undefined, value, isSecret: true });
  const remove = (pid: string) => write({ kind: 'pillar.delete', pid, expectTick: undefined });
  await write({
    kind: 'master.put',
    expect: 'absent',
    record: { id: 'm', envs: [], tokenIds: [], onUnknownMinion: 'refuse' },
  });
  await write({
    kind: 'minion.put',
    expect: 'absent',
    record: { master: 'm', id: 'web', collections: [], registeredBy: 'ann' },
  });

  const expectTick = await create('moved', WHOLE);
  await write({
    kind: 'pillar.move',
    pid: 'moved',
    expectTick,
    place: placeOf('moved', 'other'),
    value: WHOLE,
  });
  await create('hid', outline(SEALED, true));
  await update('hid', outline(SEALED, false));
  await update('hid', outline(SEALED, true));
  await create('target', outline(SEALED, true));
  await create('source', outline({ '!ref': 'nothing' }, false));
  await update('source', outline({ '!secret-ref': 'target' }, false));
  await remove('source');
  await create('stays', WHOLE);
  await update('stays', WHOLE);
  await create('unused', outline(SEALED, true));
  await update('unused', outline({ key: SEALED }, true));
  await create('foreign', WHOLE, 'other');
  await create('deleted', WHOLE);
  await remove('deleted');
  const left = { '!sealed': 'b'.repeat(12) };
  const other = { '!sealed': 'c'.repeat(12) };
  await create('emptied', outline({ key: { '!sealed': 'd'.repeat(12) } }, false));
  await update('emptied', outline({ key: left }, false));
  await remove('emptied');
  await create('receiver', outline({ key: left, other }, false), 'other');

  const bus = { request: () => Promise.reject(new ColonnadeError('conflict', 'there is no log')) };
  const deps = { store, bus, call: startCall(60_000) };
  const { findings, limits } = await findForMinion(deps, { master: 'm', id: 'web', collections: [] });
  assert.deepEqual(findings.map(({ pillar, why }) => `${pillar.pillarenv} ${pillar.name} ${why}`).sort(), [
    'base hid former-scope',
    'base stays scope',
    'base target referred',
    'other moved former-scope',
    'other receiver former-scope',
  ]);
  assert.match(String(limits), /other environments, which could not be listed: there is no log/u);
});
