import assert from 'node:assert/strict';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { installRelease } from '@colonnade/test-support/releases';
import { recordHooks } from './hook-recorder.ts';
import { type Installation, LONG_WAIT, startInstallation } from './installation.ts';
import type { JsonObject, ScenarioStep } from './scenario/step.ts';

/** The observations of each step, by its name. */
export type Recording = Record<string, JsonObject>;

/** Runs a scenario on a new installation of `program`, which is the path of a CLI. */
export async function recordScenario(
  program: string,
  steps: readonly ScenarioStep[],
  settings: NodeJS.ProcessEnv = {},
): Promise<Recording> {
  await using resources = new AsyncDisposableStack();
  const installation = await startInstallation(program, settings, resources);
  await installation.settle();
  const takeHookRuns = await recordHooks(installation);
  const recording: Recording = {};
  for (const step of steps) {
    assert.ok(!(step.name in recording), `two steps are named "${step.name}"`);
    const result = await observeSettled(step, installation);
    recording[step.name] = result;
    if (!step.writes) continue;
    await installation.settle();
    // Timing decides how a change is divided among generations, unless the step itself asks for one.
    const isGeneration = step.name.startsWith('generation run');
    result.hooks = (await takeHookRuns()).filter(
      ({ event }) => isGeneration || !/^policy-generation-(?!node)/u.test(event),
    );
  }
  return JSON.parse(JSON.stringify(recording).replaceAll(installation.dir, '<folder>'));
}

/** Runs a scenario on a release, and checks that each step did its job. */
export async function recordRelease(commit: string, steps: readonly ScenarioStep[]): Promise<Recording> {
  const recording = await recordScenario(path.join(await installRelease(commit), 'lib/colonnade.cjs'), steps);
  for (const { name, exits, isSettled } of steps) {
    const result = recording[name] ?? {};
    const worked = (exits?.includes(Number(result.exit)) ?? true) && (isSettled?.(result) ?? true);
    assert.ok(worked, `The step "${name}" does not work on ${commit}: ${JSON.stringify(result)}`);
  }
  return recording;
}

/** A result that never settles is returned too, so that the comparison can say what is wrong with it. */
async function observeSettled(step: ScenarioStep, installation: Installation): Promise<JsonObject> {
  const deadline = performance.now() + LONG_WAIT.limitMs;
  for (;;) {
    const result = await step.observe(installation);
    if ((step.isSettled?.(result) ?? true) || performance.now() > deadline) return result;
    await delay(1000);
  }
}
