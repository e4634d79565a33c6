import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { MERGE_OPTIONS_PILLAR, rootTarget, startCall } from '@colonnade/contracts';
import { type Mutation, openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import type { Value } from '@colonnade/value';
import { computeRights, type Principal } from '../auth/authenticate.ts';
import { createReferenceCache } from '../effects/reference-cache.ts';
import {
  type ChangeRequest,
  createRequestlessActor,
  type PillarRecordChange,
} from '../estate/pipeline-types.ts';
import { createEstate } from '../pipeline/submit.ts';
import { importEstate } from './import.ts';

test('an import holds on to the values that it replaces only if a check needs them', async () => {
  await using dir = await tempDir('import');
  await using sqlite = await openSqliteStore({ path: `${dir.path}/estate.sqlite` });
  // With a schema, an import keeps every pillar for the schema check.
  const store = { ...sqlite, hasSchemas: async (names?: readonly string[]) => names === undefined };
  const estateDeps = {
    store,
    references: createReferenceCache(store),
    newCall: () => startCall(60_000),
    createGate: () => (attempt: { commit(clearance: object): unknown }) => attempt.commit({}),
    onWritten() {},
  };
  const estate = createEstate(estateDeps as unknown as Parameters<typeof createEstate>[0]);
  const actor = createRequestlessActor('ann');
  const options = { users: 'deep' };
  const stored: Record<string, Value> = { motd: 'a long text', [MERGE_OPTIONS_PILLAR]: options };
  const mutations = Object.entries(stored).map(
    ([name, value]): Mutation => ({
      kind: 'pillar.create',
      record: { pid: name, ...rootTarget, name, value, isSecret: false },
    }),
  );
  await estate.submit({ door: 'pillar', actor, mutations });

  let previewedChanges: readonly PillarRecordChange[] = [];
  const preview = async (change: ChangeRequest) => {
    const outcome = await estate.preview(change);
    previewedChanges = outcome.pillars;
    return outcome;
  };
  const lines = Object.keys(stored).map((name) =>
    Buffer.from(`${JSON.stringify({ kind: 'pillar', tgt_type: 'root', name, value: {} })}\n`),
  );
  const deps = { ...estateDeps, estate: { ...estate, preview } };
  const { counts } = await importEstate(deps as unknown as Parameters<typeof importEstate>[0], {
    stream: Readable.from(lines),
    format: 'json',
    principal: { sub: 'ann', ...computeRights({ roles: ['admin'], scopedRoles: [] }, store) } as Principal,
    actor,
    signal: new AbortController().signal,
    dryRun: false,
    replaceSecrets: false,
    showsEffects: false,
    confirm: undefined,
  });
  assert.equal(counts.pillars?.updated, 2);
  assert.equal(
    JSON.stringify(previewedChanges.map(({ before }) => before?.value)),
    JSON.stringify([null, options]),
  );
});
