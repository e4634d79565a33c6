import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError } from '@colonnade/contracts';
import { createUnplacedCheck } from './unplaced.ts';

test('concurrent callers share one look, and a store that fails is a warning until it answers again', async () => {
  let reads = 0;
  const listCollections = async () => {
    reads += 1;
    if (reads === 1) throw new ColonnadeError('unavailable', 'the store is down');
    return [];
  };
  const warn = createUnplacedCheck({ store: { listCollections } } as never);
  for (const { warnings } of await Promise.all([warn(), warn()]))
    assert.match(String(warnings), /^Could not check .*the store is down/u);
  assert.deepEqual([await warn(), reads], [{}, 2]);
});
