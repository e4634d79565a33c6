import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { setImmediate as yieldToEventLoop } from 'node:timers/promises';
import type { HookStatus } from '@colonnade/contracts';
import { createOutputCapture, type OutputCapture } from './capture.ts';
import { terminateProcessGroup } from './process.ts';
import type { HookTimeouts } from './timeouts.ts';

/** How a process exited. Exactly one of the two fields is set. */
type ProcessExit = { code: number | null; signal: NodeJS.Signals | null };

/**
 * Interprets a hook's exit: 0 is success, 1–31 is an error, and 32–63 is a warning. Codes 64–255 are reserved and count
 * as errors for now, as does a signal. An error stops the remaining hooks, but a warning does not.
 */
export function classifyExit({ code, signal }: ProcessExit): { status: HookStatus; reason: string } {
  if (signal !== null) return { status: 'error', reason: `ended by ${signal}` };
  if (code === 0) return { status: 'ok', reason: 'exit code 0' };
  if (code === null) return { status: 'unknown', reason: 'ended without an exit code' };
  if (code >= 1 && code <= 31) return { status: 'error', reason: `exit code ${code}` };
  if (code >= 32 && code <= 63) return { status: 'warning', reason: `exit code ${code}` };
  return { status: 'error', reason: `exit code ${code}, which is reserved` };
}

type HookCommand = {
  /** The absolute path of the executable. */
  file: string;
  folder: string;
  /** The complete environment. Nothing else is inherited. */
  env: Readonly<Record<string, string>>;
  timeouts: HookTimeouts;
  /** The time between TERM and KILL. */
  graceMs: number;
  /** How many bytes to keep from each of stdout and stderr. */
  captureBytes: number;
};

type HookListener = {
  onStart(pid: number): void;
  onLine(stream: 'stdout' | 'stderr', line: string): void;
  /** Called when the hook exceeds its warning timeout. */
  onSlow(warnMs: number): void;
};

export type HookOutcome = {
  status: HookStatus;
  reason: string;
  code: number | undefined;
  signal: string | undefined;
  durationMs: number;
  /** Whether the hook exceeded its warning timeout. */
  slow: boolean;
  stdout: string;
  stderr: string;
  /** The number of bytes dropped from the middle of stdout and stderr combined. */
  droppedBytes: number;
};

type HookProcess = ChildProcessByStdio<null, Readable, Readable>;
type ExitOutcome = { status: HookStatus; reason: string };

/** How long to wait for a hook's output when a background process that it started is holding the pipes open. */
const DRAIN_MS = 250;
/**
 * How long to wait after KILL. A process survives this long only if it is stuck in the kernel, for example on a dead
 * disk.
 */
const GIVE_UP_MS = 5000;

/**
 * Runs one hook in its own process group, with empty stdin. A failure to start is reported like any other error.
 * Aborting `signal` terminates the hook, and its status is then `unknown`.
 * @throws any error from `onStart`, after terminating the hook
 */
export async function runHook(
  command: HookCommand,
  listener: HookListener,
  signal?: AbortSignal,
): Promise<HookOutcome> {
  const startedMs = performance.now();
  const stdout = createOutputCapture(command.captureBytes, (line) => listener.onLine('stdout', line));
  const stderr = createOutputCapture(command.captureBytes, (line) => listener.onLine('stderr', line));
  let slow = false;
  const onSlow = () => {
    slow = true;
    listener.onSlow(command.timeouts.warnMs);
  };
  const finish = (outcome: ExitOutcome, exit?: ProcessExit): HookOutcome => {
    const out = stdout.end();
    const err = stderr.end();
    return {
      ...outcome,
      code: exit?.code ?? undefined,
      signal: exit?.signal ?? undefined,
      durationMs: performance.now() - startedMs,
      slow,
      stdout: out.text,
      stderr: err.text,
      droppedBytes: out.droppedBytes + err.droppedBytes,
    };
  };
  const child = await spawnHook(command, stdout, stderr);
  if (child instanceof Error)
    return finish({ status: 'error', reason: await describeStartError(child, command.file) });
  await reportStart(child, command, listener);
  const { exit, outcome } = await supervise(child, command, onSlow, signal);
  await drain(child);
  return finish(outcome, exit);
}

