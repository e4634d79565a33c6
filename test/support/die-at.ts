import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { text } from 'node:stream/consumers';

/**
 * Tells a process to die just before or after its Nth change under a folder, where N is `step` and starts at 1. Dying
 * before a write leaves half of the data written.
 */
export type KillPoint = { step: number; when: 'before' | 'after'; below: string };

const PRELOAD = new URL('../fixtures/die-at.ts', import.meta.url).href;

/**
 * Returns the environment that lets a test tell a service when to die. It enables the compile cache, because the
 * service restarts often.
 */
export function buildKillableEnv(controlFile: string): Record<string, string> {
  return {
    DIE_AT_FILE: controlFile,
    NODE_OPTIONS: `--disable-warning=ExperimentalWarning --import=${PRELOAD}`,
    NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE ?? path.join(path.dirname(controlFile), 'compiled'),
  };
}

/** Writes a `KillPoint` to the control file. A program that is already running starts counting at its next change. */
export async function setKillPoint(controlFile: string, killPoint: KillPoint): Promise<void> {
  await writeFile(`${controlFile}.next`, JSON.stringify(killPoint));
  await rename(`${controlFile}.next`, controlFile);
}

export async function clearKillPoint(controlFile: string): Promise<void> {
  await rm(controlFile, { force: true });
}

/**
 * Runs a program that writes its own `KillPoint` when it starts the work under test, and kills itself at that step.
 * @returns whether it ran to completion
 * @throws Error with its output if it failed in any other way
 */
export async function runKillable(
  program: string,
  controlFile: string,
  args: readonly string[],
): Promise<boolean> {
  await clearKillPoint(controlFile);
  const env = { ...process.env, ...buildKillableEnv(controlFile) };
  const child: ChildProcess = spawn(process.execPath, [program, ...args], {
    env,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const output = Promise.all(
    [child.stdout, child.stderr].map((stream) => text(stream as NodeJS.ReadableStream)),
  );
  const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals | null];
  if (signal === 'SIGKILL') return false;
  if (code === 0) return true;
  throw new Error(`${program} ended with ${signal ?? code}: ${(await output).join('\n')}`);
}

/**
 * Kills an operation before its first change, then before its second, and so on until it completes, and finally after
 * its last change. That covers every state, because the state after one change is the state before the next.
 * @param dieAt makes one attempt, and returns whether the operation completed
 * @returns the number of changes that the operation makes
 */
export async function killAtEachStep(
  dieAt: (step: number, when: KillPoint['when']) => Promise<boolean>,
  maxSteps = 60,
): Promise<number> {
  let step = 1;
  while (!(await dieAt(step, 'before'))) {
    step += 1;
    if (step > maxSteps) throw new Error(`it makes more than ${maxSteps} changes`);
  }
  await dieAt(step - 1, 'after');
  return step - 1;
}
