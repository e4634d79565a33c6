import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipWithoutGo } from '@colonnade/test-support/go';
import { skipWithoutMongod } from '@colonnade/test-support/mongo';
import { seed } from '@colonnade/test-support/seed';
import { skipWithout } from '@colonnade/test-support/servers';
import { skipWithoutMount } from '@colonnade/test-support/small-disk';
import { assertNoViolations } from './history.ts';
import { runFaults } from './run.ts';
import type { FaultChoice } from './schedule.ts';

const skip =
  skipWithoutGo() ||
  skipWithoutMount() ||
  (await skipWithout('nats', 'redis')) ||
  (await skipWithoutMongod());

const FAULTS: readonly FaultChoice[] = [
  { kind: 'skew', target: 'clock' },
  { kind: 'fill', target: 'hook-runner-1' },
  ...['store', 'nats', 'redis'].map((target): FaultChoice => ({ kind: 'partition', target })),
];

test('a cluster works around a wrong clock, a full disk and broken paths', { skip }, async () => {
  const { violations, faults } = await runFaults({
    seed,
    faults: FAULTS.map((fault) => ({ faults: [{ ...fault, ms: 0 }], calmMs: 0, isSustained: true })),
    store: 'mongo',
    cluster: true,
    pauseMs: 4000,
    limitMs: Number.POSITIVE_INFINITY,
    report: console.error,
  });
  assertNoViolations(violations);
  assert.equal(faults, FAULTS.length);
});
