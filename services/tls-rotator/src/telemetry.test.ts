import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError } from '@colonnade/contracts';
import { createLogger, createMetrics } from '@colonnade/service-kit';
import { createTelemetry } from './telemetry.ts';

test('passes count as failing through their longest back-off, until one succeeds', (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const metrics = createMetrics('test');
  const logger = createLogger({ service: 'test', level: 'error' });
  const telemetry = createTelemetry(logger, metrics);
  for (let i = 0; i < 3; i++) {
    telemetry.passFailed({ name: 'web', error: new ColonnadeError('forbidden', 'no access') });
    nowMs += 60_000;
  }
  assert.deepEqual(metrics.readFlows(), [
    {
      name: 'rotations',
      about: 'web',
      failures: { count: 3, span_ms: 120_000, error: 'no access', cause: 'forbidden' },
    },
  ]);
  telemetry.passEnded('web');
  assert.deepEqual(metrics.readFlows(), []);
});
