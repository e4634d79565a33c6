// Admins, scoped roles and teams change an estate at random, and every answer is compared with a reference model.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getCaseCount, isSoakTest } from '@colonnade/test-support/generated-cases';
import { seed } from '@colonnade/test-support/seed';
import { createStepGenerator } from './generate.ts';
import { type PlayedStep, play, type Violation } from './play.ts';
import type { Run } from './run.ts';
import { shrink } from './shrink.ts';
import { createStatistics } from './statistics.ts';

/** Each run has a new installation, which keeps the history short and a failure easy to repeat. */
const STEPS_PER_RUN = 400;
const CHOSEN_STEPS = process.env.COLONNADE_TEST_STEPS;
const SHRINK_MS = Number(process.env.COLONNADE_TEST_SHRINK_MS ?? (isSoakTest ? 300_000 : 60_000));
/** Without these, an invariant would pass by never applying. */
const REQUIRED_COMPARISONS = [
  'deliveries',
  'lookups',
  'lookups sent ahead',
  "lookups of an environment's value",
  'failed lookups',
  'changed digests',
  'digests of non-users',
  "services' reads with 200",
  "services' reads with 304",
  "refused services' reads",
  'scopes given to services',
  'refused cut-offs',
  'forced cut-offs',
  'users',
  'minions behind',
  'effects',
  'explanations',
  'previews',
  'impacts',
  'matching files',
  'access lists',
  'exposures',
  'secrets with new readers or places',
  "teams' changes",
  'protected changes by approval',
];

/**
 * @param soakSteps the number of steps in the soak run
 * @param prepareEnv returns the settings of an empty store, unless it is SQLite
 */
export function defineModelTest(
  soakSteps: number,
  prepareEnv = async (): Promise<Record<string, string>> => ({}),
): void {
  const total = Number(CHOSEN_STEPS ?? getCaseCount(soakSteps, STEPS_PER_RUN));
  const statistics = createStatistics();
  // Each estate is a test of its own, because together they can take longer than one test may.
  for (let index = 0; index * STEPS_PER_RUN < total; index += 1)
    test(`random changes by admins, scoped roles and teams keep every invariant, in estate ${index + 1}`, async () => {
      const length = Math.min(STEPS_PER_RUN, total - index * STEPS_PER_RUN);
      const start = (run: Run) => createStepGenerator(run, seed + index);
      const violation = await play(await prepareEnv(), { length, start }, statistics);
      if (violation === undefined) return;
      const replay = async (steps: PlayedStep[]) => {
        const script = {
          length: steps.length,
          only: violation.invariant,
          start: () => (position: number) => steps[position - 1] as PlayedStep,
        };
        return await play(await prepareEnv(), script, createStatistics());
      };
      const smallest = await shrink(violation, replay, SHRINK_MS);
      assert.fail(describeFailure(smallest, seed + index, violation.steps.at(-1)?.n ?? 0));
    });

  test('the changes have put every invariant to use', (t) => {
    for (const line of statistics.summarize()) t.diagnostic(line);
    const { steps, accepted } = statistics.total;
    assert.ok(steps > 0, 'no step was played');
    if (CHOSEN_STEPS !== undefined) return;
    assert.ok(accepted > 0.6 * steps, 'too many steps were refused to prove much');
    for (const what of REQUIRED_COMPARISONS)
      assert.ok(statistics.checks.has(what), `no step has led to ${what}`);
  });
}

function describeFailure({ invariant, message, steps }: Violation, runSeed: number, n: number): string {
  const lines = steps.map(({ n, user, kind, args, way, outcome }) => {
    return `  ${n}. ${user}: ${kind} ${JSON.stringify(args)}${way === 'direct' ? '' : ` (${way})`} -> ${outcome}`;
  });
  return [
    `Violated: ${invariant}`,
    message.replaceAll('\\u0000', ''),
    'These steps cause it, after those in first-steps.ts:',
    ...lines,
    `Repeat the run with COLONNADE_TEST_SEED=${runSeed} COLONNADE_TEST_STEPS=${n}`,
  ].join('\n');
}
