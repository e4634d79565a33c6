import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LAST_RELEASE } from '@colonnade/test-support/releases';
import { skipWithout } from '@colonnade/test-support/servers';
import { checkDifferences } from './check-differences.ts';
import { compareRecordings } from './compare.ts';
import { EXCEPTIONS } from './exceptions.ts';
import { recordScenario } from './record.ts';
import type { Scenario } from './scenario/step.ts';
import { THIS_VERSION } from './shell.ts';

const skipWithoutServers = await skipWithout('nats', 'redis');

/** Adds the test that compares this version with the last release. */
export function testAgainstLastRelease(scenario: Scenario, skip: false | string = false): void {
  const stepNames = scenario.steps.map(({ name }) => name);
  const title = `the ${stepNames.length} steps of "${scenario.name}" have the same results as on ${LAST_RELEASE}`;
  test(title, { skip: skip || skipWithoutServers }, async () => {
    const exceptions = EXCEPTIONS.filter(({ step }) => stepNames.includes(step));
    const problems = checkDifferences(await listDifferences(scenario), exceptions, stepNames);
    const advice = "Users' scripts may depend on these results. See test/compatibility/README.md.";
    assert.ok(problems.length === 0, [advice, ...problems].join('\n'));
  });
}

async function listDifferences(scenario: Scenario): Promise<string[]> {
  const baseline = await recordScenario(scenario, LAST_RELEASE);
  const differences = compareRecordings(baseline, await recordScenario(scenario, THIS_VERSION));
  if (!scenario.steps.some(({ upgrades }) => upgrades)) return differences;
  const inPlace = await recordScenario(scenario, THIS_VERSION, LAST_RELEASE);
  const onlyInPlace = compareRecordings(baseline, inPlace).filter(
    (difference) => !differences.includes(difference),
  );
  return [...differences, ...onlyInPlace.map((difference) => `${difference} (only if upgraded in place)`)];
}