/** @returns the running process, or the error that prevented it from starting */
async function spawnHook(
  command: HookCommand,
  stdout: OutputCapture,
  stderr: OutputCapture,
): Promise<HookProcess | Error> {
  try {
    const child = spawn(command.file, [], {
      cwd: command.folder,
      env: { ...command.env },
      // Give the hook its own session and process group, so that a kill also reaches its children.
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    if (child.pid === undefined) return (await once(child, 'error'))[0] as Error;
    child.on('error', () => {});
    child.stdout.on('data', (chunk: Buffer) => stdout.write(chunk)).on('error', () => {});
    child.stderr.on('data', (chunk: Buffer) => stderr.write(chunk)).on('error', () => {});
    return child;
  } catch (error) {
    return error as Error;
  }
}

const START_ERROR_REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'the file, its interpreter or its folder does not exist',
  EACCES: 'no permission to execute the file or its interpreter',
  ENOEXEC: 'the file is not a binary and has no #! line',
  ETXTBSY: 'the file is being written',
  E2BIG: 'its environment is too large',
  ELOOP: 'its symbolic links form a loop',
};

async function describeStartError(error: Error, file: string): Promise<string> {
  const code = (error as NodeJS.ErrnoException).code ?? 'unknown';
  // The kernel takes the carriage return for a part of the interpreter's name.
  const hasCrlf = code === 'ENOENT' && /^#![^\n]*\r\n/u.test(await readFile(file, 'latin1').catch(() => ''));
  const reason = hasCrlf ? 'it has Windows line endings; save it with LF' : START_ERROR_REASONS[code];
  return `could not be started: ${reason ?? 'system error'} (${code})`;
}

/**
 * Reports that the hook has started, and terminates it if that cannot be recorded. Nothing could stop an unrecorded
 * hook if it hung or if this process died.
 */
async function reportStart(
  child: HookProcess,
  { graceMs }: HookCommand,
  listener: HookListener,
): Promise<void> {
  const pid = child.pid as number;
  try {
    listener.onStart(pid);
  } catch (error) {
    await terminateProcessGroup(pid, graceMs);
    await drain(child);
    throw error;
  }
}

async function supervise(
  child: HookProcess,
  command: HookCommand,
  onSlow: () => void,
  signal: AbortSignal | undefined,
): Promise<{ outcome: ExitOutcome; exit: ProcessExit | undefined }> {
  const { timeouts, graceMs } = command;
  const exited = new Promise<ProcessExit>((resolve) => {
    child.once('exit', (code, sig) => resolve({ code, signal: sig }));
  });
  const warnTimer = setTimeout(onSlow, timeouts.warnMs);
  let killTimer: NodeJS.Timeout | undefined;
  let stop = () => {};
  const interrupted = new Promise<ExitOutcome>((resolve) => {
    const killReason = `killed after ${timeouts.killMs} ms`;
    killTimer = setTimeout(() => resolve({ status: 'killed', reason: killReason }), timeouts.killMs);
    stop = () => resolve({ status: 'unknown', reason: 'terminated because hook-runner stopped' });
  });
  if (signal?.aborted) stop();
  signal?.addEventListener('abort', stop, { once: true });
  const first = await Promise.race([exited, interrupted]);
  clearTimeout(warnTimer);
  clearTimeout(killTimer);
  signal?.removeEventListener('abort', stop);
  if (!('status' in first)) return { outcome: classifyExit(first), exit: first };
  await terminateProcessGroup(child.pid as number, graceMs);
  const exit = await raceTimeout(exited, GIVE_UP_MS);
  if (exit !== undefined) return { outcome: first, exit };
  return { outcome: { ...first, reason: `${first.reason}, and is still running` }, exit };
}

/**
 * Reads the remaining output. The hook's own output is already in the pipes when it exits, so this does not wait for
 * processes that it left behind.
 */
async function drain(child: HookProcess): Promise<void> {
  const open = [child.stdout, child.stderr].filter((stream) => !stream.closed);
  if (open.length > 0) {
    const closed = Promise.all(open.map((stream) => new Promise((resolve) => stream.once('close', resolve))));
    if ((await raceTimeout(closed, DRAIN_MS)) === undefined) {
      // If this process was busy, the pipes may still be unread. One turn of the event loop reads them.
      await yieldToEventLoop();
      for (const stream of open) stream.destroy();
    }
  }
  child.unref();
}

async function raceTimeout<T>(promise: Promise<T>, ms: number): Promise<T | undefined> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<undefined>((resolve) => {
    timer = setTimeout(() => resolve(undefined), ms);
  });
  try {
    return await Promise.race([promise, timeout]);
  } finally {
    clearTimeout(timer);
  }
}
