// A real store and write pipeline without a server, for tests of imports and of the checks on rules.
import { Readable } from 'node:stream';
import type { TestContext } from 'node:test';
import { startCall } from '@colonnade/contracts';
import { type Mutation, openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import { computeRights, type Principal } from '../src/auth/authenticate.ts';
import { exportEstate } from '../src/bulk/export.ts';
import { type EstateImportOptions, importEstate } from '../src/bulk/import.ts';
import { createReferenceCache } from '../src/effects/reference-cache.ts';
import { createRequestlessActor } from '../src/estate/pipeline-types.ts';
import { readClockAndChangedKeys } from '../src/estate/read-snapshot.ts';
import { type FilesPlanDeps, type FilesPlanOptions, planFiles } from '../src/git/plan.ts';
import { createEstate } from '../src/pipeline/submit.ts';
import type { SchemaEngine } from '../src/schemas/schema-engine.ts';

export const actor = createRequestlessActor('ann');
const { signal } = new AbortController();

export const toCollection = (rule?: object) => ({ kind: 'collection', id: 'safe', name: 'safe', rule });
export const toMinion = (id: string, collections: string[] = []) => ({
  kind: 'minion',
  master: 'm',
  id,
  collections,
});
export const toInventory = (id: string, facts: object) => ({
  kind: 'inventory',
  master: 'm',
  minion_id: id,
  facts,
});

export async function openEstate(t: TestContext, records: readonly object[], schemas?: SchemaEngine) {
  const resources = new AsyncDisposableStack();
  t.after(() => resources.disposeAsync());
  const path = `${resources.use(await tempDir('rules')).path}/estate.sqlite`;
  const store = resources.use(await openSqliteStore({ path }));
  const estateDeps = {
    store,
    schemas,
    references: createReferenceCache(store),
    newCall: () => startCall(60_000),
    listSignInRoles: () => [],
    createGate: () => (attempt: { commit(clearance: object): unknown }) => attempt.commit({}),
    onWritten() {},
    onInventoryWritten() {},
  };
  const estate = createEstate(estateDeps as unknown as Parameters<typeof createEstate>[0]);
  const deps = { ...estateDeps, estate } as unknown as FilesPlanDeps;
  const principal = {
    sub: 'ann',
    ...computeRights({ roles: ['admin'], scopedRoles: [] }, store),
  } as Principal;
  const importStream = (stream: Readable, options: Partial<EstateImportOptions> = {}) => {
    const flags = { dryRun: false, replaceSecrets: false, showsEffects: false, confirm: undefined };
    return importEstate(deps, { stream, format: 'json', principal, actor, signal, ...flags, ...options });
  };
  const importRecords = (...rows: readonly object[]) =>
    importStream(Readable.from([Buffer.from(rows.map((row) => `${JSON.stringify(row)}\n`).join(''))]));
  const setRule = (rule: object, fields = {}) => {
    const mutation: Mutation = {
      kind: 'collection.rule',
      id: 'safe',
      expect: undefined,
      rule: JSON.stringify(rule),
    };
    return estate.submit({ door: 'rule', actor, mutations: [mutation], ...fields });
  };
  const findPlanProblems = async (...rows: readonly object[]) => {
    const seen = (await readClockAndChangedKeys(store)).clock.tick;
    const head = { kind: 'head', records: rows.length, seen, max_deletions: 100 };
    const request = {
      head,
      records: rows.map((record, i) => ({ line: i + 2, record })),
      principal,
      actor,
      signal,
    };
    const { report } = await planFiles(deps, request as unknown as FilesPlanOptions);
    return report.problems.map(({ detail }) => detail).join();
  };
  const exportRecords = async (): Promise<object[]> => {
    await using view = await store.openView();
    const chunks = await Array.fromAsync(exportEstate(view, { format: 'json', secrets: 'sealed' }));
    const lines = chunks.join('').trim().split('\n');
    return lines.map((line) => JSON.parse(line));
  };
  await importRecords(...records);
  return { store, estate, importStream, importRecords, exportRecords, findPlanProblems, setRule };
}
