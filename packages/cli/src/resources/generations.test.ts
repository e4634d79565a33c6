import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { OperationResponse } from '@colonnade/api-client';
import { fromPlain } from '@colonnade/value';
import { getGenerationOutputFields } from './generations.ts';

const getFields = (names_left_out: number) =>
  getGenerationOutputFields(
    fromPlain({
      id: '2026-01-31T12:00:00.000Z',
      updated_count: 2 + names_left_out,
      names_left_out,
      updated: [{ master: 'east', minion_id: 'web-1' }],
      failed: [],
    }) as OperationResponse<'GET /generations/:id'>,
  );

test('mentions omitted names only when there are some', () => {
  assert.deepEqual(getFields(9000).at(-1), ['not shown', '9000 more, included in the counts']);
  assert.ok(!getFields(0).some(([name]) => name.includes('not shown') || name === 'names_left_out'));
});
