import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { ColonnadeError, joinOutline, startCall, taskEnv } from '@colonnade/contracts';
import { type Mutation, openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import type { Value } from '@colonnade/value';
import { findMinionExposure } from './minion-exposure.ts';

const WHOLE_SECRET = { $enc: { kid: 'k', ct_b64: 'x' } };
const SEALED = { '!sealed': 'a'.repeat(12) };
const buildOutline = (value: Value, hidden: boolean) => joinOutline(WHOLE_SECRET, { value, hidden });
const buildAddress = (name: string, pillarenv: string) =>
  ({ tgtType: 'root', tgtId: 'root', name, pillarenv }) as const;
const WEB = { master: 'm', id: 'web' };
const REGISTER: Mutation[] = [
  {
    kind: 'master.put',
    expect: 'absent',
    record: { id: 'm', envs: [], tokenIds: [], onUnknownMinion: 'refuse' },
  },
  { kind: 'minion.put', expect: 'absent', record: { ...WEB, collections: [], registeredBy: 'ann' } },
];
const bus = { request: () => Promise.reject(new ColonnadeError('conflict', 'there is no log')) };

test('a minion may know secrets that were later moved, hidden or no longer referenced', async () => {
  await using dir = await tempDir('exposure');
  await using store = await openSqliteStore({ path: path.join(dir.path, 'estate.sqlite') });
  const write = async (mutation: Mutation) =>
    (await store.write({ by: 'ann', atMs: 0, events: [], mutations: [mutation] })).clock.tick;
  const create = (pid: string, value: Value, env = 'base') =>
    write({ kind: 'pillar.create', record: { pid, ...buildAddress(pid, env), value, isSecret: true } });
  const update = (pid: string, value: Value) =>
    write({ kind: 'pillar.update', pid, expectTick: undefined, value, isSecret: true });
  const remove = (pid: string) => write({ kind: 'pillar.delete', pid, expectTick: undefined });
  for (const mutation of REGISTER) await write(mutation);

  const expectTick = await create('moved', WHOLE_SECRET);
  await write({
    kind: 'pillar.move',
    pid: 'moved',
    expectTick,
    place: buildAddress('moved', 'other'),
    value: WHOLE_SECRET,
  });
  await create('hid', buildOutline(SEALED, true));
  await update('hid', buildOutline(SEALED, false));
  await update('hid', buildOutline(SEALED, true));
  await create('target', buildOutline(SEALED, true));
  await create('source', buildOutline({ '!ref': 'nothing' }, false));
  await update('source', buildOutline({ '!secret-ref': 'target' }, false));
  await remove('source');
  await create('stays', WHOLE_SECRET);
  await update('stays', WHOLE_SECRET);
  await create('unused', buildOutline(SEALED, true));
  await update('unused', buildOutline({ key: SEALED }, true));
  await create('colonnade_secret/db', buildOutline(SEALED, true));
  await create('foreign', WHOLE_SECRET, 'other');
  await create('deleted', WHOLE_SECRET);
  await remove('deleted');
  const removedField = { '!sealed': 'b'.repeat(12) };
  const otherField = { '!sealed': 'c'.repeat(12) };
  await create('emptied', buildOutline({ key: { '!sealed': 'd'.repeat(12) } }, false));
  await update('emptied', buildOutline({ key: removedField }, false));
  await remove('emptied');
  await create('receiver', buildOutline({ key: removedField, other: otherField }, false), 'other');

  const deps = { store, bus, call: startCall(60_000) };
  const { findings, limits } = await findMinionExposure(deps, { master: 'm', id: 'web', collections: [] });
  assert.deepEqual(
    findings.map(({ pillar, reasons }) => `${pillar.pillarenv} ${pillar.name} ${reasons}`).sort(),
    [
      'base colonnade_secret/db scope',
      'base hid former-scope',
      'base stays scope',
      'base target referred',
      'other moved former-scope',
      'other receiver former-scope',
    ],
  );
  assert.match(String(limits), /other environments, which could not be listed: there is no log/u);
});

test("the secrets of a minion's tasks are found without a query for each task", async (t) => {
  await using dir = await tempDir('exposure');
  await using store = await openSqliteStore({ path: path.join(dir.path, 'estate.sqlite') });
  const task = { templateId: 't', minions: [WEB], collections: [], expiresAtMs: undefined };
  const createTaskSecret = (id: string): Mutation => ({
    kind: 'pillar.create',
    record: {
      pid: id,
      name: id,
      tgtType: 'task',
      tgtId: id,
      pillarenv: taskEnv(id),
      value: WHOLE_SECRET,
      isSecret: true,
    },
  });
  const mutations: Mutation[] = [
    ...REGISTER,
    { kind: 'template.put', expect: 'absent', record: { id: 't', name: 't', schema: true } },
    ...Array.from(
      { length: 300 },
      (_, i): Mutation => ({ kind: 'task.create', record: { ...task, id: `k${i}` } }),
    ),
    ...['k0', 'k1', 'k99'].map(createTaskSecret),
  ];
  const end: Mutation = { kind: 'task.setState', id: 'k1', expectTick: undefined, state: 'succeeded' };
  for (const batch of [mutations, [end]])
    await store.write({ by: 'ann', atMs: 0, events: [], mutations: batch });
  const { mock } = t.mock.method(store, 'listPillars');
  const { findings } = await findMinionExposure(
    { store, bus, call: startCall(60_000) },
    { ...WEB, collections: [] },
  );
  assert.deepEqual(findings.map(({ pillar, reasons }) => `${pillar.name} ${reasons}`).sort(), [
    'k0 scope',
    'k1 former-scope',
    'k99 scope',
  ]);
  assert.ok(mock.callCount() < 10, `${mock.callCount()} queries`);
});
