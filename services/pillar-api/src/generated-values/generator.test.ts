import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Mutation } from '@colonnade/estate-store';
import type { JobRoundContext } from '@colonnade/service-kit/jobs';
import { mockClocks } from '@colonnade/test-support/mock-clocks';
import {
  buildPasswordRecipe,
  createPillar,
  openTestEstate,
  putCollection,
  putMasterEnvs,
  putMinion,
} from '../../test/narrow-estate.ts';
import { buildRecordChanges } from '../pipeline/records.ts';
import { createGeneratedValueScheduler } from './generator.ts';
import type { GeneratorPassDeps } from './generator-pass.ts';

test('after a write to a collection or minion, the generator looks only at the minions that have it', async (t) => {
  mockClocks(t);
  await using estate = await openTestEstate();
  await estate.write([
    putMasterEnvs([], 'absent'),
    ...['eu', 'idle'].map((id) => putCollection(id, undefined, 'absent')),
    putCollection('web', 'eu', 'absent'),
    putMinion('a.example', ['web'], 'absent'),
    putMinion('b.example', [], 'absent'),
    createPillar('idle', 'word', buildPasswordRecipe()),
  ]);
  const snapshot = t.mock.method(estate.store, 'snapshot');
  const generator = createGeneratedValueScheduler(estate.store, {} as GeneratorPassDeps, {
    isSetBack: () => false,
  });
  const listScannedAfter = async (...mutations: Mutation[]) => {
    const records = await buildRecordChanges(estate.store, mutations);
    if (mutations.length > 0) await estate.write(mutations);
    generator.onWritten({ mutations, records });
    return await listScanned();
  };
  const listScanned = async () => {
    snapshot.mock.resetCalls();
    t.mock.timers.tick(10_000);
    while (await generator.isDue()) await generator.run({ signal: t.signal } as JobRoundContext);
    const scopes = snapshot.mock.calls.flatMap((call) => call.arguments[0].scopes);
    return scopes.flatMap((scope) => /^minion_id:(.)/u.exec(scope)?.[1] ?? []).join();
  };
  const copy = (scope: string) => createPillar(scope, 'copy', { '!ref': 'word' });
  const ownCopy = copy('b.example');
  assert.equal(await listScannedAfter(), 'a,b');
  assert.equal(await listScannedAfter(copy('eu')), 'a');
  assert.equal(await listScannedAfter(ownCopy), 'b');
  assert.equal(
    await listScannedAfter({ kind: 'pillar.delete', pid: ownCopy.record.pid, expectTick: undefined }),
    'b',
  );
  assert.equal(await listScannedAfter(createPillar('idle', 'other', buildPasswordRecipe())), '');
  assert.equal(await listScannedAfter(copy('base')), 'a,b');

  assert.equal(await listScannedAfter(putCollection('new', 'eu', 'absent')), '');
  assert.equal(await listScannedAfter(putCollection('eu', undefined)), '', 'it stays where it is');
  assert.equal(await listScannedAfter(putCollection('web', 'new')), 'a');
  assert.equal(await listScannedAfter(putMasterEnvs([])), '');
  assert.equal(await listScannedAfter(copy('dev')), '', 'no master lists the environment');
  assert.equal(await listScannedAfter(putMasterEnvs(['dev'])), 'a,b');
  const putUnusedMaster = (envs: string[], expect?: 'absent'): Mutation => ({
    kind: 'master.put',
    expect,
    record: { id: 'unused', envs, tokenIds: [], onUnknownMinion: 'refuse' },
  });
  await estate.write([putUnusedMaster([], 'absent')]);
  assert.equal(await listScannedAfter(putUnusedMaster(['dev'])), '');

  const lookup = (scope: string, value: object) => createPillar(scope, 'colonnade_secret/db', value);
  const override = lookup('web', { '!sealed': '0123456789abcdef' });
  assert.equal(await listScannedAfter(override), '');
  assert.equal(await listScannedAfter(lookup('eu', { '!secret-ref': 'word' })), 'a');
  assert.equal(
    await listScannedAfter({ kind: 'pillar.purge', pid: override.record.pid, expectTick: undefined }),
    'a',
  );

  const listScannedAfterImport = async (...imported: ReturnType<typeof createPillar>[]) => {
    await estate.write(imported);
    generator.onWritten({ mutations: [], records: [], bulkPids: imported.map(({ record }) => record.pid) });
    return await listScanned();
  };
  assert.equal(await listScannedAfterImport(copy('b.example'), createPillar('base', 'plain', 1)), 'b');

  const mergeDeeply = (scope: string) => createPillar(scope, 'colonnade_merge', { copy: 'deep' });
  assert.equal(await listScannedAfter(mergeDeeply('web')), 'a');
  assert.equal(await listScannedAfterImport(mergeDeeply('b.example')), 'b');
});
