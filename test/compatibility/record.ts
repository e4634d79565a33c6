import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { LONG_WAIT } from './installation.ts';
import type { JsonObject, Scenario, ScenarioStep } from './scenario/step.ts';
import { openShell, type Shell, THIS_VERSION } from './shell.ts';

/** The observations of each step, by its name. */
export type Recording = Record<string, JsonObject>;

/** A health check that times out on a busy machine must not count as a new warning. */
const FAILED_HEALTH_CHECK = /^warning: The check "\w+" failed/mu;

/**
 * Runs a scenario on a version, unless the folder in COLONNADE_TEST_RECORDINGS has that recording.
 * @param upgradeFrom the release that runs the steps before the scenario's upgrade
 */
export async function recordScenario(
  scenario: Scenario,
  version: string,
  upgradeFrom = version,
): Promise<Recording> {
  const folder = process.env.COLONNADE_TEST_RECORDINGS;
  const name = [scenario.name, upgradeFrom, version].join('-');
  const file = folder && path.join(folder, `${name}.json`);
  if (file && existsSync(file)) return JSON.parse(await readFile(file, 'utf8'));
  const recording = await runScenario(scenario, version, upgradeFrom);
  if (file) {
    await mkdir(folder, { recursive: true });
    await writeFile(file, JSON.stringify(recording, undefined, 2));
  }
  return recording;
}

async function runScenario(scenario: Scenario, version: string, upgradeFrom: string): Promise<Recording> {
  await using resources = new AsyncDisposableStack();
  const shell = await openShell(upgradeFrom, {}, resources);
  const target = await scenario.start(shell, resources);
  const takeHookRuns = await scenario.recordHooks?.(target);
  const recording: Recording = {};
  for (const step of scenario.steps) {
    assert.ok(!(step.name in recording), `two steps are named "${step.name}"`);
    if (step.upgrades) await shell.selectVersion(version);
    const result = await observeSettled(step, target);
    if (version !== THIS_VERSION) assertStepWorked(step, result, version);
    recording[step.name] = result;
    if (!step.writes || !takeHookRuns) continue;
    // Timing decides how a change is divided among generations, unless the step itself asks for one.
    const isGeneration = step.name.startsWith('generation run');
    result.hooks = (await takeHookRuns()).filter(
      ({ event }) => isGeneration || !/^policy-generation-(?!node)/u.test(event),
    );
  }
  return JSON.parse(JSON.stringify(recording).replaceAll(shell.dir, '<folder>'));
}

function assertStepWorked(
  { name, exits, isSettled }: ScenarioStep,
  result: JsonObject,
  commit: string,
): void {
  const worked = (exits?.includes(Number(result.exit)) ?? true) && (isSettled?.(result) ?? true);
  assert.ok(worked, `The step "${name}" does not work on ${commit}: ${JSON.stringify(result)}`);
}

/** A result that never settles is returned too, so that the comparison can say what is wrong with it. */
async function observeSettled(step: ScenarioStep<Shell>, target: Shell): Promise<JsonObject> {
  const deadline = performance.now() + LONG_WAIT.limitMs;
  for (;;) {
    const result = await step.observe(target);
    if (!step.isSettled || performance.now() > deadline) return result;
    if (step.isSettled(result) && !FAILED_HEALTH_CHECK.test(String(result.stderr))) return result;
    await delay(1000);
  }
}
