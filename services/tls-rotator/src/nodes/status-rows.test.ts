import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeFacts } from '../rules/node-facts.ts';
import type { NodeInspection } from './inspect-nodes.ts';
import { createNodeStatusTracker, isNodeInProgress } from './status-rows.ts';

test('work counts as started even in the same second that earlier work finished', (t) => {
  t.mock.timers.enable({ apis: ['Date'] });
  const facts = { manifest: { where: 'in-place', ageMs: 0 }, processes: [] } as unknown as NodeFacts;
  const statusRows = createNodeStatusTracker(
    [],
    [{ node: { name: 'one', address: '192.0.2.1' }, facts } as NodeInspection],
  );
  const inProgressFlags = (['Writing', 'Done', 'Writing'] as const).map((phase) => {
    statusRows.update('one', phase, '', facts);
    return statusRows.rows().some(isNodeInProgress);
  });
  assert.deepEqual(inProgressFlags, [true, false, true]);
});

test('a node stays done only while it runs with the bundle that is wanted now', () => {
  const node = { name: 'one', address: '192.0.2.1' };
  const facts: NodeFacts = {
    ca: { hash: 'old', ageMs: 2000 },
    keyHash: undefined,
    manifest: { where: 'in-place', ageMs: 2000 },
    processes: [{ id: 'first', ageMs: 1000 }],
    armed: false,
    journal: undefined,
  };
  const getInitialPhase = (target: string) => {
    const inspection = { node, facts, ready: true, plan: { attempt: 'first', target } } as NodeInspection;
    return createNodeStatusTracker([{ ...node, phase: 'Done' }], [inspection]).rows()[0]?.phase;
  };
  assert.deepEqual(['old', 'new'].map(getInitialPhase), ['Done', 'Pending']);
});
