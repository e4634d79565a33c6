import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mockClocks } from '@colonnade/test-support/mock-clocks';
import type { NodeInspection } from './inspect-nodes.ts';
import { findRolloutObstacle } from './obstacles.ts';

test('a node needs an operator only if it stays down', (t) => {
  mockClocks(t);
  const downSince = new Map<string, number>();
  const reasons = [false, false, false, true, false].map((ready) => {
    t.mock.timers.tick(200_000);
    return findRolloutObstacle([{ node: { name: 'cp-1' }, ready } as NodeInspection], downSince, 300_000)
      ?.reason;
  });
  assert.deepEqual(reasons, [undefined, undefined, 'NodeDown', undefined, undefined]);
});
