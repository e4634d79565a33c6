import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { tempDir } from '@colonnade/test-support/temp';
import { startAsUser } from '../../newcomer/start-as-user.ts';
import type { BenchFigure, BenchRow } from '../figure.ts';
import { computeSpread, interleaveTrials } from '../measure.ts';
import { readProcessCpuUs } from '../support/cpu-time.ts';
import { installPackage } from '../support/package.ts';

const IDLE_MS = 10_000;
/** V8 keeps compiling and collecting garbage for a while after startup. */
const SETTLE_MS = 30_000;
/** Long enough to include the jobs that run once a minute. */
const IDLE_CPU_MS = 60_000;
const IDLE_GOAL_PERCENT = 2;

/** Measures the installed package: its startup time, and its memory and CPU time while idle. */
export const startFigure: BenchFigure = {
  name: 'start',
  about: 'warm start time, idle memory and idle CPU time',
  async measure({ repeats }) {
    await using folder = await tempDir('start');
    const program = await installPackage(folder.path);
    const { ours } = await interleaveTrials(repeats, { ours: () => measureStart(program, folder.path) });
    return [
      { what: 'a warm start, until ready', unit: 'ms', better: 'lower', ours: ours.ms },
      { what: 'memory of the idle services', unit: 'MiB', better: 'lower', ours: ours.mib },
      await measureIdle(program, folder.path),
    ];
  },
};

async function measureStart(program: string, dir: string) {
  const startMs = performance.now();
  const installation = await startAsUser(program, dir, []);
  const ms = performance.now() - startMs;
  await sleep(IDLE_MS);
  const mib = readServiceMemoryMiB(installation.pid);
  await installation[Symbol.asyncDispose]();
  return { ms, mib };
}

async function measureIdle(program: string, dir: string): Promise<BenchRow> {
  await using installation = await startAsUser(program, dir, []);
  await sleep(SETTLE_MS);
  const pids = [installation.pid, ...listDescendants(installation.pid).map(([pid]) => Number(pid))];
  const readCpuUs = () => pids.reduce((sum, pid) => sum + readProcessCpuUs(pid), 0);
  const beforeUs = readCpuUs();
  await sleep(IDLE_CPU_MS);
  const percent = computeSpread([(100 * (readCpuUs() - beforeUs)) / (1000 * IDLE_CPU_MS)]);
  return {
    what: 'CPU time of all idle processes, with NATS and Redis',
    unit: '% of a core',
    better: 'lower',
    ours: percent,
    goal: { text: `≤ ${IDLE_GOAL_PERCENT}%`, met: percent.median <= IDLE_GOAL_PERCENT },
  };
}

/** Returns the ID, parent and arguments of each descendant of a process. */
function listDescendants(root: number): string[][] {
  const lines = execFileSync('ps', ['-eo', 'pid=,ppid=,args='], { encoding: 'utf8' }).split('\n');
  const processes = lines.map((line) => line.trim().split(/\s+/u));
  const findDescendants = (pid: string): string[][] =>
    processes
      .filter(([, parent]) => parent === pid)
      .flatMap((child) => [child, ...findDescendants(String(child[0]))]);
  return findDescendants(String(root));
}

/** Sums proportional set sizes in MiB, so that shared pages, such as those of Node.js itself, count only once. */
function readServiceMemoryMiB(root: number): number {
  const services = listDescendants(root).filter((fields) =>
    /(?:audit-sink|crypto-kms|hook-runner|pillar-api|pillar-merger)(?:\.cjs|\/src\/main\.ts)$/u.test(
      String(fields[3]),
    ),
  );
  const readPssKiB = ([pid]: string[]) =>
    Number(/^Pss: +(\d+)/mu.exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'))?.[1]);
  return services.reduce((sum, service) => sum + readPssKiB(service), 0) / 1024;
}
