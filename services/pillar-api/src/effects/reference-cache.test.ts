import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import { joinOutline } from '@colonnade/contracts';
import { openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import { createPillar, openTestEstate } from '../../test/narrow-estate.ts';
import { createReferenceCache } from './reference-cache.ts';

test('a caller sees its own write, even if an earlier read is still under way', async () => {
  await using dir = await tempDir('references');
  await using store = await openSqliteStore({ path: path.join(dir.path, 'estate.sqlite') });
  const hasRead = Promise.withResolvers<void>();
  const canRespond = Promise.withResolvers<void>();
  const references = createReferenceCache({
    ...store,
    async listOutlines(page) {
      const outlines = await store.listOutlines(page);
      hasRead.resolve();
      await canRespond.promise;
      return outlines;
    },
  });
  const earlier = references();
  await hasRead.promise;
  const value = joinOutline(
    { $enc: { kid: 'k', ct_b64: 'x' } },
    { value: { '!ref': 'target' }, hidden: false },
  );
  const address = { tgtType: 'root', tgtId: 'root', name: 'source', pillarenv: 'base' } as const;
  const record = { pid: 'source', ...address, value, isSecret: true };
  await store.write({ by: 'ann', atMs: 0, events: [], mutations: [{ kind: 'pillar.create', record }] });
  const later = references();
  canRespond.resolve();
  await earlier;
  assert.ok((await later).referrers.has('target'));
});

test('noting a write hides neither its own reference nor an earlier one of another process', async () => {
  await using estate = await openTestEstate();
  const references = createReferenceCache(estate.store);
  const writeAndNote = async (name: string, value: unknown) => {
    const mutations = [createPillar('base', name, value)];
    references.noteWrite((await estate.write(mutations)).clock, mutations);
  };
  await references();
  await writeAndNote('own', { '!ref': 'first' });
  assert.ok((await references()).referrers.has('first'));
  await estate.write([createPillar('base', 'foreign', { '!ref': 'second' })]);
  await writeAndNote('plain', 1);
  assert.ok((await references()).referrers.has('second'));
});
