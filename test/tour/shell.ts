import { mkdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { type Child, startChild } from '@colonnade/embedded/servers';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { Narrator } from './narrator.ts';

export type ShellOptions = {
  dir: string;
  /** Read for each command, so later additions take effect. */
  env: NodeJS.ProcessEnv;
  narrator: Narrator;
  /** Interrupts the command or the wait that is in progress. */
  signal: AbortSignal;
};

export type BackgroundCommand = AsyncDisposable & {
  exited: Child['exited'];
  /** Everything that the command has printed so far. */
  readOutput(): Promise<string>;
  /** Ends the command, prints its output, and checks it like `run`. */
  kill(expected: RegExp): Promise<void>;
};

/** Prints each command exactly as it runs it, followed by its output. */
export type TourShell = {
  /**
   * @returns the combined stdout and stderr
   * @throws Error unless the command exits with 0 and its output has everything in `expected`
   */
  run(command: string, ...expected: Expected[]): Promise<string>;
  /** Like `run`, for a command that must fail. */
  expectFailure(command: string, ...expected: [Expected, ...Expected[]]): Promise<string>;
  /** Starts a command, and returns once its output has `ready`. @throws Error if it exits before then */
  startInBackground(command: string, ready: Expected, env?: NodeJS.ProcessEnv): Promise<BackgroundCommand>;
  /** Waits for work that a service does in the background. @throws Error if it takes too long */
  waitUntil(description: string, condition: () => Promise<boolean>, limitMs?: number): Promise<void>;
};

type Expected = string | RegExp;

const TIMEOUT_MS = 120_000;
const START_TIMEOUT_MS = 20 * 60_000;
const STOP_GRACE_MS = 30_000;
/** The variable assignments in front of a command, which can't come after `exec`. */
const ASSIGNMENTS = /^(?:\w+=\S*\s+(?:\\\s+)?)*/u;

export async function createShell({ dir, env, narrator, signal }: ShellOptions): Promise<TourShell> {
  const logs = path.join(dir, 'commands');
  await mkdir(logs);
  let count = 0;

  const launch = async (script: string, childEnv: NodeJS.ProcessEnv) => {
    signal.throwIfAborted();
    const logFile = path.join(logs, `${++count}.log`);
    const args = ['-c', script];
    const child = await startChild({ command: '/bin/sh', args, cwd: dir, env: childEnv, logFile });
    return { child, output: async () => stripVTControlCharacters(await readFile(logFile, 'utf8')) };
  };

  const waitUntil: TourShell['waitUntil'] = async (description, condition, limitMs = TIMEOUT_MS) => {
    await waitFor(description, async () => signal.aborted || (await condition()), { limitMs, everyMs: 100 });
    signal.throwIfAborted();
  };

  const run = async (command: string, mustSucceed: boolean, expected: readonly Expected[]) => {
    narrator.command(command);
    const { child, output } = await launch(command, env);
    await using _child = child;
    await waitUntil(`"${command}" to finish`, async () => child.exit !== undefined);
    const text = await output();
    narrator.output(text);
    const { code, signal: killedBy } = await child.exited;
    if (mustSucceed && code !== 0)
      throw new Error(`"${command}" ended with ${killedBy ?? `exit code ${code}`}`);
    if (!mustSucceed && code === 0) throw new Error(`"${command}" succeeded, but should have been refused`);
    for (const pattern of expected) assertOutput(command, text, pattern);
    return text;
  };

  const startInBackground: TourShell['startInBackground'] = async (command, ready, childEnv = env) => {
    narrator.command(`${command} &`);
    // Replace the shell, so that signals reach the program.
    const { child, output } = await launch(command.replace(ASSIGNMENTS, '$&exec '), childEnv);
    await using startup = new AsyncDisposableStack();
    startup.defer(async () => void (await child.stop(STOP_GRACE_MS)));
    const hasStarted = async () => child.exit !== undefined || matchesOutput(await output(), ready);
    await waitUntil(`"${command}" to start`, hasStarted, START_TIMEOUT_MS);
    if (child.exit !== undefined) {
      narrator.output(await output());
      throw new Error(`"${command}" ended early`);
    }
    const resources = startup.move();
    return {
      exited: child.exited,
      readOutput: output,
      async kill(expected) {
        narrator.command('kill $!');
        await resources.disposeAsync();
        narrator.output(await output());
        assertOutput(command, await output(), expected);
      },
      [Symbol.asyncDispose]: () => resources.disposeAsync(),
    };
  };

  return {
    run: (command, ...expected) => run(command, true, expected),
    expectFailure: (command, ...expected) => run(command, false, expected),
    startInBackground,
    waitUntil,
  };
}

/** Returns the part of a command's output that the pattern's first group matches. */
export function extractMatch(output: string, pattern: RegExp): string {
  const found = pattern.exec(output)?.[1];
  if (found === undefined) throw new Error(`the output lacks ${pattern}`);
  return found;
}

function matchesOutput(output: string, expected: Expected): boolean {
  return typeof expected === 'string' ? output.includes(expected) : expected.test(output);
}

function assertOutput(command: string, output: string, expected: Expected): void {
  if (!matchesOutput(output, expected)) throw new Error(`the output of "${command}" lacks ${expected}`);
}
