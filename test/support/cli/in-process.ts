// Starting the CLI takes ten times as long as most commands, so most tests run it inside the test process.
import process from 'node:process';
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { runCli } from '../../../packages/cli/src/run.ts';
import type { CommandContext, PipedResult, TerminalResult } from '../terminal.ts';

/**
 * The running command. It takes over the process's streams, working directory and environment, so the next one must
 * wait.
 */
let running: Promise<unknown> = Promise.resolve();

export type TerminalOptions = { typed?: string; columns?: number };

type Streams = { stdin: Readable; stdout: PassThrough; stderr: PassThrough };

/** Runs a command line in this process, as if its three streams were pipes. */
export async function runInProcess(
  args: readonly string[],
  { stdin = '', ...options }: CommandContext & { stdin?: string },
): Promise<PipedResult> {
  const stdout = new PassThrough();
  const stderr = new PassThrough();
  const input = Readable.from([Buffer.from(stdin)], { objectMode: false });
  const [code, out, err] = await Promise.all([
    enqueueRun(args, options, { stdin: input, stdout, stderr }),
    text(stdout),
    text(stderr),
  ]);
  return { code, stdout: out, stderr: err };
}

/**
 * Runs a command line in this process, as if on a terminal.
 * @param options.typed the user's input, empty by default
 */
export async function runAsOnTerminal(
  args: readonly string[],
  { typed, columns = 200, ...options }: CommandContext & TerminalOptions,
): Promise<TerminalResult> {
  const screen = Object.assign(new PassThrough(), { isTTY: true, columns });
  const keyboard = Object.assign(Readable.from(typed === undefined ? [] : [Buffer.from(typed)]), {
    isTTY: true,
  });
  const [code, output] = await Promise.all([
    enqueueRun(args, options, { stdin: keyboard, stdout: screen, stderr: screen }),
    text(screen),
  ]);
  return { code, output, missed: 0 };
}

function enqueueRun(args: readonly string[], options: CommandContext, streams: Streams): Promise<number> {
  const result = running.then(() => runExclusively(args, options, streams));
  running = result.catch(() => undefined);
  return result;
}

async function runExclusively(
  args: readonly string[],
  { env, cwd }: CommandContext,
  streams: Streams,
): Promise<number> {
  using overrides = new DisposableStack();
  overrides.defer(() => {
    streams.stdout.end();
    streams.stderr.end();
  });
  for (const name of ['stdin', 'stdout', 'stderr'] as const)
    overrides.use(replaceStream(name, streams[name]));
  overrides.use(replaceEnvironment(env));
  overrides.use(changeFolder(cwd));
  overrides.use(dropNewSignalListeners());
  return await runCli(args, process.env, '0.0.0');
}

/** Replaces one of the process's standard streams until disposed. */
function replaceStream(name: 'stdin' | 'stdout' | 'stderr', stream: Readable): Disposable {
  const before = Object.getOwnPropertyDescriptor(process, name) ?? {};
  Object.defineProperty(process, name, { value: stream, configurable: true });
  return { [Symbol.dispose]: () => void Object.defineProperty(process, name, before) };
}

function replaceEnvironment(env: NodeJS.ProcessEnv): Disposable {
  const before = { ...process.env };
  const set = (variables: NodeJS.ProcessEnv) => {
    for (const name of Object.keys(process.env)) delete process.env[name];
    Object.assign(process.env, variables);
  };
  set(env);
  return { [Symbol.dispose]: () => set(before) };
}

function changeFolder(cwd: string): Disposable {
  const before = process.cwd();
  process.chdir(cwd);
  return { [Symbol.dispose]: () => process.chdir(before) };
}

function dropNewSignalListeners(): Disposable {
  const signals = ['SIGINT', 'SIGTERM'] as const;
  const before = new Set(signals.flatMap((signal) => process.listeners(signal)));
  return {
    [Symbol.dispose]() {
      for (const signal of signals)
        for (const listener of process.listeners(signal))
          if (!before.has(listener)) process.off(signal, listener);
    },
  };
}
