import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { readChildrenCpuUs, readProcessCpuUs } from '../support/cpu-time.ts';

const PROBE_INTERVAL_MS = 20;
const MEMORY_INTERVAL_MS = 100;
const PAGE_MIB = 4096 / 2 ** 20;

/** The processes of an installation, and the addresses that must keep answering. */
export type MeterTarget = { pids: Readonly<Record<string, number>>; probeUrls: readonly string[] };

export type Cost = {
  cpuMs: number;
  /** The CPU time of each process, where `CLI` stands for the programs that the work ran. */
  cpuMsByProcess: Record<string, number>;
  peakMib: number;
  stallMs: number;
};

/** @param work passes the ID of each program that it starts to `watch`, so that its memory counts too */
export async function measureCost(
  { pids, probeUrls }: MeterTarget,
  work: (watch: (pid: number) => void) => Promise<unknown>,
): Promise<Cost> {
  const readCpuUs = (): [string, number][] => [
    ['CLI', readChildrenCpuUs()],
    ...Object.entries(pids).map(([name, pid]): [string, number] => [name, readProcessCpuUs(pid)]),
  ];
  const watchedPids = Object.values(pids);
  let isDone = false;
  const findMax = async (intervalMs: number, sample: () => Promise<number> | number) => {
    let max = 0;
    for (; !isDone; await sleep(intervalMs)) max = Math.max(max, await sample());
    return max;
  };
  const before = new Map(readCpuUs());
  const [, peakMib, ...stallsMs] = await Promise.all([
    work((pid) => watchedPids.push(pid)).finally(() => {
      isDone = true;
    }),
    findMax(MEMORY_INTERVAL_MS, () => sum(watchedPids.map(readTreeMib))),
    ...probeUrls.map((url) => findMax(PROBE_INTERVAL_MS, () => timeRequest(url))),
  ]);
  const cpuMsByProcess = Object.fromEntries(
    readCpuUs().map(([name, us]) => [name, (us - (before.get(name) ?? 0)) / 1000]),
  );
  return {
    cpuMs: sum(Object.values(cpuMsByProcess)),
    cpuMsByProcess,
    peakMib,
    stallMs: Math.max(0, ...stallsMs),
  };
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

async function timeRequest(url: string): Promise<number> {
  const startedMs = performance.now();
  const [response] = (await once(get(url), 'response')) as [IncomingMessage];
  await response.toArray();
  return performance.now() - startedMs;
}

/** Returns the resident memory of a process and its descendants, or 0 if it has ended. */
function readTreeMib(pid: number): number {
  try {
    const pages = Number(readFileSync(`/proc/${pid}/statm`, 'utf8').split(' ')[1]);
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/gu) ?? [];
    return pages * PAGE_MIB + sum(children.map(Number).map(readTreeMib));
  } catch {
    return 0;
  }
}
