import assert from 'node:assert/strict';
import { test } from 'node:test';
import { taskTarget } from '@colonnade/contracts';
import type { Mutation } from '@colonnade/estate-store';
import {
  createPillar,
  findApprovalFacts,
  openTestEstate,
  putCollection,
  putMasterEnvs,
  putMinion,
  putProtection,
} from '../../test/narrow-estate.ts';
import { createReferenceCache } from '../effects/reference-cache.ts';
import { prepareApply } from './apply.ts';

const TASK_ID = '0123456789abcdef01234567';

/** Plans a proposal, lets a rival write land, and then commits the proposal with its guards. */
async function applyAfter(rival: Mutation[], proposed: Mutation, earlier: Mutation[] = []): Promise<void> {
  await using estate = await openTestEstate();
  const { store, write } = estate;
  const { clock } = await write([
    putMasterEnvs([], 'absent'),
    ...['prod', 'lab'].map((id) => putCollection(id, undefined, 'absent')),
    putMinion('a.example', ['prod'], 'absent'),
    putProtection('prod'),
    { kind: 'template.put', expect: 'absent', record: { id: 'deploy', name: 'deploy', schema: null } },
    ...earlier,
  ]);
  const facts = await findApprovalFacts(store, createReferenceCache(store), [proposed]);
  const content = { mutations: [proposed], events: [] };
  const plan = { clock, content, change: content, needs: [], facts };
  const proposal = {
    id: 'one',
    reason: 'Why',
    author: { tokens: [{ sub: 'ann' }] },
    approvals: [],
    protections: [],
  };
  const { change } = await prepareApply(
    { estate } as never,
    proposal as never,
    plan as never,
    {
      principal: { sub: 'ann' },
    } as never,
  );
  const guards = change.proposal?.ending?.mutations.filter(({ kind }) => kind.startsWith('scope.')) ?? [];
  await write(rival);
  await write([proposed, ...guards]);
}

function createLabTask(): Mutation[] {
  const { record } = createPillar('base', 'command', 'unreviewed');
  const task = { id: TASK_ID, templateId: 'deploy', minions: [], collections: ['lab'], expiresAtMs: 9e12 };
  return [
    { kind: 'task.create', record: task },
    { kind: 'pillar.create', record: { ...record, ...taskTarget(TASK_ID) } },
  ];
}

test('a task that races an apply stops it only if protected minions could gain that task', async () => {
  const joinLab = putMinion('a.example', ['prod', 'lab']);
  await assert.rejects(applyAfter(createLabTask(), joinLab), { code: 'precondition_failed' });
  await applyAfter(createLabTask(), createPillar('prod', 'motd', 'hello'));
  const start: Mutation = { kind: 'task.setState', id: TASK_ID, expectTick: undefined, state: 'running' };
  await applyAfter([start], joinLab, createLabTask());
});
