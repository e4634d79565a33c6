import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import type { Writable } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { ColonnadeError } from '@colonnade/contracts';

/**
 * Starts the program along with a watcher. The watcher reads from a pipe that only this process writes to. If the pipe
 * closes without any data, this process has died, and the watcher stops the program. The program replaces the shell, so
 * we see its real PID, exit code and signals. Core dumps are disabled because they would contain plaintext.
 */
const LAUNCH_SCRIPT = `
ulimit -c 0
signal=$1; shift
( (
  IFS= read -r word <&3 && exit 0
  kill -$signal $$
  tries=0
  while [ $tries -lt 50 ] && kill -0 $$; do sleep 0.1; tries=$((tries + 1)); done
  kill -KILL $$
) >/dev/null 2>&1 & )
exec "$@" 3<&-
`;

export type ChildOptions = {
  command: string;
  args: readonly string[];
  /** Both stdout and stderr are appended to this file, which is created with mode 0600. */
  logFile: string;
  env?: NodeJS.ProcessEnv;
  cwd?: string;
  /** The signal that stops the child, which is also sent if this process dies. Defaults to SIGTERM. */
  stopSignal?: StopSignal | undefined;
};

export type StopSignal = 'SIGTERM' | 'SIGKILL';

export type ExitStatus = { code: number | null; signal: NodeJS.Signals | null };

export type Child = AsyncDisposable & {
  readonly pid: number;
  /** Resolves when the process exits. Never rejects. */
  readonly exited: Promise<ExitStatus>;
  /** The exit status, or undefined while the process is running. */
  readonly exit: ExitStatus | undefined;
  /** Sends a signal without waiting for it to take effect. */
  signal: (signal: NodeJS.Signals) => void;
  /** Sends the stop signal, followed by SIGKILL if the process is still running after `graceMs`. */
  stop: (graceMs?: number) => Promise<ExitStatus>;
};

/**
 * Starts a child that exits when this process does, even after a SIGKILL. The child leads its own process group, so it
 * does not receive the terminal's Ctrl-C directly.
 * @throws ColonnadeError `unavailable` if the child cannot be started
 */
export async function startChild(options: ChildOptions): Promise<Child> {
  const { command, args, logFile, env, cwd, stopSignal = 'SIGTERM' } = options;
  const log = openSync(logFile, 'a', 0o600);
  let child: ChildProcess;
  try {
    child = spawn('/bin/sh', ['-c', LAUNCH_SCRIPT, 'sh', stopSignal.slice('SIG'.length), command, ...args], {
      stdio: ['ignore', log, log, 'pipe'],
      detached: true,
      env: env ?? process.env,
      cwd,
    });
    await once(child, 'spawn');
  } catch (cause) {
    throw new ColonnadeError('unavailable', `${command} could not be started`, { cause });
  } finally {
    closeSync(log);
  }
  return watchChild(child, stopSignal);
}

function watchChild(child: ChildProcess, stopSignal: StopSignal): Child {
  const watcherPipe = child.stdio[3] as Writable;
  let exit: ExitStatus | undefined;
  // The watcher may already have exited when we write to the pipe.
  watcherPipe.on('error', () => {});
  const exited = once(child, 'exit').then(([code, signal]): ExitStatus => {
    exit = { code, signal };
    watcherPipe.end('done\n');
    return exit;
  });
  const signal = (name: NodeJS.Signals) => void child.kill(name);
  const stop = async (graceMs = 5_000): Promise<ExitStatus> => {
    if (exit) return exit;
    signal(stopSignal);
    // A suspended process does not handle SIGTERM until it is resumed.
    signal('SIGCONT');
    const graceController = new AbortController();
    const grace = delay(graceMs, undefined, { signal: graceController.signal }).then(
      () => signal('SIGKILL'),
      () => {},
    );
    const result = await exited;
    graceController.abort();
    await grace;
    return result;
  };
  return {
    pid: child.pid as number,
    exited,
    get exit() {
      return exit;
    },
    signal,
    stop,
    [Symbol.asyncDispose]: async () => {
      await stop();
    },
  };
}
