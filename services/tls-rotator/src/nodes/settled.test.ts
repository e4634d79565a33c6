import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mockClocks } from '@colonnade/test-support/mock-clocks';
import { buildDoneResult, type RolloutJob } from './plan-node.ts';
import { createSettledRolloutSkipper } from './settled.ts';

test('a pass between resyncs skips the nodes without delaying their next inspection', async (t) => {
  mockClocks(t);
  const roll = t.mock.fn(async () => buildDoneResult([]));
  const rollUnlessSettled = createSettledRolloutSkipper(1000);
  const job = { ingress: { metadata: {} }, status: {} } as RolloutJob;
  await rollUnlessSettled(job, roll);
  t.mock.timers.tick(900);
  assert.equal((await rollUnlessSettled(job, roll)).requeueMs, 100);
  assert.equal(roll.mock.callCount(), 1);
  t.mock.timers.tick(100);
  await rollUnlessSettled(job, roll);
  assert.equal(roll.mock.callCount(), 2);
  await rollUnlessSettled({ ...job, oidc: { ...job.oidc, enabled: true } }, roll);
  assert.equal(roll.mock.callCount(), 3, 'another spec does not wait');
});
