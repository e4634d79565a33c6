import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getCliPath } from '@colonnade/test-support/bundles';
import { LAST_RELEASE } from '@colonnade/test-support/releases';
import { skipWithout } from '@colonnade/test-support/servers';
import { checkDifferences } from './check-differences.ts';
import { compareRecordings } from './compare.ts';
import { EXCEPTIONS } from './exceptions.ts';
import { recordRelease, recordScenario } from './record.ts';
import { BROAD_SCENARIO } from './scenario/broad.ts';
import type { ScenarioStep } from './scenario/step.ts';

const skip = await skipWithout('nats', 'redis');

/** Adds the test that compares this version with the last release. */
export function testAgainstLastRelease(steps: readonly ScenarioStep[]): void {
  test(`${steps.length} steps have the same results as on ${LAST_RELEASE}`, { skip }, async () => {
    const differences = compareRecordings(
      await recordRelease(LAST_RELEASE, steps),
      await recordScenario(getCliPath(), steps),
    );
    const skippedSteps = BROAD_SCENARIO.filter((step) => !steps.includes(step)).map(({ name }) => name);
    const problems = checkDifferences(
      differences,
      EXCEPTIONS.filter(({ step }) => !skippedSteps.includes(step)),
    );
    const advice = "Users' scripts may depend on these results. See test/compatibility/README.md.";
    assert.ok(problems.length === 0, [advice, ...problems].join('\n'));
  });
}
