import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Condition, ConditionType, IngressTlsStatus, NodePhase } from '../status.ts';
import { listStatusEvents } from './recorder.ts';

const condition = (type: ConditionType, status: 'True' | 'False', reason: string): Condition => ({
  type,
  status,
  reason,
  message: '',
  observedGeneration: 1,
  lastTransitionTime: '',
});
const buildStatus = (degraded: string, phase: NodePhase, updated = 0): IngressTlsStatus => ({
  targets: { updated, unchanged: 0, created: 0, missing: 0, failed: 0, contested: 0, conflict: 0 },
  nodes: [{ name: 'n', address: 'a', phase }],
  conditions: [
    condition('Degraded', degraded === '' ? 'False' : 'True', degraded),
    condition('SecretsSynced', 'True', 'Synced'),
    condition('Ready', 'True', 'Rotated'),
  ],
});
const listEvents = (before: IngressTlsStatus, after: IngressTlsStatus) =>
  listStatusEvents(before, after).map(({ reason, event }) => event ?? reason);

test('reports each change once, and nothing else', () => {
  const healthy = buildStatus('', 'Done');
  assert.deepEqual(listEvents(healthy, healthy), []);
  assert.deepEqual(listEvents(healthy, buildStatus('SourceInvalid', 'Done')), ['tls.source_refused']);
  assert.deepEqual(
    listEvents(buildStatus('SourceInvalid', 'Done'), buildStatus('SourceInvalid', 'Done')),
    [],
  );
  assert.deepEqual(listEvents(healthy, buildStatus('RolloutStopped', 'Failed')), ['tls.rollout_stopped']);
  assert.deepEqual(listEvents(healthy, buildStatus('ExpiresSoon', 'Done')), ['tls.expires_soon']);
  assert.deepEqual(listEvents(healthy, buildStatus('TargetsNotEqual', 'Done')), ['TargetsNotEqual']);
  assert.deepEqual(listEvents(buildStatus('ExpiresSoon', 'Done'), healthy), ['tls.recovered']);
  assert.deepEqual(listEvents(buildStatus('', 'Starting'), healthy), ['tls.node_rotated']);
  assert.deepEqual(listEvents(buildStatus('', 'Pending'), healthy), [], 'it needed nothing');
  assert.deepEqual(listEvents(healthy, buildStatus('', 'Done', 3)), ['tls.secrets_synced']);
});

test('reports Recovered once, when Ready becomes True again', () => {
  const buildTimedStatus = (
    degraded: 'True' | 'False',
    ready: 'True' | 'False',
    since: [number, number],
  ) => ({
    conditions: [
      { ...condition('Degraded', degraded, 'x'), lastTransitionTime: `2026-01-01T00:00:0${since[0]}Z` },
      { ...condition('Ready', ready, 'x'), lastTransitionTime: `2026-01-01T00:00:0${since[1]}Z` },
    ],
  });
  const timeline = [
    buildTimedStatus('True', 'False', [1, 1]),
    buildTimedStatus('False', 'False', [2, 1]),
    buildTimedStatus('False', 'True', [2, 3]),
    buildTimedStatus('False', 'False', [2, 4]),
    buildTimedStatus('False', 'True', [2, 5]),
  ];
  const eventsPerStep = timeline
    .slice(1)
    .map((after, index) => listEvents(timeline[index] as IngressTlsStatus, after));
  assert.deepEqual(eventsPerStep, [[], ['tls.recovered'], [], []]);
});
