import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { IngressTlsReport } from '@colonnade/contracts';
import { getTlsRotationStatus } from '../app/screens/system/rotation-state.ts';
import { addSample, computeCounterGrowth } from '../app/screens/system/traffic.ts';

test('traffic is the growth of a counter within a minute, and a new process is not traffic', () => {
  let samples: ReturnType<typeof addSample> = [];
  const recordSample = (second: number, total: number | undefined, started = 'early') => {
    samples = addSample(samples, {
      at: new Date(1000 * second).toISOString(),
      parts: [{ name: 'pillar-merger', state: 'working', problems: [], count: total }],
      services: [{ name: 'pillar-merger', version: '1', started_at: started }],
    });
    return computeCounterGrowth(samples, 'pillar-merger');
  };
  assert.deepEqual(
    [
      recordSample(0, 100),
      recordSample(5, 120),
      recordSample(10, undefined),
      recordSample(64, 121),
      recordSample(70, 900, 'late'),
    ],
    [0, 20, 0, 1, 0],
  );
});

const SINCE = '2026-03-01T10:00:00Z';
const buildReport = (
  conditions: Record<string, 'True' | 'False'>,
  overrides: Partial<IngressTlsReport> = {},
): IngressTlsReport => ({
  name: 'common',
  paused: false,
  generation: 2,
  observed_generation: 2,
  source: { namespace: 'ingress', name: 'tls' },
  conditions: Object.entries(conditions).map(([type, status]) => ({
    type,
    status,
    reason: 'Why',
    message: '',
    since: SINCE,
  })),
  targets: {},
  failures: [],
  nodes: [],
  ...overrides,
});

test('a rotation is up to date only if it is ready under its current spec', () => {
  const descriptions = [
    buildReport({ Ready: 'True' }),
    buildReport({ Ready: 'True' }, { observed_generation: 1 }),
    buildReport({}),
    buildReport({ Ready: 'False' }),
    buildReport({ Ready: 'False' }, { paused: true }),
    buildReport({ Ready: 'True', Degraded: 'True' }),
  ].map((report) => getTlsRotationStatus(report).text);
  assert.deepEqual(descriptions, [
    'Up to date',
    'Not checked yet',
    'Not checked yet',
    'In progress',
    'Paused',
    'Needs attention: Why',
  ]);
});
