// These changes come straight to the pipeline, as they would from a route that forgot to check its caller.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import {
  collectionTarget,
  type Role,
  rootTarget,
  type ScopedRole,
  startCall,
  taskTemplateTarget,
} from '@colonnade/contracts';
import { type Mutation, openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import { computeRights, type Principal } from '../../auth/authenticate.ts';
import { createReferenceCache } from '../../effects/reference-cache.ts';
import { type ChangeEntryPoint, createRequestlessActor } from '../../estate/pipeline-types.ts';
import { readClockAndChangedKeys } from '../../estate/read-snapshot.ts';
import { createEstate } from '../submit.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const path = `${resources.use(await tempDir('rights')).path}/estate.sqlite`;
const store = resources.use(await openSqliteStore({ path }));
const lifecycle = { async beforeDeletion() {} };
const stubs = { lifecycle, onWritten() {}, onReconcileFailed() {} };
const estate = createEstate({
  ...(stubs as unknown as Parameters<typeof createEstate>[0]),
  store,
  references: createReferenceCache(store),
  maxMutations: 1000,
  createGate: () => (attempt) => attempt.commit({}),
});

function submit(role: Role | ScopedRole, entryPoint: ChangeEntryPoint, mutation: Mutation) {
  const assignedRoles =
    typeof role === 'string' ? { roles: [role], scopedRoles: [] } : { roles: [], scopedRoles: [role] };
  const principal = { sub: 'ann', ...computeRights(assignedRoles, store) } as Principal;
  const request = { principal, call: startCall(60_000), isReviewable: true };
  return estate.submit({
    door: entryPoint,
    actor: { ...createRequestlessActor('ann'), request },
    mutations: [mutation],
  });
}

const WEB: ScopedRole = { role: 'editor', collections: ['web'] };
const master = { id: 'm', envs: [], tokenIds: [], onUnknownMinion: 'register' } as const;
const putCollection = (id: string, parentId?: string): Mutation => ({
  kind: 'collection.put',
  expect: id === 'shop' && parentId !== 'web' ? undefined : 'absent',
  record: { id, name: id, parentId, owner: 'ann' },
});
const putForBob = (id: string, parentId?: string): Mutation => ({
  kind: 'collection.put',
  expect: 'absent',
  record: { id, name: id, parentId, owner: 'bob' },
});
const create = (name: string, target = rootTarget): Mutation => ({
  kind: 'pillar.create',
  record: { pid: name, ...target, name, value: 'x', isSecret: false },
});
const putMinionIn = (...collections: string[]): Mutation => ({
  kind: 'minion.put',
  expect: 'absent',
  record: { master: 'm', id: 'a', collections, registeredBy: 'ann' },
});
const deliveringTask: Mutation = {
  kind: 'task.copy',
  record: {
    id: 'job',
    templateId: 't',
    state: 'created',
    minions: [],
    collections: ['db'],
    delivery: '{}',
    expiresAtMs: undefined,
    endedAtMs: undefined,
  },
};

/** Each change, a role that may not make it, and the permission that it lacks. Later ones build on earlier ones. */
const CHANGES: [ChangeEntryPoint, Mutation, Role | ScopedRole, string][] = [
  ['membership', { kind: 'master.put', expect: 'absent', record: master }, 'editor', 'master:write'],
  ['membership', putCollection('web'), 'viewer', 'collection:write'],
  ['membership', putCollection('db'), WEB, 'collection:write'],
  ['membership', putCollection('shop', 'web'), 'viewer', 'collection:write'],
  ['membership', putCollection('shop', 'db'), WEB, 'collection:write'],
  ['membership', putForBob('bobs'), 'editor', 'collection:assign-owner'],
  ['import', putForBob('child', 'bobs'), 'editor', 'collection:assign-owner'],
  ['membership', putMinionIn('db'), { role: 'editor', tgt_types: ['minion'] }, 'minion:write'],
  ['pillar', create('port', collectionTarget('db', 'ann')), WEB, 'pillar:write'],
  ['pillar', create('motd'), { role: 'editor', name_prefixes: ['app_'] }, 'pillar:write'],
  ['pillar', create('schedule'), 'editor', 'pillar:salt-control'],
  ['pillar', { kind: 'pillar.delete', pid: 'motd', expectTick: undefined }, WEB, 'pillar:write'],
  ['settings', { kind: 'pillar.purgeHistory', pid: 'port' }, 'editor', 'pillar:purge-history'],
  ['pillar', { kind: 'pillar.purge', pid: 'motd', expectTick: undefined }, 'editor', 'pillar:purge-history'],
  ['rule', { kind: 'collection.rule', id: 'web', expect: undefined, rule: undefined }, WEB, 'minion:write'],
  [
    'task',
    { kind: 'template.put', expect: 'absent', record: { id: 't', name: 't', schema: true } },
    WEB,
    'pillar:write',
  ],
  ['import', create('size', taskTemplateTarget('t', 'bob')), 'editor', 'collection:assign-owner'],
  ['import', deliveringTask, 'editor', 'secret:reveal'],
  ['minion', { kind: 'minion.delete', master: 'm', id: 'a', expect: undefined }, WEB, 'minion:write'],
];

test('the pipeline refuses a caller who lacks a permission, before anything is written', async () => {
  for (const [entryPoint, mutation, role, permission] of CHANGES) {
    const { clock } = await readClockAndChangedKeys(store);
    const refusal = { code: 'forbidden', message: new RegExp(`needs the permission ${permission} `, 'u') };
    await assert.rejects(submit(role, entryPoint, mutation), refusal, mutation.kind);
    assert.deepEqual((await readClockAndChangedKeys(store)).clock, clock);
    assert.equal((await submit('admin', entryPoint, mutation)).clock.tick, clock.tick + 1);
  }
});
