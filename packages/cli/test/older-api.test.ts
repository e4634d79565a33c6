// The types describe this release's responses. These older responses lack some fields that the types require.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runWithStub } from './stub-api.ts';

test('hooks history shows a run from the first release, which has no `not_run`, `message` or `slow`', async () => {
  const results = [{ hook: '10-check', status: 'error', reason: 'exit 1', duration_ms: 3 }];
  const run = { event: 'node-pre-deletion', status: 'error', results };
  const { error, text } = await runWithStub(['hooks', 'history', '--limit', '1'], {
    'GET /hooks/runs?limit=1': { body: { items: [run], next_cursor: null } },
  });
  assert.equal(error, undefined);
  assert.match(text, /10-check \(error: exit 1\)/u);
});
