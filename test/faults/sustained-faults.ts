// Tests that hold one fault at a time for long enough that `health` must report it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipWithoutGo } from '@colonnade/test-support/go';
import { seed } from '@colonnade/test-support/seed';
import { skipWithout } from '@colonnade/test-support/servers';
import { assertNoViolations } from './history.ts';
import { runFaults } from './run.ts';
import { type FaultChoice, toSustainedStep } from './schedule.ts';

const skip = skipWithoutGo() || (await skipWithout('nats', 'redis'));

export function testSustainedFaults(faults: readonly FaultChoice[]): void {
  for (const fault of faults) {
    test(`health reports "${fault.kind} ${fault.target}" while it lasts, and clears afterward`, {
      skip,
    }, async () => {
      const { violations, checked } = await runFaults({
        seed,
        faults: [toSustainedStep(fault)],
        store: 'sqlite',
        pauseMs: 4000,
        limitMs: Number.POSITIVE_INFINITY,
        report: console.error,
      });
      assertNoViolations(violations);
      assert.ok((checked.outages ?? 0) > 0, 'no client failed for long enough to test health');
    });
  }
}
