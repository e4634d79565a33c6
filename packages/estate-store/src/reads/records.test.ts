import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RowStore } from '../records/rows.ts';
import { createRecordReads } from './records.ts';

test('totals have no cap, which would slow the query down', async () => {
  const total = 2_000_000;
  const count: RowStore['count'] = (_table, _where, max = total) => Math.min(total, max);
  const reads = createRecordReads(async (run) => await run({ count } as RowStore));
  assert.equal(await reads.countMinions({ master: 'east' }), total);
  assert.equal(await reads.countPillarsWithPrefix('rule/'), total);
  assert.equal(await reads.countSchemas(), total);
});
