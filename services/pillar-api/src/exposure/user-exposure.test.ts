import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { ColonnadeError, joinOutline, rootTarget, startCall } from '@colonnade/contracts';
import { type Mutation, openSqliteStore } from '@colonnade/estate-store';
import { createPillar, writeTick } from '@colonnade/test-support/estate-store/harness';
import { tempDir } from '@colonnade/test-support/temp';
import { createMovedFieldFinder } from './moved-fields.ts';
import { findRevealedSecrets } from './proposal-exposure.ts';
import type { ExposureFinding } from './secrets.ts';
import { findUserExposure } from './user-exposure.ts';

const toFieldId = (key: string) => key.repeat(12);
const buildContent = (keys: string) => {
  const value = Object.fromEntries([...keys].map((key) => [key, { '!sealed': toFieldId(key) }]));
  return keys === ''
    ? { value: {}, isSecret: false }
    : { value: joinOutline({ $enc: { kid: 'k', ct_b64: 'x' } }, { value, hidden: false }), isSecret: true };
};
const formatFindings = (findings: readonly ExposureFinding[]) =>
  findings.map(({ pillar, secret, reasons }) => `${pillar.name}:${secret.field} ${reasons}`).sort();

test('a field that moves to another pillar stays listed, whatever becomes of its first pillar', async () => {
  await using dir = await tempDir('exposure');
  await using store = await openSqliteStore({ path: path.join(dir.path, 'estate.sqlite') });
  let atMs = 0;
  const write = (by: string, mutation: Mutation) =>
    store.write({ by, atMs: ++atMs, events: [], mutations: [mutation] });
  const target = { tgtType: 'root', tgtId: 'root', pillarenv: 'base' } as const;
  const create = (by: string, pid: string, keys: string) =>
    write(by, { kind: 'pillar.create', record: { pid, name: pid, ...target, ...buildContent(keys) } });
  const update = (pid: string, keys: string) =>
    write('bob', { kind: 'pillar.update', pid, expectTick: undefined, ...buildContent(keys) });
  // This pillar is read first, so the user is already known when the search reaches the others.
  await create('ada', 'first', '');
  await create('ada', 'secret', 'ab');
  await create('ada', 'plain', 'c');
  await create('ada', 'deleted', 'd');
  await update('secret', 'b');
  await update('plain', '');
  await write('bob', { kind: 'pillar.delete', pid: 'deleted', expectTick: undefined });
  await create('bob', 'target', 'acde');

  const bus = { request: () => Promise.reject(new ColonnadeError('conflict', 'there is no log')) };
  const { findings } = await findUserExposure({ store, bus, call: startCall(600_000) }, 'ada', undefined);
  assert.deepEqual(formatFindings(findings), [
    'secret:b wrote',
    'target:a wrote',
    'target:c wrote',
    'target:d wrote',
  ]);

  const reveal = { at: '2026-01-01T00:00:00Z', uri: '/', revealed: { clock: 1, fields: [toFieldId('e')] } };
  const deps = { store, findMoved: createMovedFieldFinder(store) };
  const revealed = await findRevealedSecrets(deps, 'purged', new Set(['eve']), [reveal as never]);
  assert.deepEqual(formatFindings(revealed), ['target:e revealed']);
});

test('a secret that takes the place of a deleted plain value is listed, even after a rename', async () => {
  await using dir = await tempDir('exposure');
  await using store = await openSqliteStore({ path: path.join(dir.path, 'estate.sqlite') });
  const whole = { value: { $enc: { kid: 'k', ct_b64: 'x' } }, isSecret: true };
  const createAndRename = async (pid: string) => {
    await writeTick(store, createPillar(pid, whole));
    const { tick: expectTick } = (await store.getPillar(pid)) ?? assert.fail();
    const place = { ...rootTarget, name: `${pid}-renamed` };
    await writeTick(store, { kind: 'pillar.move', pid, expectTick, place, value: whole.value });
  };
  await createAndRename('earlier');
  for (const name of ['earlier', 'fields', 'later', 'whole']) {
    await writeTick(store, createPillar(`old-${name}`, { name, value: { a: 'text' } }));
    await writeTick(store, { kind: 'pillar.delete', pid: `old-${name}`, expectTick: undefined });
  }
  await createAndRename('later');
  await writeTick(store, createPillar('fields', buildContent('ab')), createPillar('whole', whole));
  await writeTick(store, createPillar('other', whole));

  const bus = { request: () => Promise.reject(new ColonnadeError('conflict', 'there is no log')) };
  const { findings } = await findUserExposure({ store, bus, call: startCall(600_000) }, 'eve', undefined);
  assert.deepEqual(formatFindings(findings).sort(), [
    'fields:a was-plain',
    'later-renamed: was-plain',
    'whole: was-plain',
  ]);
});
