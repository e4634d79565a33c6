import type { Installation } from '../installation.ts';

export type Json = null | boolean | number | string | Json[] | { [key: string]: Json };
export type Fields = { [key: string]: Json };

export type Step = {
  /** Unique within a scenario. */
  name: string;
  observe(installation: Installation): Promise<Fields>;
  /** The exit codes that show that the step did its job. Otherwise, two releases could agree by failing alike. */
  exits?: readonly number[];
  /** Whether the step causes background work, whose end is awaited and whose hooks are recorded. */
  writes?: boolean;
  /** The step is repeated until this accepts its result, because a busy machine can make a service seem absent. */
  isSettled?(result: Fields): boolean;
};

type Options = Partial<Omit<Step, 'observe'>>;

/** A step that runs shell lines. */
export function script(name: string, lines: string, options: Options = {}): Step {
  return { name, observe: ({ run }) => run(lines), exits: [0], writes: true, ...options };
}

/** A step that runs a command that changes something. */
export function write(command: string, options: Options = {}): Step {
  return script(command, `colonnade ${command}`, options);
}

/** A step that runs a command that changes nothing. */
export function read(command: string, options: Options = {}): Step {
  return write(command, { writes: false, ...options });
}

/** Reads with each command twice, as text and as JSON. */
export function readBoth(...commands: readonly string[]): Step[] {
  return commands.flatMap((command) => [read(command), read(`${command} --json`)]);
}
