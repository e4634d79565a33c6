import { readdir, readFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';

/** In /proc's stat format, the state follows the program name. T means stopped, and Z and X mean exited. */
const NOT_RUNNING = /\) [TZX] [^)]*$/u;

/**
 * Waits until none of a process's threads is running. On Linux, threads keep running briefly after SIGSTOP and may
 * still respond. Returns immediately if the process has exited or the system has no `/proc`.
 */
export async function waitUntilSuspended(pid: number): Promise<void> {
  while (await isRunning(pid)) await delay(2);
}

async function isRunning(pid: number): Promise<boolean> {
  const threads = await readdir(`/proc/${pid}/task`).catch(() => []);
  const states = await Promise.all(
    threads.map((thread) => readFile(`/proc/${pid}/task/${thread}/stat`, 'utf8').catch(() => '')),
  );
  return states.some((state) => state !== '' && !NOT_RUNNING.test(state));
}
