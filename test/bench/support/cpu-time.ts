import { readFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import type { LoadResult } from '../measure.ts';

/** Linux counts in hundredths of a second. */
const TICK_US = 10_000;

/** Returns the user and system CPU time that a process has used, in microseconds. Works on Linux only. */
export function readProcessCpuUs(pid: number): number {
  return readTimes(pid, 11);
}

/** Returns the same for the child processes of this process that have ended. */
export function readChildrenCpuUs(): number {
  return readTimes('self', 13);
}

function readTimes(pid: number | 'self', fieldIndex: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8')
    .replace(/^.*\) /su, '')
    .split(' ');
  return (Number(fields[fieldIndex]) + Number(fields[fieldIndex + 1])) * TICK_US;
}

/** Waits for leftover work, such as writing audit records, so that it is not charged to the next trial. */
async function waitUntilIdle(pids: readonly number[]): Promise<void> {
  const readCpuUs = () => pids.reduce((sum, pid) => sum + readProcessCpuUs(pid), 0);
  for (let tries = 0, last = 0; tries < 50 && readCpuUs() - last > 2 * TICK_US; tries++) {
    last = readCpuUs();
    await setTimeout(100);
  }
}

/** Runs a load, and adds the CPU microseconds per call of each named process to its result. `all` is their total. */
export async function withCpuTime<Name extends string, Result extends Pick<LoadResult, 'perSecond'>>(
  pids: Readonly<Record<Name, number>>,
  run: () => Promise<Result>,
): Promise<Result & Record<Name | 'all', number>> {
  const before = Object.entries<number>(pids).map(([name, pid]) => ({
    name,
    pid,
    us: readProcessCpuUs(pid),
  }));
  const startedMs = performance.now();
  const load = await run();
  const calls = (load.perSecond * (performance.now() - startedMs)) / 1000;
  await waitUntilIdle(Object.values<number>(pids));
  const usPerProcess = before.map(
    ({ name, pid, us }) => [name, (readProcessCpuUs(pid) - us) / calls] as const,
  );
  const all = usPerProcess.reduce((sum, [, us]) => sum + us, 0);
  return { ...load, ...Object.fromEntries(usPerProcess), all } as Result & Record<Name | 'all', number>;
}
