import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { promisify } from 'node:util';
import { createHookFolder } from '@colonnade/test-support/hook-runner/hook-folder';
import { tempDir } from '@colonnade/test-support/temp';
import { openRunStore } from '../../../services/hook-runner/src/store/run-store.ts';
import { type BenchFigure, withRatioGoal } from '../figure.ts';
import { interleaveTrials } from '../measure.ts';

const HOOKS = 100;

/** Measures the overhead of running hooks, beyond the cost of spawning their processes. */
export const hooksFigure: BenchFigure = {
  name: 'hooks',
  about: 'a folder of 100 trivial hooks, compared with bare spawns and with run-parts',
  async measure({ repeats }) {
    await using folder = await createHookFolder();
    await using dir = await tempDir('bench-hooks');
    const files: string[] = [];
    for (let i = 0; i < HOOKS; i++) files.push(await folder.add(String(i).padStart(3, '0'), 'exit 0'));
    using store = openRunStore(path.join(dir.path, 'hooks.sqlite'));
    let run = 0;
    const results = await interleaveTrials(repeats, {
      ours: () => timePerHook(() => folder.run()),
      noted: () => {
        run += 1;
        const ledger = store.ledger({ id: String(run), event: 'bench', subject: 'bench' });
        return timePerHook(() => folder.run({}, { ledger }));
      },
      floor: () => timePerHook(() => spawnDirectly(files, folder.path)),
      runParts: () => timePerHook(() => promisify(execFile)('run-parts', ['--regex=.*', folder.path])),
    });
    const common = { unit: 'ms/hook', better: 'lower' } as const;
    return [
      withRatioGoal(
        {
          what: 'hooks, 100 trivial ones',
          ...common,
          ours: results.ours.ms,
          floor: results.floor.ms,
          floorIs: 'spawning each hook with pipes and waiting for it',
        },
        { atMost: 1.3 },
      ),
      {
        what: 'hooks, each noted before and after',
        ...common,
        ours: results.noted.ms,
        floor: results.ours.ms,
        floorIs: 'the same without recording the runs',
        note: 'three SQLite transactions for each hook, two of them synced, so that none runs twice',
      },
      {
        what: 'hooks, beside run-parts',
        ...common,
        ours: results.ours.ms,
        floor: results.runParts.ms,
        floorIs: "Debian's run-parts, a C program that uses vfork",
      },
    ];
  },
};

async function timePerHook(work: () => Promise<unknown>): Promise<{ ms: number }> {
  const startedMs = performance.now();
  await work();
  return { ms: (performance.now() - startedMs) / HOOKS };
}

async function spawnDirectly(files: readonly string[], cwd: string): Promise<void> {
  for (const file of files) {
    const child = spawn(file, [], { cwd, env: {}, stdio: ['ignore', 'pipe', 'pipe'] });
    child.stdout.resume();
    child.stderr.resume();
    await once(child, 'close');
  }
}
