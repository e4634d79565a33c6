import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cliProgram } from '../support/bundles.ts';
import { skipWithout } from '../support/servers.ts';
import { LAST_RELEASE } from '../upgrade/release.ts';
import { compare } from './compare.ts';
import { EXCEPTIONS } from './exceptions.ts';
import { judge } from './judge.ts';
import { record, recordRelease } from './record.ts';
import { BROAD } from './scenario/broad.ts';
import type { Step } from './scenario/step.ts';

const skip = await skipWithout('nats', 'redis');

/** Adds the test that compares this version with the last release. */
export function testAgainstLastRelease(steps: readonly Step[]): void {
  test(`${steps.length} steps have the same results as on ${LAST_RELEASE}`, { skip }, async () => {
    const differences = compare(await recordRelease(LAST_RELEASE, steps), await record(cliProgram(), steps));
    const skippedSteps = BROAD.filter((step) => !steps.includes(step)).map(({ name }) => name);
    const problems = judge(
      differences,
      EXCEPTIONS.filter(({ step }) => !skippedSteps.includes(step)),
    );
    const advice = "Users' scripts may depend on these results. See test/compatibility/README.md.";
    assert.ok(problems.length === 0, [advice, ...problems].join('\n'));
  });
}
