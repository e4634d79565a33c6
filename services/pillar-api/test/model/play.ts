// Plays steps on a new installation, and checks every invariant after each.
import assert from 'node:assert/strict';
import { createRandom } from '@colonnade/test-support/random';
import { executeStep, type StepResult } from './execute.ts';
import { FIRST_STEPS } from './first-steps.ts';
import { selectInvariants } from './invariants/index.ts';
import { createRun, Inapplicable, type Run, type Step } from './run.ts';
import type { Statistics } from './statistics.ts';
import { startWorld } from './world.ts';

export type PlayedStep = Step & { outcome: string; isAccepted: boolean };
export type Violation = { invariant: string; message: string; steps: PlayedStep[] };

type Script = {
  length: number;
  /** Checks only this invariant, and takes no samples before the last step, which makes a replay cheap. */
  only?: string;
  /** Returns the function that supplies each step, from 1 on. */
  start(run: Run): (position: number) => Step;
};

const STEP_ITSELF = 'a step gets a sound answer';

export async function play(
  storeEnv: Record<string, string>,
  { length, only, start }: Script,
  statistics: Statistics,
): Promise<Violation | undefined> {
  await using world = await startWorld(storeEnv);
  const run = createRun(world);
  const checks = selectInvariants(only).map(([name, create]) => ({ name, check: create(run) }));
  const steps: PlayedStep[] = [];
  let invariant = STEP_ITSELF;

  async function checkAll(result: StepResult, isLast: boolean): Promise<void> {
    const { n } = result.step;
    const { below } = createRandom(n * 7919 + run.versions.length);
    const sample = <T>(items: readonly T[], count: number) =>
      isLast
        ? [...items]
        : [...items, ...items].splice(below(items.length), only ? 0 : Math.min(count, items.length));
    const isDue = (interval: number) => isLast || (!only && n > 0 && n % interval === 0);
    for (const { name, check } of checks) {
      invariant = name;
      await check({ ...result, sample, isDue, count: statistics.countCheck });
    }
    invariant = STEP_ITSELF;
  }

  let first: StepResult | undefined;
  for (const step of FIRST_STEPS) {
    const result = await executeStep(run, step);
    assert.ok(result.isAccepted, `${JSON.stringify(step)}: ${result.response.body.detail}`);
    first ??= result;
  }
  const getStep = start(run);
  try {
    // The first steps are checked as if they were one.
    if (first !== undefined) await checkAll({ ...first, after: run.estate }, false);
    for (let position = 1; position <= length; position += 1) {
      const played = { ...getStep(position), outcome: 'failed', isAccepted: false };
      steps.push(played);
      const result = await executeStep(run, played).catch((error) => {
        if (!(error instanceof Inapplicable)) throw error;
        return undefined;
      });
      if (result === undefined) {
        steps.pop();
        continue;
      }
      const { status, body } = result.response;
      played.isAccepted = result.isAccepted;
      played.outcome = result.isAccepted ? String(status) : `${status} ${body.detail}`;
      statistics.countStep(played);
      await checkAll(result, position === length);
    }
  } catch (error) {
    const message = error instanceof assert.AssertionError ? error.message : String((error as Error).stack);
    return { invariant, message, steps };
  }
  return undefined;
}
