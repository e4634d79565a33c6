import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mockClocks } from '@colonnade/test-support/mock-clocks';
import type { NodeInspection } from './inspect-nodes.ts';
import { findRolloutObstacle, withDowntimeObstacle } from './obstacles.ts';
import type { RolloutResult } from './plan-node.ts';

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

test("a closed gate needs an operator only on a cluster's only node", () => {
  const waiting = { state: 'working', message: 'cp-1: wait' } as RolloutResult;
  const findObstacle = (nodes: number, isGated: boolean) =>
    withDowntimeObstacle(waiting, nodes, isGated).obstacle;
  assert.deepEqual(findObstacle(1, true), { reason: 'DowntimeNotAllowed', message: 'cp-1: wait' });
  assert.deepEqual([findObstacle(1, false), findObstacle(3, true)], [undefined, undefined]);
});
