import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { before, describe, test } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import { parseValue, toPlain } from '@colonnade/value';
import { writeCli } from '../bundles.ts';
import type { TestStack } from '../stack.ts';
import { tempDir } from '../temp.ts';
import { type PipedResult, runInPipe, runInTerminal, type TerminalResult } from '../terminal.ts';
import { runAsOnTerminal, runInProcess } from './in-process.ts';

/** How a step is run. In `pipe` mode, writes run with JSON output, and reads run with both text and JSON. */
export type StepMode = 'pipe' | 'terminal';
/** A test file with `.terminal.` in its name runs its steps on a terminal. */
export const MODES: readonly StepMode[] = process.argv[1]?.includes('.terminal.') ? ['terminal'] : ['pipe'];

/** On a terminal, a step that only repeats a read from pipe mode is left to the soak run. */
const shouldRunStep = ({ readOnly, keystrokes, checkOutput, capture, after }: CliStep): boolean =>
  !process.argv[1]?.includes('.terminal.long.') ||
  !readOnly ||
  (keystrokes ?? checkOutput ?? capture ?? after) !== undefined;

/** The state available to a step: names unique to its mode, and values captured by earlier steps. */
export type StepContext = {
  mode: StepMode;
  /** Returns a name that the other mode does not use. */
  uniqueName(name: string): string;
  /** The folder for this mode's files. */
  dir: string;
  captured: Record<string, string>;
};

export type CliStep = {
  /** The command's name, as listed in the command table. */
  command: string;
  args: (context: StepContext) => readonly string[];
  /** A pattern that the human-readable output must match. */
  output: RegExp;
  /** Replaces `output` on a terminal, for a read that scripts get in another form. */
  terminalOutput?: RegExp;
  /** The step changes nothing, so pipe mode runs it twice: as text and as JSON. */
  readOnly?: true;
  code?: number;
  stdin?: string;
  /** The user's input on a terminal. */
  keystrokes?: readonly { expect: string; send: string }[];
  env?: (context: StepContext) => Record<string, string>;
  /** Set when the output is not a single JSON document, but JSON lines or no JSON at all. */
  json?: 'lines' | 'none';
  /**
   * The response fields that later steps need, keyed by the name to keep them under. For a write,
   * `output` must capture the field in a group with its name.
   */
  capture?: Readonly<Record<string, string>>;
  /** Makes further assertions about the terminal output. */
  checkOutput?: (output: string) => void;
  after?: (context: StepContext) => Promise<void>;
};

type RunWithPipes = (
  args: readonly string[],
  options?: { stdin?: string; env?: Record<string, string> },
) => Promise<PipedResult>;

export type TestCli = AsyncDisposable & {
  dir: string;
  env: NodeJS.ProcessEnv;
  /** Runs with pipes, inside the test process. */
  pipe: RunWithPipes;
  /** Runs with pipes, in a separate process. */
  spawn: RunWithPipes;
  /** Runs on a terminal, in a separate process. */
  terminal(
    args: readonly string[],
    options?: { keystrokes?: CliStep['keystrokes']; env?: Record<string, string>; columns?: number },
  ): Promise<TerminalResult>;
};

/** Sets up the CLI as it is shipped, in a single file, with its own home directory. */
export async function createBundledCli(env: Record<string, string> = {}): Promise<TestCli> {
  const dir = await tempDir('cli');
  const bundle = path.join(dir.path, 'colonnade.cjs');
  await writeCli(bundle);
  const baseEnv = {
    PATH: process.env.PATH ?? '',
    HOME: dir.path,
    XDG_CONFIG_HOME: path.join(dir.path, 'config'),
    TERM: 'xterm',
    LANG: 'C.UTF-8',
    NODE_COMPILE_CACHE: path.join(dir.path, 'compiled'),
    ...env,
  };
  const argv = (args: readonly string[]): [string, ...string[]] => [process.execPath, bundle, ...args];
  return {
    dir: dir.path,
    env: baseEnv,
    pipe: (args, { stdin = '', env: extraEnv } = {}) =>
      runInProcess(args, { env: { ...baseEnv, ...extraEnv }, cwd: dir.path, stdin }),
    spawn: (args, { stdin = '', env: extraEnv } = {}) =>
      runInPipe(argv(args), { env: { ...baseEnv, ...extraEnv }, cwd: dir.path, stdin }),
    terminal: (args, { keystrokes, env: extraEnv, columns } = {}) =>
      runInTerminal(argv(args), {
        env: { ...baseEnv, ...extraEnv },
        cwd: dir.path,
        ...(keystrokes === undefined ? {} : { steps: keystrokes }),
        ...(columns === undefined ? {} : { columns }),
      }),
    [Symbol.asyncDispose]: () => dir[Symbol.asyncDispose](),
  };
}

