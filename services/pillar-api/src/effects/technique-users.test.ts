import assert from 'node:assert/strict';
import { test } from 'node:test';
import { taskTarget } from '@colonnade/contracts';
import type { Mutation } from '@colonnade/estate-store';
import { fromPlain } from '@colonnade/value';
import {
  createPillar,
  openTestEstate,
  putCollection,
  putMasterEnvs,
  putMinion,
} from '../../test/narrow-estate.ts';
import { findEffects } from './effects.ts';
import { createReferenceCache } from './reference-cache.ts';
import { listTechniqueUserKeys } from './technique-users.ts';

const TASK_ID = '0123456789abcdef01234567';
const OTHER_TASK_ID = '0123456789abcdef01234568';
const NAME = 'technique/banner/1.0';
const TECHNIQUE = {
  instances: 'merged',
  path: 'techniques/system/banner/1.0',
  files: { 'init.sls': 'a'.repeat(64) },
};

test('a changed technique reaches the minions whose directives may name it, or else all', async () => {
  await using estate = await openTestEstate();
  await estate.write([
    putMasterEnvs([], 'absent'),
    ...['eu', 'db'].map((id) => putCollection(id, undefined, 'absent')),
    putCollection('web', 'eu', 'absent'),
    putMinion('web.example', ['web'], 'absent'),
    putMinion('db.example', ['db'], 'absent'),
    createPillar('db', 'directive/other', { technique: 'banner/2.0' }),
  ]);
  const technique = createPillar('base', NAME, TECHNIQUE);
  const { pid } = technique.record;
  const listUsersAfter = async (mutation: Mutation) => {
    await estate.write([mutation]);
    await using view = await estate.store.openView();
    return (await listTechniqueUserKeys(estate.store, [{ pid, clock: view.clock.tick }]))?.join() ?? 'all';
  };
  let revision = 0;
  const update = (value: object = { ...TECHNIQUE, name: `Banner ${++revision}` }): Mutation => {
    return { kind: 'pillar.update', pid, expectTick: undefined, value: fromPlain(value), isSecret: false };
  };
  const remove = (id: string): Mutation => ({ kind: 'pillar.delete', pid: id, expectTick: undefined });
  assert.equal(await listUsersAfter(technique), '');
  assert.equal(await listUsersAfter(update({ malformed: true })), 'all');
  assert.equal(await listUsersAfter(update()), 'all');
  for (const [pillar, expected] of [
    [createPillar('eu', 'directive/a', { technique: 'banner/1.0' }), 'm/web.example'],
    [createPillar('db.example', 'directive/a', { technique: 'banner/1.0' }), 'm/db.example'],
    [createPillar('db', 'directive/a', { technique: { '!ref': 'chosen' } }), 'm/db.example'],
    [createPillar('base', 'directive/a', { technique: 'banner/1.0' }), 'all'],
    [createPillar('db', NAME, TECHNIQUE), 'all'],
  ] as const) {
    await estate.write([pillar]);
    assert.equal(await listUsersAfter(update()), expected);
    await estate.write([remove(pillar.record.pid)]);
  }
  const master = putMasterEnvs([]) as Extract<Mutation, { kind: 'master.put' }>;
  await estate.write([{ ...master, record: { ...master.record, serve: 'generation' } }]);
  assert.equal(await listUsersAfter(update()), 'all');
  await estate.write([master]);
  assert.equal(await listUsersAfter(remove(pid)), '');
});

test('the effects of a technique count only the minions whose directives may name it', async (t) => {
  await using estate = await openTestEstate();
  await estate.write([
    putMasterEnvs(['dev'], 'absent'),
    putCollection('eu', undefined, 'absent'),
    putCollection('web', 'eu', 'absent'),
    putMinion('web.example', ['web'], 'absent'),
    putMinion('db.example', [], 'absent'),
    putMinion('idle.example', [], 'absent'),
    createPillar('eu', 'directive/a', { technique: 'banner/1.0' }),
    createPillar('base', 'directive/other', { technique: 'banner/2.0' }),
  ]);
  const references = createReferenceCache(estate.store);
  const listRecipients = async (...mutations: Mutation[]) => {
    const { affected, changes } = await findEffects(estate.store, references, mutations);
    const row = changes.find(({ path }) => path.includes('banner'));
    return [affected, row?.minions.join(), row?.new_minion];
  };
  const technique = createPillar('base', NAME, TECHNIQUE);
  const createDirective = (scope: string) => createPillar(scope, 'directive/b', { technique: 'banner/1.0' });
  const everyone = [3, 'm/db.example,m/idle.example,m/web.example', true];
  assert.deepEqual(await listRecipients(technique), [1, 'm/web.example', false]);
  assert.deepEqual(await listRecipients(technique, createDirective('db.example')), [
    2,
    'm/db.example,m/web.example',
    false,
  ]);
  assert.deepEqual(await listRecipients(technique, createDirective('base')), everyone);
  assert.deepEqual(await listRecipients(technique, createDirective('dev')), everyone);
  assert.deepEqual(await listRecipients(createPillar('base', NAME, { malformed: true })), everyone);

  const minions = [{ master: 'm', id: 'db.example' }];
  const task = { id: TASK_ID, templateId: 'deploy', minions, collections: [], expiresAtMs: 9e12 };
  await estate.write([
    { kind: 'template.put', expect: 'absent', record: { id: 'deploy', name: 'deploy', schema: null } },
    { kind: 'task.create', record: task },
    { kind: 'pillar.create', record: { ...createDirective('base').record, ...taskTarget(TASK_ID) } },
  ]);
  assert.deepEqual(await listRecipients(technique), [2, 'm/db.example,m/web.example', false]);
  await estate.write([{ kind: 'task.setState', id: TASK_ID, expectTick: undefined, state: 'cancelled' }]);
  assert.deepEqual(await listRecipients(technique), [1, 'm/web.example', false]);

  const forCollection = { ...task, id: OTHER_TASK_ID, minions: [], collections: ['all-db'] };
  const taskDirective = { ...createDirective('base').record, ...taskTarget(OTHER_TASK_ID) };
  await estate.write([
    putCollection('all-db', undefined, 'absent'),
    putCollection('db', 'all-db', 'absent'),
    putMinion('db-2.example', ['db'], 'absent'),
    { kind: 'task.create', record: forCollection },
    { kind: 'pillar.create', record: taskDirective },
  ]);
  assert.deepEqual(await listRecipients(technique), [2, 'm/db-2.example,m/web.example', false]);
  t.mock.timers.enable({ apis: ['Date'], now: task.expiresAtMs });
  assert.deepEqual(await listRecipients(technique), [1, 'm/web.example', false]);
});
