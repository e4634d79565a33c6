import { readFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { ColonnadeError } from '@colonnade/contracts';
import type { Child, Exit } from './child.ts';
import type { Report } from './tools.ts';
import { untilStopped } from './until-stopped.ts';

/** A server process that can be taken away and brought back at the same address. */
export type RunningServer = AsyncDisposable & {
  /** The pid of the process that runs now. A restart changes it. */
  readonly pid: number;
  readonly logFile: string;
  /** Sends a signal; for one that stops or ends the process, returns once it has done so. */
  kill: (signal: NodeJS.Signals) => Promise<void>;
  /** Ends the process, should it run, and starts it anew with the same address, configuration and store. */
  restart: () => Promise<void>;
  /** Resolves when the process that runs now ends without having been asked to through this object. */
  endedByItself: () => Promise<Exit>;
};

const ending: ReadonlySet<NodeJS.Signals> = new Set(['SIGTERM', 'SIGKILL', 'SIGINT', 'SIGQUIT', 'SIGABRT']);

/** Wraps a first process and the way to start the next one. */
export function superviseServer(
  first: Child,
  logFile: string,
  startAgain: () => Promise<Child>,
): RunningServer {
  let child = first;
  const asked = new WeakSet<Child>();
  return {
    get pid() {
      return child.pid;
    },
    logFile,
    kill: async (signal) => {
      if (ending.has(signal)) asked.add(child);
      child.signal(signal);
      if (ending.has(signal)) await child.exited;
      if (signal === 'SIGSTOP') await untilStopped(child.pid);
    },
    restart: async () => {
      asked.add(child);
      await child.stop();
      child = await startAgain();
    },
    endedByItself: () => {
      const watched = child;
      return new Promise((resolve) => {
        void watched.exited.then((exit) => {
          if (!asked.has(watched)) resolve(exit);
        });
      });
    },
    [Symbol.asyncDispose]: async () => {
      asked.add(child);
      await child.stop();
    },
  };
}

export type WaitOptions = {
  /** For as long as the process lives unless given, milliseconds. */
  limitMs?: number;
  /** Told now and then that the process is still starting. */
  report?: Report | undefined;
};

const TELL_EVERY_MS = 10_000;

/** Calls `tell` with the seconds since now, each time ten more have passed. */
export function createProgressReporter(tell: (seconds: number) => void): () => void {
  const beganMs = performance.now();
  let nextMs = TELL_EVERY_MS;
  return () => {
    const passedMs = performance.now() - beganMs;
    if (passedMs < nextMs) return;
    nextMs = passedMs + TELL_EVERY_MS;
    tell(Math.round(passedMs / 1000));
  };
}

/**
 * Waits until a fresh process is ready, and not longer than it lives.
 * @throws ColonnadeError `unavailable` with the end of the log, after having stopped the process
 */
export async function waitReady<T>(
  name: string,
  child: Child,
  logFile: string,
  probe: () => Promise<T | undefined>,
  { limitMs = Number.POSITIVE_INFINITY, report = () => {} }: WaitOptions = {},
): Promise<T> {
  const deadline = performance.now() + limitMs;
  const tell = createProgressReporter((seconds) =>
    report(`${name} is still starting after ${seconds} s; its log: ${logFile}`),
  );
  while (!child.exit && performance.now() < deadline) {
    const result = await probe();
    if (result !== undefined) return result;
    tell();
    await delay(20);
  }
  const fault = child.exit
    ? `ended with ${child.exit.signal ?? `exit code ${child.exit.code}`}`
    : `was not ready after ${limitMs / 1000} s`;
  await child.stop();
  const log = await readFile(logFile, 'utf8').catch(() => '');
  const lines = log.trim().split('\n');
  // With a wrong setting, a service says it in plain lines after its last line of JSON.
  const plain =
    child.exit?.code === 78 ? lines.slice(lines.findLastIndex((line) => line.startsWith('{')) + 1) : [];
  const last = (plain.length > 0 ? plain : lines.slice(-5)).join('\n');
  throw new ColonnadeError('unavailable', `${name} ${fault}; the end of ${logFile}:\n${last}`);
}