/** Returns the environment variables for a stack's address, token and bus. */
export function getStackEnv({ stack }: TestStack): Record<string, string> {
  return {
    COLONNADE_URL: stack.api.url,
    COLONNADE_TOKEN_FILE: path.join(stack.dir, 'secrets', 'admin-token'),
    COLONNADE_NATS_URL: stack.nats.url,
    COLONNADE_NATS_NKEY_FILE: stack.secrets.busNkeyFiles.operator,
    COLONNADE_AUDIT_LOG: stack.auditLog,
  };
}

async function createStepContext(
  cli: TestCli,
  mode: StepMode,
  captured: Record<string, string> = {},
): Promise<StepContext> {
  const dir = path.join(cli.dir, mode);
  await mkdir(dir);
  return { mode, dir, captured: { ...captured }, uniqueName: (name) => `${mode}-${name}` };
}

/**
 * Defines a test for every step in each mode. Each mode has its own context.
 * @param options the initial values for each mode, and the reasons for skipping steps
 */
export function testSteps(
  cli: () => TestCli,
  steps: readonly CliStep[],
  options: {
    captured?: (mode: StepMode) => Record<string, string>;
    skip?: (step: CliStep) => string | false;
  } = {},
): void {
  for (const mode of MODES) {
    describe(`in a ${mode}`, () => {
      let context: StepContext;
      before(async () => {
        context = await createStepContext(cli(), mode, options.captured?.(mode));
      });
      for (const step of steps.filter(shouldRunStep)) {
        test(step.command, { skip: options.skip?.(step) ?? false }, () => runStep(cli(), step, context));
      }
    });
  }
}

/** Runs a step in its mode, and checks the guarantees that every command makes. */
async function runStep(cli: TestCli, step: CliStep, context: StepContext): Promise<void> {
  const args = [...step.command.split(' '), ...step.args(context)];
  const env = step.env?.(context) ?? {};
  const code = step.code ?? 0;
  if (context.mode === 'terminal') {
    // Only a step with typed input needs its own process and terminal.
    const raw = step.keystrokes
      ? await cli.terminal(args, { keystrokes: step.keystrokes, env })
      : await runAsOnTerminal(args, { env: { ...cli.env, ...env }, cwd: cli.dir });
    const result = { ...raw, output: stripVTControlCharacters(raw.output) };
    assert.equal(result.code, code, result.output);
    assert.equal(result.missed, 0, `not asked: ${result.output}`);
    assert.match(result.output, step.terminalOutput ?? step.output);
    step.checkOutput?.(result.output);
    const captured = step.output.exec(result.output)?.groups;
    const record =
      step.capture && !captured
        ? JSON.parse((await cli.pipe([...args, '--json'], { env })).stdout)
        : captured;
    captureFields(step, context, (field) => record[field]);
  } else {
    const options = { env, ...(step.stdin === undefined ? {} : { stdin: step.stdin }) };
    if (step.readOnly) {
      const result = await cli.pipe(args, options);
      assert.equal(result.code, code, result.stderr);
      assert.match(result.stdout + result.stderr, step.output);
      assert.doesNotMatch(
        result.stdout + result.stderr,
        /[\u001b\u009b]/u,
        'colours or cursor moves in a pipe',
      );
    }
    if (step.json !== 'none') {
      const result = await cli.pipe([...args, '--json'], options);
      assert.equal(result.code, code, result.stderr);
      const lines = result.stdout.trimEnd().split('\n');
      if (step.json !== 'lines') assert.equal(lines.length, 1, result.stdout);
      const documents = lines.map((line) => toPlain(parseValue(line)) as Record<string, unknown>);
      captureFields(step, context, (field) => documents[0]?.[field]);
    } else if (!step.readOnly) {
      const result = await cli.pipe(args, options);
      assert.equal(result.code, code, result.stderr);
      assert.match(result.stdout + result.stderr, step.output);
    }
  }
  await step.after?.(context);
}

export async function writePrivateFile(dir: string, name: string, content: string): Promise<string> {
  const file = path.join(dir, name);
  await writeFile(file, content, { mode: 0o600 });
  return file;
}

function captureFields(step: CliStep, context: StepContext, read: (field: string) => unknown): void {
  for (const [name, field] of Object.entries(step.capture ?? {}))
    context.captured[name] = String(read(field));
}
