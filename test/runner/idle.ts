import { cpus } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';

const WATCH_MS = 3000;

/** Watches the machine for three seconds. @returns how many cores had nothing to do, on average */
export async function countIdleCores(): Promise<number> {
  const idleMs = () => cpus().reduce((sum, { times }) => sum + times.idle, 0);
  const before = idleMs();
  await delay(WATCH_MS);
  return (idleMs() - before) / WATCH_MS;
}
