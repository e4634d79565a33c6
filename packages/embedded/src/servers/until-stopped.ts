import { readdir, readFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';

/** The state follows the program's name. T is stopped, Z and X have ended. */
const NOT_RUNNING = /\) [TZX] [^)]*$/u;

/**
 * Waits until no thread of a process runs. On Linux, threads go on for a moment after SIGSTOP, and may still answer.
 * It returns at once for a process that has ended, and on a system without `/proc`.
 */
export async function untilStopped(pid: number): Promise<void> {
  while (await isRunning(pid)) await delay(2);
}

async function isRunning(pid: number): Promise<boolean> {
  const threads = await readdir(`/proc/${pid}/task`).catch(() => []);
  const states = await Promise.all(
    threads.map((thread) => readFile(`/proc/${pid}/task/${thread}/stat`, 'utf8').catch(() => '')),
  );
  return states.some((state) => state !== '' && !NOT_RUNNING.test(state));
}
