import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RollJob, RollResult } from './plan-node.ts';
import { createNodeRoller } from './roller.ts';

const DONE: RollResult = { state: 'done', reason: 'Rotated', message: '', nodes: [], unfinished: false };

test('a pass between two resyncs leaves the nodes alone, and does not put off the next look', async (t) => {
  t.mock.timers.enable({ apis: ['Date'] });
  const rollOnce = t.mock.fn(async () => DONE);
  const deps = { resyncMs: 1000 } as Parameters<typeof createNodeRoller>[0];
  await using roller = createNodeRoller(deps, rollOnce);
  const job = { ingress: { metadata: { uid: 'u' } }, status: {} } as RollJob;
  await roller.roll(job);
  t.mock.timers.tick(900);
  assert.equal((await roller.roll(job)).againMs, 100);
  assert.equal(rollOnce.mock.callCount(), 1);
  t.mock.timers.tick(100);
  await roller.roll(job);
  assert.equal(rollOnce.mock.callCount(), 2);
});
