import assert from 'node:assert/strict';
import { test } from 'node:test';
import { redactGeneration } from './team-guard.ts';

function redact(generation: { id: string; waiting: string[]; reason?: string }) {
  const winner = { pid: 'p1', tgt_type: 'root', tgt_id: 'root', pillarenv: 'base' } as const;
  return redactGeneration({
    clock: 1,
    master: 'm1',
    minion_id: 'web-1',
    pillarenv: 'base',
    scopes: ['base'],
    keys: [{ name: 'ntp', is_secret: false, value: 'pool', winner, overrode: [] }],
    generation,
  }).generation;
}

test("a team is shown neither a hook's output nor the waiting keys that its minion no longer has", () => {
  const reason = 'the hook printed: postgres is invalid';
  assert.deepEqual(redact({ id: 'g1', waiting: ['ntp', 'postgres'], reason }), {
    id: 'g1',
    waiting: ['ntp'],
    withheld: true,
    reason: 'a recent generation failed for this minion',
  });
});

test('nothing is marked as withheld if a team is shown every waiting key', () => {
  for (const waiting of [[], ['ntp']]) assert.deepEqual(redact({ id: 'g1', waiting }), { id: 'g1', waiting });
});

test("a team isn't told whether its minion's lookup secrets have changed", () => {
  assert.deepEqual(
    redact({ id: 'g1', waiting: ['colonnade', 'ntp'] }),
    redact({ id: 'g1', waiting: ['ntp'] }),
  );
});
