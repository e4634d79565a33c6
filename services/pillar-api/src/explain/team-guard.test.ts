import assert from 'node:assert/strict';
import { test } from 'node:test';
import { redactGeneration } from './team-guard.ts';

test("a team is shown neither a hook's output nor the waiting keys that its minion no longer has", () => {
  const winner = { pid: 'p1', tgt_type: 'root', tgt_id: 'root', pillarenv: 'base' } as const;
  const { generation } = redactGeneration({
    clock: 1,
    master: 'm1',
    minion_id: 'web-1',
    pillarenv: 'base',
    scopes: ['base'],
    keys: [{ name: 'ntp', is_secret: false, value: 'pool', winner, overrode: [] }],
    generation: { id: 'g1', waiting: ['ntp', 'postgres'], reason: 'the hook printed: postgres is invalid' },
  });
  assert.deepEqual(generation, {
    id: 'g1',
    waiting: ['ntp'],
    reason: 'a recent generation failed for this minion',
  });
});
