import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { computeSpread, type Spread } from '../measure.ts';
import type { SaltMaster } from './salt-master.ts';

const SCRIPT = path.join(import.meta.dirname, 'compile_pillars.py');

type CompileResult = { ms: number; pillar: Record<string, unknown> };
type Worker = Disposable & { compile(minion: string): Promise<CompileResult> };
export type Pillars = ReadonlyMap<string, CompileResult['pillar']>;

/** Each source gets its own process, so that it does not pay for another source's garbage collection. */
export async function startWorker(
  { python, env, config, minions }: SaltMaster,
  file: string,
  overrides: object,
): Promise<Worker> {
  await writeFile(file, JSON.stringify({ ...config, ...overrides }));
  const child = spawn(python, [SCRIPT, file], { env, stdio: ['pipe', 'pipe', 'inherit'] });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return {
    async compile(minion) {
      child.stdin.write(`${JSON.stringify([minion, minions[minion]])}\n`);
      const { done, value } = await lines.next();
      if (done) throw new Error(`the Salt worker for ${file} exited`);
      return JSON.parse(value) as CompileResult;
    },
    [Symbol.dispose]: () => void child.stdin.end(),
  };
}

/**
 * Times the workers in turn, taking the median milliseconds of each round.
 * @throws if a pillar differs from the expected one
 */
export async function timeInterleaved<Name extends string>(
  workers: Readonly<Record<Name, Worker>>,
  pillars: Pillars,
  { repeats, passes }: { repeats: number; passes: number },
): Promise<Record<Name, Spread>> {
  const sources = Object.entries<Worker>(workers).map(([name, worker]) => ({
    name,
    worker,
    rounds: Array.from({ length: repeats + 1 }, (): number[] => []),
  }));
  for (let pass = 0; pass < (repeats + 1) * passes; pass++) {
    for (const [minion, expected] of pillars) {
      for (const { name, worker, rounds } of sources) {
        const { ms, pillar } = await worker.compile(minion);
        // Ignore the marker that Colonnade's module adds.
        const { colonnade: _, ...actual } = pillar;
        assert.deepEqual(
          actual,
          expected,
          `${name} returned the wrong pillar for ${minion}: ${pillar._errors}`,
        );
        rounds[Math.floor(pass / passes)]?.push(ms);
      }
    }
  }
  // Discard the warm-up round.
  const computeMedians = (rounds: number[][]) => rounds.slice(1).map((times) => computeSpread(times).median);
  const spreads = sources.map(({ name, rounds }) => [name, computeSpread(computeMedians(rounds))]);
  return Object.fromEntries(spreads) as Record<Name, Spread>;
}
