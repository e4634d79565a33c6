import { execFile, execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { installRelease, LAST_RELEASE } from '@colonnade/test-support/releases';
import { tempDir } from '@colonnade/test-support/temp';
import { writeRelease } from '../../../packages/deploy/src/release-files.ts';
import { ensureBundle } from '../../../scripts/bootstrap/bundle.mjs';
import { startAsUser } from '../../newcomer/start-as-user.ts';
import { type BenchFigure, type BenchRow, withRatioGoal } from '../figure.ts';
import { computeSpread, interleaveTrials } from '../measure.ts';
import { readProcessCpuUs } from '../support/cpu-time.ts';

const IDLE_MS = 10_000;
/** V8 keeps compiling and collecting garbage for a while after startup. */
const SETTLE_MS = 30_000;
/** Long enough to include the jobs that run once a minute. */
const IDLE_CPU_MS = 60_000;
const IDLE_GOAL_PERCENT = 2;
const COMMANDS = 10;
const BASELINE_LABEL = 'the last release';
const MAX_LOSS = 1.1;

/** Measures the installed package: its startup time, its memory and CPU time while idle, and one CLI command. */
export const startFigure: BenchFigure = {
  name: 'start',
  about:
    'warm start time, idle memory and idle CPU time compared with the last release, and one command compared with bare Node.js',
  async measure({ repeats }) {
    // Disable the shared compile cache, so that both releases start as they would for a user.
    delete process.env.NODE_COMPILE_CACHE;
    await using currentDir = await tempDir('start');
    await using earlierDir = await tempDir('start');
    await ensureBundle();
    writeRelease(path.join(currentDir.path, 'package'));
    const program = path.join(currentDir.path, 'package', 'scripts', 'colonnade.mjs');
    const earlierProgram = path.join(await installRelease(LAST_RELEASE), 'scripts', 'colonnade.mjs');
    const starts = await interleaveTrials(repeats, {
      ours: () => measureStart(program, currentDir.path),
      earlier: () => measureStart(earlierProgram, earlierDir.path),
    });
    await using installation = await startAsUser(program, currentDir.path, []);
    const env = {
      COLONNADE_URL: installation.url,
      COLONNADE_TOKEN_FILE: path.join(currentDir.path, '.colonnade/data/secrets/admin-token'),
    };
    const commands = await interleaveTrials(repeats, {
      ours: () => measureCommand([program, 'whoami'], env),
      bare: () =>
        measureCommand(['-e', `fetch('${installation.url}/healthz').then((answer) => answer.text())`], env),
    });
    const buildRow = (what: string, unit: string) => ({ what, unit, better: 'lower' }) as const;
    return [
      withRatioGoal(
        {
          ...buildRow('a warm start, until ready', 'ms'),
          ours: starts.ours.ms,
          floor: starts.earlier.ms,
          floorIs: BASELINE_LABEL,
        },
        { atMost: MAX_LOSS },
      ),
      withRatioGoal(
        {
          ...buildRow('memory of the idle services', 'MiB'),
          ours: starts.ours.mib,
          floor: starts.earlier.mib,
          floorIs: BASELINE_LABEL,
        },
        { atMost: MAX_LOSS },
      ),
      await measureIdle(installation.pid, earlierProgram),
      withRatioGoal(
        {
          ...buildRow('`colonnade whoami`', 'ms'),
          ours: commands.ours.ms,
          floor: commands.bare.ms,
          floorIs: 'Node.js with one `fetch`',
        },
        { atMost: 2 },
      ),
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

/** Both releases sit idle during the same minute, so that the machine's other load affects them equally. */
async function measureIdle(currentPid: number, earlierProgram: string): Promise<BenchRow> {
  await using dir = await tempDir('start');
  await using earlier = await startAsUser(earlierProgram, dir.path, []);
  await sleep(SETTLE_MS);
  const measureCpuPercent = async (rootPid: number) => {
    const pids = [rootPid, ...listDescendants(rootPid).map(([pid]) => Number(pid))];
    const readCpuUs = () => pids.reduce((sum, pid) => sum + readProcessCpuUs(pid), 0);
    const beforeUs = readCpuUs();
    await sleep(IDLE_CPU_MS);
    return computeSpread([(100 * (readCpuUs() - beforeUs)) / (1000 * IDLE_CPU_MS)]);
  };
  const [percent, floor] = await Promise.all([measureCpuPercent(currentPid), measureCpuPercent(earlier.pid)]);
  return {
    what: 'CPU time of all idle processes, with NATS and Redis',
    unit: '% of a core',
    better: 'lower',
    ours: percent,
    floor,
    floorIs: BASELINE_LABEL,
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

async function measureCommand(args: readonly string[], env: NodeJS.ProcessEnv) {
  const startMs = performance.now();
  for (let run = 0; run < COMMANDS; run++) await promisify(execFile)(process.execPath, args, { env });
  return { ms: (performance.now() - startMs) / COMMANDS };
}
