import type { HookRun } from '../hook-recorder.ts';
import type { Installation } from '../installation.ts';
import type { Shell } from '../shell.ts';

export type Json = null | boolean | number | string | Json[] | { [key: string]: Json };
export type JsonObject = { [key: string]: Json };

export type Scenario<Target extends Shell = Shell> = {
  name: string;
  /** Starts whatever the steps need besides the CLI. */
  start(shell: Shell, resources: AsyncDisposableStack): Promise<Target>;
  recordHooks?(target: Target): Promise<() => Promise<HookRun[]>>;
  /** Each step continues from the one before. */
  steps: readonly ScenarioStep<Target>[];
};

export type ScenarioStep<Target extends Shell = Installation> = {
  /** Unique within a scenario. */
  name: string;
  observe(target: Target): Promise<JsonObject>;
  /** The exit codes that show that the step did its job. Otherwise, two releases could agree by failing alike. */
  exits?: readonly number[];
  /** Whether the step causes background work, which a scenario with `recordHooks` waits for. */
  writes?: boolean;
  /** In an upgrade in place, this is the first step that has the new version's CLI. */
  upgrades?: boolean;
  /** The step is repeated until this accepts its result, because a busy machine can make a service seem absent. */
  isSettled?(result: JsonObject): boolean;
};

type Options = Partial<Omit<ScenarioStep, 'observe'>>;

/** A step that runs shell lines. */
export function scriptStep(name: string, lines: string, options: Options = {}): ScenarioStep<Shell> {
  return { name, observe: ({ run }) => run(lines), exits: [0], writes: true, ...options };
}

/** A step that runs a command that changes something. */
export function writeStep(command: string, options: Options = {}): ScenarioStep<Shell> {
  return scriptStep(command, `colonnade ${command}`, options);
}

/** A step that runs a command that changes nothing. */
export function readStep(command: string, options: Options = {}): ScenarioStep<Shell> {
  return writeStep(command, { writes: false, ...options });
}

/** Reads with each command twice, as text and as JSON. */
export function readAsTextAndJson(...commands: readonly string[]): ScenarioStep[] {
  return commands.flatMap((command) => [readStep(command), readStep(`${command} --json`)]);
}

/** A step that stops the installation and starts it again. */
export function restartStep(name: string, options: Options): ScenarioStep {
  return { name, observe: ({ restart }) => restart().then(() => ({})), writes: true, ...options };
}
