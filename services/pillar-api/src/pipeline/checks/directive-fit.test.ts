import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { rootTarget } from '@colonnade/contracts';
import type { Mutation, PillarRecord } from '@colonnade/estate-store';
import { actor, openEstate } from '../../../test/rule-estate.ts';
import type { ChangeRequest } from '../../estate/pipeline-types.ts';
import { createSchemaEngine } from '../../schemas/schema-engine.ts';

const NAME = 'technique/banner/1';
const UNTYPED = { path: 'techniques/c/banner/1', instances: 'one', files: { 'init.sls': 'a'.repeat(64) } };
const TYPED = { ...UNTYPED, parameters: { type: 'object', required: ['text'] } };
const REFUSAL = /schema of technique\/banner\/1 rejects directive\/old in base/u;

const toPillar = (name: string, value: object) => ({ kind: 'pillar', tgt_type: 'root', name, value });
const toFile = (name: string, form: object) => ({
  kind: 'pillar',
  scope: { kind: 'env', id: 'base' },
  name,
  form,
  hidden: false,
});
const toDirective = (parameters: object) => ({ technique: 'banner/1', parameters });

async function openWithMisfit(t: TestContext) {
  const schemas = createSchemaEngine();
  t.after(() => schemas[Symbol.asyncDispose]());
  const records = [toPillar(NAME, UNTYPED), toPillar('directive/old', toDirective({ line: 'Hello' }))];
  const world = await openEstate(t, records, schemas);
  const stored = (await world.store.findPillar('root', rootTarget.tgtId, NAME, 'base')) as PillarRecord;
  const record = { ...stored, value: TYPED };
  const expectTick = stored.tick;
  const update: Mutation = {
    kind: 'pillar.update',
    pid: stored.pid,
    expectTick,
    value: TYPED,
    isSecret: false,
  };
  const restore: Mutation = { kind: 'pillar.restore', expectTick, record };
  const submit = (mutation: Mutation, fields: Partial<ChangeRequest> = {}) =>
    world.estate.submit({ door: 'pillar', actor, mutations: [mutation], ...fields });
  return { ...world, update, restore, submit };
}

test('a plan refuses a schema unless the directives in its files fit it', async (t) => {
  const { findPlanProblems } = await openWithMisfit(t);
  const plan = (parameters: object) =>
    findPlanProblems(toFile(NAME, TYPED), toFile('directive/old', toDirective(parameters)));
  assert.match(await plan({ line: 'Hello' }), REFUSAL);
  assert.equal(await plan({ text: 'Hello' }), '');
  assert.equal(await findPlanProblems(toFile(NAME, TYPED)), '');
});

test('a restore only warns, because a directive cannot be restored before its technique', async (t) => {
  const { submit, restore } = await openWithMisfit(t);
  assert.match((await submit(restore)).warnings.join(), /schema of technique\/banner\/1 rejects/u);
});

test('a stored proposal names no directive, because its readers may not see them', async (t) => {
  const { submit, update } = await openWithMisfit(t);
  await assert.rejects(submit(update, { proposal: {} }), /rejects an enabled directive\. /u);
  // It may be the import of an export.
  const { warnings } = await submit(update, { door: 'import', proposal: {} });
  assert.match(warnings.join(), /rejects an enabled directive\. /u);
});

test('an import is refused at the line of the technique, unless it is an export', async (t) => {
  const { importRecords, exportRecords, submit, restore } = await openWithMisfit(t);
  const refusal = new RegExp(`line 2: .*${REFUSAL.source}`, 'u');
  await assert.rejects(importRecords(toPillar('motd', {}), toPillar(NAME, TYPED)), refusal);
  await submit(restore);
  await (await openWithMisfit(t)).importRecords(...(await exportRecords()));
});
