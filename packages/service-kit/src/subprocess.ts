// Runs other programs. Arguments never pass through a shell.

import { execFileSync, type SpawnOptions, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import type { Readable, Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { ColonnadeError } from '@colonnade/contracts/basics';
import { pauseProgress } from './progress.ts';

const STDERR_FD = 2;

export type ProgramOptions = {
  cwd?: string | undefined;
  /** Replaces this process's environment. */
  env?: NodeJS.ProcessEnv | undefined;
  /** Without it, the program reads /dev/null. */
  input?: string | Buffer;
  /** When to send SIGTERM. It doesn't reach the program's children. */
  timeoutMs?: number;
  /** Shows the output instead of capturing it. `terminal` also hands over standard input. */
  attachTo?: 'terminal' | 'stderr';
};

export type ProgramResult = {
  /** Null if the program didn't start, or was killed. */
  exitCode: number | null;
  signal: NodeJS.Signals | null;
  /** Its code is ENOENT if the program is missing, and ENOBUFS if it printed too much. */
  error: NodeJS.ErrnoException | undefined;
  stdout: Buffer;
  stderr: string;
};

type AsyncProgramOptions = ProgramOptions & {
  /** Stops the program if either stream exceeds this. There is no limit by default. */
  maxOutputBytes?: number;
  /** Receives both streams, in order of arrival. */
  onOutput?: (chunk: Buffer) => void;
  /** When to send SIGKILL to the program and its children. They get a session of their own, without a terminal. */
  killGroupAfterMs?: number;
};

/** Runs a program to its end. The caller must check the result for a failure. */
export async function runProgram(
  name: string,
  args: readonly string[],
  {
    maxOutputBytes = Number.POSITIVE_INFINITY,
    onOutput,
    killGroupAfterMs,
    ...options
  }: AsyncProgramOptions = {},
): Promise<ProgramResult> {
  using _pause = options.attachTo && pauseProgress();
  const detached = killGroupAfterMs !== undefined;
  const child = spawn(name, args, { ...toSpawnOptions(options), detached });
  const killTimer = detached ? setTimeout(() => killGroup(child.pid), killGroupAfterMs) : undefined;
  let error: ProgramResult['error'];
  const capture = (stream: 'stdout' | 'stderr') => {
    const chunks: Buffer[] = [];
    let sizeBytes = 0;
    child[stream]?.on('data', (chunk: Buffer) => {
      chunks.push(chunk);
      onOutput?.(chunk);
      sizeBytes += chunk.length;
      if (sizeBytes <= maxOutputBytes) return;
      error = Object.assign(new RangeError(`${stream} maxBuffer length exceeded`), { code: 'ENOBUFS' });
      child.stdout?.destroy();
      child.stderr?.destroy();
      child.kill();
    });
    return chunks;
  };
  const stdout = capture('stdout');
  const stderr = capture('stderr');
  // A program may exit before reading its input. Its exit code reports the reason.
  child.stdin?.on('error', () => {}).end(options.input);
  await once(child, 'close').catch((cause: Error) => {
    error = cause;
  });
  clearTimeout(killTimer);
  return {
    exitCode: error === undefined ? child.exitCode : null,
    signal: child.signalCode,
    error,
    stdout: Buffer.concat(stdout),
    stderr: String(Buffer.concat(stderr)),
  };
}

/**
 * Like `runProgram`, but blocks, and limits the output to 1 MiB. `error` also reports a timeout (ETIMEDOUT) and unread
 * input (EPIPE).
 */
export function runProgramSync(
  name: string,
  args: readonly string[],
  options: ProgramOptions = {},
): ProgramResult {
  // The program may ask for a PIN or a passphrase on /dev/tty.
  using _pause = pauseProgress();
  const { status, signal, error, stdout, stderr } = spawnSync(name, args, {
    ...toSpawnOptions(options),
    input: options.input,
  });
  return { exitCode: status, signal, error, stdout: stdout ?? Buffer.alloc(0), stderr: String(stderr ?? '') };
}

/**
 * Blocks until a program succeeds, and returns its output. Its standard error is shown unless `isQuiet` is set.
 * @throws Error with the command line and its standard error
 */
export function runProgramOrThrowSync(
  name: string,
  args: readonly string[],
  { isQuiet = false } = {},
): string {
  return execFileSync(name, args, { encoding: 'utf8', stdio: isQuiet ? 'pipe' : undefined });
}

/** Launches a program that may outlive this process. `onError` is called if it cannot start. */
export function launchDetached(
  name: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv,
  onError: () => void,
): void {
  spawn(name, args, { stdio: 'ignore', detached: true, env }).on('error', onError).unref();
}

/** `ended` rejects with ColonnadeError `unavailable` if the program fails. */
export type RunningProgram = { input: Writable; output: Readable; ended: Promise<void> };

/**
 * Starts a program whose input and output are streamed.
 * @param formatError builds the error message from the tail of its standard error
 */
export function startProgram(
  name: string,
  args: readonly string[],
  options: { cwd?: string; signal?: AbortSignal; detached?: boolean },
  formatError = (reason: string, _code: number) => `${name}: ${reason}`,
): RunningProgram {
  const child = spawn(name, args, options);
  // A program may exit before reading its input. Its exit code reports the reason.
  child.stdin.on('error', () => {});
  const ended = Promise.all([once(child, 'close'), text(child.stderr)]).then(
    ([[code], errors]) => {
      if (code === 0) return;
      const reason = errors.trim().split(/\r?\n/u).slice(-4).join(' ') || `exit code ${code}`;
      throw new ColonnadeError('unavailable', formatError(reason, code));
    },
    (error) => {
      const reason = error.code === 'ENOENT' ? 'not found on this machine' : error.message;
      throw new ColonnadeError('unavailable', `${name}: ${reason}`);
    },
  );
  return { input: child.stdin, output: child.stdout, ended };
}

function killGroup(leaderPid: number | undefined): void {
  try {
    if (leaderPid !== undefined) process.kill(-leaderPid, 'SIGKILL');
  } catch {
    // The group has just ended.
  }
}

function toSpawnOptions({ cwd, env, input, timeoutMs, attachTo }: ProgramOptions): SpawnOptions {
  const stdin = input === undefined ? 'ignore' : 'pipe';
  const output = attachTo === 'stderr' ? STDERR_FD : 'pipe';
  return {
    cwd,
    env,
    timeout: timeoutMs,
    stdio: attachTo === 'terminal' ? 'inherit' : [stdin, output, output],
  };
}
