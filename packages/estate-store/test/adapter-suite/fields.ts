import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Mutation, requireAllFields } from '@colonnade/estate-store';
import {
  FULL_RECORDS,
  readFullRecords,
  writeFullRecords,
} from '@colonnade/test-support/estate-store/full-records';
import * as h from '@colonnade/test-support/estate-store/harness';

export function testFields(create: h.CreateHarness): void {
  test('keeps every field of every record, even when another part of it is rewritten', async () => {
    await h.withStore(create, async (store) => {
      await writeFullRecords(store);
      assert.deepEqual(
        { ...(await readFullRecords(store)), protections: FULL_RECORDS.protections },
        FULL_RECORDS,
      );
      const { rule, ...collection } = FULL_RECORDS.collections;
      const { id, owner, owns, trusts } = FULL_RECORDS.repositories;
      const { name, schema } = FULL_RECORDS.templates;
      const expect = undefined;
      const rewrites: Mutation[] = [
        { kind: 'collection.rule', id: 'web', expect, rule },
        { kind: 'collection.put', expect, record: collection },
        { kind: 'minion.ruled', expect, master: 'east', id: 'web-1', collections: ['web'] },
        { kind: 'template.put', expect, record: { id: 'deploy', name, schema } },
        { kind: 'repository.put', expect, record: { id, owner, owns, trusts } },
      ];
      for (const rewrite of rewrites) await h.writeTick(store, rewrite);
      await h.writeTick(store, {
        kind: 'protection.put',
        expect: 'absent',
        record: FULL_RECORDS.protections,
      });
      assert.deepEqual(await readFullRecords(store), FULL_RECORDS);
    });
  });
}

// @ts-expect-error: this mentions every field but the optional `serve`.
requireAllFields('master.put', { id: 'east', envs: [], tokenIds: [], onUnknownMinion: 'refuse' });
