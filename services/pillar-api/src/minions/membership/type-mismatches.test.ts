import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findTypeMismatches } from './type-mismatches.ts';

test('the search for a field stops reading inventories when its time is up', async () => {
  const controller = new AbortController();
  let pages = 0;
  const listInventories = async () => {
    pages += 1;
    controller.abort();
    return { rows: [], next: pages < 3 ? 'more' : undefined };
  };
  const conditions = [{ field: 'properties.rack', op: 'exists' }] as const;
  await assert.rejects(findTypeMismatches({ listInventories }, conditions, [], controller.signal), {
    name: 'AbortError',
  });
  assert.equal(pages, 1);
});
