import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { after, test } from 'node:test';
import { ColonnadeError, rootTarget, startCall } from '@colonnade/contracts';
import { type Mutation, openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import { computeRights, type Principal } from '../../auth/authenticate.ts';
import { importEstate } from '../../bulk/import.ts';
import { createReferenceCache } from '../../effects/reference-cache.ts';
import {
  type ChangeEntryPoint,
  type ChangeRequest,
  createRequestlessActor,
} from '../../estate/pipeline-types.ts';
import { previewWarnings } from '../../estate/preview-warnings.ts';
import { readClockAndChangedKeys } from '../../estate/read-snapshot.ts';
import { type FilesPlanDeps, type FilesPlanOptions, planFiles } from '../../git/plan.ts';
import { ENTRY_POINT_RULES } from '../entry-points.ts';
import { createEstate } from '../submit.ts';
import { CHANGE_CHECKS } from './all-checks.ts';
import type { ChangeCheck } from './check.ts';

// This is the new check's file...
const nameCheck: ChangeCheck = {
  name: 'names',
  finds: 'a name that is forbidden or unwise',
  reads: 'records',
  async run(_, { records }) {
    return records.flatMap(({ id, after }) => {
      if (after === undefined) return [];
      const { name = id } = after as { name?: string };
      const detail = `${name} is a bad name`;
      if (name === 'forbidden') return { detail, error: new ColonnadeError('unprocessable', detail) };
      return name.startsWith('unwise') ? { detail } : [];
    });
  },
};
// ...and this stands for its line in all-checks.ts.
(CHANGE_CHECKS as ChangeCheck[]).push(nameCheck);

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const store = resources.use(
  await openSqliteStore({ path: `${resources.use(await tempDir('checks')).path}/estate.sqlite` }),
);
const estateDeps = {
  store,
  references: createReferenceCache(store),
  newCall: () => startCall(60_000),
  listSignInRoles: () => [],
  createGate: () => (attempt: { commit(clearance: object): unknown }) => attempt.commit({}),
  schemas: { async check() {} },
  onWritten() {},
};
const estate = createEstate(estateDeps as unknown as Parameters<typeof createEstate>[0]);
const deps = { ...estateDeps, estate } as unknown as FilesPlanDeps;
const actor = createRequestlessActor('ann');
const principal = { sub: 'ann', ...computeRights({ roles: ['admin'], scopedRoles: [] }, store) } as Principal;
const { signal } = new AbortController();
const REFUSAL = /forbidden is a bad name/u;

function create(entryPoint: ChangeEntryPoint, name: string): ChangeRequest {
  const record = { pid: name, ...rootTarget, name, value: 1n, isSecret: false };
  const mutations: Mutation[] = [{ kind: 'pillar.create', record }];
  return { door: entryPoint, actor, mutations };
}

test('a new check refuses and warns at every door, also in a stored proposal', async () => {
  for (const entryPoint of Object.keys(ENTRY_POINT_RULES) as ChangeEntryPoint[]) {
    await assert.rejects(estate.submit(create(entryPoint, 'forbidden')), REFUSAL, entryPoint);
    await assert.rejects(
      estate.submit({ ...create(entryPoint, 'forbidden'), proposal: {} }),
      REFUSAL,
      entryPoint,
    );
    const unwise = create(entryPoint, `unwise-${entryPoint}`);
    const warnings = [`unwise-${entryPoint} is a bad name`];
    const proposed = await estate.preview({ ...unwise, proposal: {}, showsEffects: true });
    assert.deepEqual(
      proposed.warnings.map(({ detail }) => detail),
      warnings,
    );
    assert.deepEqual((await estate.submit(unwise)).warnings, warnings);
    assert.ok(await store.getPillar(`unwise-${entryPoint}`));
  }
  assert.equal(await store.getPillar('forbidden'), undefined);
});

test('a new check applies to previews', async () => {
  assert.deepEqual(await previewWarnings(estate, 'ann', create('pillar', 'forbidden')), [
    'saving this would be refused: forbidden is a bad name',
  ]);
});

function importRecord(record: object) {
  const stream = Readable.from([Buffer.from(`${JSON.stringify(record)}\n`)]);
  const flags = { dryRun: false, replaceSecrets: false, showsEffects: false, confirm: undefined };
  return importEstate(deps, { stream, format: 'json', principal, actor, signal, ...flags });
}

test('a new check sees the pillars and the other records of an import', async () => {
  for (const buildRecord of [
    (name: string) => ({ kind: 'pillar', tgt_type: 'root', name, value: 1 }),
    (name: string) => ({ kind: 'collection', id: 'imported', name }),
    (id: string) => ({ kind: 'master', id }),
    (name: string) => ({ kind: 'template', id: 'template', name, schema: true }),
    (id: string) => ({ kind: 'task', id, tpl_id: 'template', state: 'created', collections: ['imported'] }),
    (id: string) => ({ kind: 'service', id, types: [] }),
  ]) {
    await assert.rejects(importRecord(buildRecord('forbidden')), /line 1: forbidden is a bad name/u);
    const { warnings } = await importRecord(buildRecord('unwise'));
    assert.deepEqual(warnings, [{ line: 1, detail: 'unwise is a bad name' }]);
  }
});

test('a new check sees the pillars and the other records of a plan', async () => {
  const plan = async (record: object) => {
    const head = {
      kind: 'head',
      records: 1,
      seen: (await readClockAndChangedKeys(store)).clock.tick,
      max_deletions: 100,
    };
    const request = { head, records: [{ line: 2, record }], principal, actor, signal };
    return (await planFiles(deps, request as unknown as FilesPlanOptions)).report;
  };
  for (const record of [
    { kind: 'pillar', scope: { kind: 'env', id: 'base' }, form: 1n, hidden: false },
    { kind: 'collection', id: 'planned' },
  ]) {
    const { problems } = await plan({ ...record, name: 'forbidden' });
    assert.match(problems.map(({ detail }) => detail).join(), REFUSAL);
    const { outcome } = await plan({ ...record, name: 'unwise-file' });
    assert.deepEqual(
      outcome?.warnings?.map(({ detail }) => detail),
      ['unwise-file is a bad name'],
    );
  }
});
