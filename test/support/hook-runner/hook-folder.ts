import { writeFileSync } from 'node:fs';
import { chmod, mkdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import type { IgnoredFile } from '../../../services/hook-runner/src/run/list-hooks.ts';
import {
  type HookResult,
  type RunLedger,
  type RunOptions,
  type RunResult,
  runHooks,
} from '../../../services/hook-runner/src/run/run-hooks.ts';
import { tempDir } from '../temp.ts';

export type TestHookFolder = AsyncDisposable & {
  path: string;
  /**
   * Adds a shell script, executable by default.
   * @returns its path
   */
  add(name: string, script: string, mode?: number): Promise<string>;
  run(
    overrides?: Partial<RunOptions>,
    context?: { ledger?: RunLedger; signal?: AbortSignal },
  ): Promise<ObservedRun>;
};

export type ObservedRun = RunResult & {
  lines: string[];
  slow: string[];
  headerProblems: string[];
  unsafe: string[];
  ignored: readonly IgnoredFile[];
};

const TEST_TIMEOUTS = { warnMs: 20_000, killMs: 40_000 };

export async function createHookFolder(): Promise<TestHookFolder> {
  const dir = await tempDir('hooks');
  const folder = path.join(dir.path, 'hooks.d');
  await mkdir(folder);
  return {
    path: folder,
    async add(name, script, mode = 0o755) {
      const file = path.join(folder, name);
      // Write synchronously, because a process forked while the file is open would make the hook fail with ETXTBSY.
      writeFileSync(file, `#!/bin/sh\n${script}\n`);
      await chmod(file, mode);
      return file;
    },
    run: (overrides = {}, context = {}) =>
      runAndObserve({ ...buildRunOptions(folder), ...overrides }, context),
    [Symbol.asyncDispose]: () => dir[Symbol.asyncDispose](),
  };
}

function buildRunOptions(folder: string): RunOptions {
  return {
    folder,
    timeouts: TEST_TIMEOUTS,
    parameters: {},
    runnerEnv: { PATH: process.env.PATH },
    allowedEnv: [],
    ignoredSuffixes: ['.disabled'],
    stateDir: path.dirname(folder),
    graceMs: 100,
    captureBytes: 65_536,
    unknownStops: true,
    isRetry: false,
  };
}

/** A ledger that records nothing. */
const noLedger: RunLedger = { find: () => undefined, recordBegin() {}, recordPid() {}, recordResult() {} };

async function runAndObserve(
  options: RunOptions,
  { ledger = noLedger, signal }: { ledger?: RunLedger; signal?: AbortSignal },
): Promise<ObservedRun> {
  const lines: string[] = [];
  const slow: string[] = [];
  const headerProblems: string[] = [];
  const unsafe: string[] = [];
  let ignored: readonly IgnoredFile[] = [];
  const result = await runHooks(
    options,
    {
      onIgnored: (files) => {
        ignored = files;
      },
      onHeaderProblem: (hook, problem) => void headerProblems.push(`${hook}: ${problem}`),
      onUnsafe: (hook, reason) => void unsafe.push(`${hook}: ${reason}`),
      onLine: (hook, stream, line) => void lines.push(`${hook} ${stream}: ${line}`),
      onSlow: (hook) => void slow.push(hook),
      onEnd() {},
    },
    ledger,
    signal,
  );
  return { ...result, lines, slow, headerProblems, unsafe, ignored };
}

/** Returns the result of a run that has exactly one hook. */
export function getOnlyResult(result: RunResult): HookResult {
  const [first] = result.results;
  if (first === undefined || result.results.length !== 1) throw new Error('not exactly one hook was run');
  return first;
}

/** Whether a process exists and is not a zombie. */
export async function isRunning(pid: number): Promise<boolean> {
  const state = await readFile(`/proc/${pid}/stat`, 'utf8').catch(() => undefined);
  return state !== undefined && !/\) [ZX] /u.test(state);
}
