import type { Installation } from '../installation.ts';

export type Json = null | boolean | number | string | Json[] | { [key: string]: Json };
export type JsonObject = { [key: string]: Json };

export type ScenarioStep = {
  /** Unique within a scenario. */
  name: string;
  observe(installation: Installation): Promise<JsonObject>;
  /** The exit codes that show that the step did its job. Otherwise, two releases could agree by failing alike. */
  exits?: readonly number[];
  /** Whether the step causes background work, whose end is awaited and whose hooks are recorded. */
  writes?: boolean;
  /** The step is repeated until this accepts its result, because a busy machine can make a service seem absent. */
  isSettled?(result: JsonObject): boolean;
};

type Options = Partial<Omit<ScenarioStep, 'observe'>>;

/** A step that runs shell lines. */
export function scriptStep(name: string, lines: string, options: Options = {}): ScenarioStep {
  return { name, observe: ({ run }) => run(lines), exits: [0], writes: true, ...options };
}

/** A step that runs a command that changes something. */
export function writeStep(command: string, options: Options = {}): ScenarioStep {
  return scriptStep(command, `colonnade ${command}`, options);
}

/** A step that runs a command that changes nothing. */
export function readStep(command: string, options: Options = {}): ScenarioStep {
  return writeStep(command, { writes: false, ...options });
}

/** Reads with each command twice, as text and as JSON. */
export function readAsTextAndJson(...commands: readonly string[]): ScenarioStep[] {
  return commands.flatMap((command) => [readStep(command), readStep(`${command} --json`)]);
}
