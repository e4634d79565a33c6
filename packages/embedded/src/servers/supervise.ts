import { readFile } from 'node:fs/promises';
import { ColonnadeError } from '@colonnade/contracts';
import { poll } from '@colonnade/service-kit/retry';
import type { Child, ExitStatus } from './child.ts';
import type { ReportProgress } from './tools.ts';
import { waitUntilSuspended } from './wait-until-suspended.ts';

/** A server process that can be stopped and restarted at the same address. */
export type RunningServer = AsyncDisposable & {
  /** The PID of the current process, which changes on restart. */
  readonly pid: number;
  readonly logFile: string;
  /** Sends a signal. If the signal suspends or terminates the process, waits until it has taken effect. */
  kill: (signal: NodeJS.Signals) => Promise<void>;
  /** Stops the process if it is running, and starts it again with the same address, configuration and store. */
  restart: () => Promise<void>;
  /** Resolves when the current process exits, unless it was stopped through this object. */
  waitForUnexpectedExit: () => Promise<ExitStatus>;
};

const TERMINATING_SIGNALS: ReadonlySet<NodeJS.Signals> = new Set([
  'SIGTERM',
  'SIGKILL',
  'SIGINT',
  'SIGQUIT',
  'SIGABRT',
]);

/** Wraps a running child so that it can be restarted with `startAgain`. */
export function createRestartableServer(
  initialChild: Child,
  logFile: string,
  startAgain: () => Promise<Child>,
): RunningServer {
  let child = initialChild;
  const expectedExits = new WeakSet<Child>();
  return {
    get pid() {
      return child.pid;
    },
    logFile,
    kill: async (signal) => {
      if (TERMINATING_SIGNALS.has(signal)) expectedExits.add(child);
      child.signal(signal);
      if (TERMINATING_SIGNALS.has(signal)) await child.exited;
      if (signal === 'SIGSTOP') await waitUntilSuspended(child.pid);
    },
    restart: async () => {
      expectedExits.add(child);
      await child.stop();
      child = await startAgain();
    },
    waitForUnexpectedExit: () => {
      const watched = child;
      return new Promise((resolve) => {
        void watched.exited.then((exit) => {
          if (!expectedExits.has(watched)) resolve(exit);
        });
      });
    },
    [Symbol.asyncDispose]: async () => {
      expectedExits.add(child);
      await child.stop();
    },
  };
}

export type WaitOptions = {
  /** The timeout. By default, the wait continues for as long as the process is alive. */
  limitMs?: number;
  /** Receives periodic progress messages while the process is starting. */
  report?: ReportProgress | undefined;
};

const REPORT_INTERVAL_MS = 10_000;

/**
 * Returns a function to call while polling. It passes the elapsed seconds to `onProgress`, at most once every ten seconds.
 */
export function createElapsedTimeReporter(onProgress: (seconds: number) => void): () => void {
  const startedMs = performance.now();
  let nextMs = REPORT_INTERVAL_MS;
  return () => {
    const elapsedMs = performance.now() - startedMs;
    if (elapsedMs < nextMs) return;
    nextMs = elapsedMs + REPORT_INTERVAL_MS;
    onProgress(Math.round(elapsedMs / 1000));
  };
}

/**
 * Waits until a new process is ready, and gives up if it exits.
 * @throws ColonnadeError `unavailable` with the end of the log, after stopping the process
 */
export async function waitUntilReady<T>(
  name: string,
  child: Child,
  logFile: string,
  probe: () => Promise<T | undefined>,
  { limitMs = Number.POSITIVE_INFINITY, report = () => {} }: WaitOptions = {},
): Promise<T> {
  const reportProgress = createElapsedTimeReporter((seconds) =>
    report(`${name} is still starting after ${seconds} s; its log: ${logFile}`),
  );
  let result: T | undefined;
  await poll({ timeoutMs: limitMs, pause: 20 }, async () => {
    if (child.exit) return true;
    result = await probe();
    if (result === undefined) reportProgress();
    return result !== undefined;
  });
  if (result !== undefined) return result;
  const reason = child.exit
    ? `ended with ${child.exit.signal ?? `exit code ${child.exit.code}`}`
    : `was not ready after ${limitMs / 1000} s`;
  await child.stop();
  const log = await readFile(logFile, 'utf8').catch(() => '');
  const lines = log.trim().split('\n');
  // A misconfigured service prints the problem as plain text after its last line of JSON.
  const plainLines =
    child.exit?.code === 78 ? lines.slice(lines.findLastIndex((line) => line.startsWith('{')) + 1) : [];
  const logTail = (plainLines.length > 0 ? plainLines : lines.slice(-5)).join('\n');
  throw new ColonnadeError('unavailable', `${name} ${reason}; the end of ${logFile}:\n${logTail}`);
}
