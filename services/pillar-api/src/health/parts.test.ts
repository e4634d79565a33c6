import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FlowName } from '@colonnade/contracts';
import { buildUnresponsiveFinding, checkFlows } from '@colonnade/health';
import type { HealthExamination } from './examine.ts';
import { computePartStates } from './parts.ts';

test('without NATS and the store, only the process that responds counts as working', () => {
  const parts = computePartStates({
    findings: [
      { ...buildUnresponsiveFinding('NATS', 'No NATS', ''), part: 'nats' },
      { ...buildUnresponsiveFinding('The store', 'No store', ''), part: 'store' },
    ],
    config: { exchangeUrl: 'nats://exchange' },
  } as HealthExamination);
  assert.deepEqual(
    parts.filter(({ state }) => state !== 'unknown'),
    [
      { name: 'pillar-api', state: 'working', problems: [] },
      { name: 'nats', state: 'down', problems: ['No NATS'] },
      { name: 'store', state: 'down', problems: ['No store'] },
    ],
  );
});

test('a failing flow is blamed on its subject if that is a part, and otherwise on its service', () => {
  const failures = { count: 3, span_ms: 20_000, error: 'it is down' };
  const findBlamedParts = (name: FlowName, about: string) =>
    checkFlows([{ service: 'audit-sink', host: 'a', flows: [{ name, about, failures }] }]).map(
      ({ part }) => part,
    );
  assert.deepEqual(
    [
      ...findBlamedParts('audit_backend', 'webhook'),
      ...findBlamedParts('audit_backend', 'file'),
      ...findBlamedParts('reader', 'AUDIT/copy'),
      ...findBlamedParts('job', 'pruneLogs'),
      ...findBlamedParts('store', ''),
      ...findBlamedParts('inbox', 'crypto-kms'),
      ...findBlamedParts('merges', 'hook-runner'),
    ],
    ['audit-webhook', 'audit-log', 'audit-log', 'audit-sink', 'store', 'exchange', 'pillar-merger'],
  );
});

test('the audit webhook works only once it has accepted a record', () => {
  const describe = (webhook_records: number) => {
    const survey = {
      services: [],
      streams: [],
      consumers: [{ stream: 'AUDIT', name: 'webhook', handledSeq: 9 }],
      vitals: [{ service: 'audit-sink', host: 'a', webhook_records }],
    };
    const parts = computePartStates({ findings: [], survey, config: {} } as unknown as HealthExamination);
    const { state, note, count } = parts.find(({ name }) => name === 'audit-webhook') ?? assert.fail();
    return [state, note ?? count];
  };
  assert.deepEqual([3, 0].map(describe), [
    ['working', 3],
    ['unknown', 'It has accepted no record since audit-sink started.'],
  ]);
});
