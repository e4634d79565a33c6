import { type ColonnadeError, type HookStatus, toColonnadeError } from '@colonnade/contracts';
import { getCurrentTrace, withSpan } from '@colonnade/service-kit/spans';
import { buildEnvironment } from './environment.ts';
import { selectHooks } from './event-filter.ts';
import { type Hook, type IgnoredFile, isRefreshHook, listHooks } from './list-hooks.ts';
import { type HookOutcome, runHook } from './run-hook.ts';
import type { HookTimeouts } from './timeouts.ts';

export type HookResult = { hook: string } & HookOutcome;

/** The outcome of running an event's hooks. `warning` means that all of them ran, but at least one warned. */
export type RunResult = {
  status: 'ok' | 'warning' | 'error';
  results: readonly HookResult[];
  /** Hooks that were skipped because an earlier hook stopped the run. */
  notRun: readonly string[];
  /** Set if the run failed for a reason other than a hook. */
  fault: ColonnadeError | undefined;
};

/** Looks up earlier attempts at the same run, and records the current one. */
export type RunLedger = {
  /** Returns the result of a finished hook, or `begun` if it started but its exit was never recorded. */
  find(hook: string): HookResult | 'begun' | undefined;
  /** If this returns a promise, the hook must not start until it resolves. */
  recordBegin(hook: string): Promise<void> | void;
  /** Records the hook's process ID, which is also its process group ID. */
  recordPid(hook: string, pid: number): void;
  recordResult(result: HookResult): void;
};

export type RunListener = {
  onIgnored(ignored: readonly IgnoredFile[]): void;
  onHeaderProblem(hook: string, problem: string): void;
  onUnsafe(hook: string, reason: string): void;
  onLine(hook: string, stream: 'stdout' | 'stderr', line: string): void;
  onSlow(hook: string, warnMs: number): void;
  onEnd(result: HookResult): void;
};

/** A slot that is reserved for one hook until it is disposed of. */
export type HookSlot = Disposable & {
  /** Set if the slot is on a standby. Returns undefined if the hook certainly did not start there. */
  runOnStandby?(variables: Record<string, string>): Promise<HookOutcome | undefined>;
};

export type RunOptions = {
  folder: string;
  /** The timeouts for hooks that do not set their own. */
  timeouts: HookTimeouts;
  parameters: Readonly<Record<string, string>>;
  /** The runner's own environment. Only a few of its variables are passed to hooks. */
  runnerEnv: Readonly<Record<string, string | undefined>>;
  allowedEnv: readonly string[];
  ignoredSuffixes: readonly string[];
  stateDir: string;
  graceMs: number;
  captureBytes: number;
  /** Whether a hook with an unknown outcome stops the remaining hooks. */
  unknownStops: boolean;
  /** Whether to rerun hooks that failed in an earlier attempt. */
  isRetry: boolean;
  /** If set, no hook is started, and each one gets this outcome. */
  substitute?: HookOutcome | undefined;
  /** Chooses where each hook runs. Without it, they all run here. */
  reserveSlot?: ((hook: Hook) => Promise<HookSlot>) | undefined;
};

/** Describes a failed run by naming the hook and how it exited, without its output. */
function summarizeFailure(result: RunResult): string {
  const failed = findFailedHook(result);
  return failed === undefined
    ? (result.fault?.message ?? 'the hooks could not be run')
    : `${failed.hook}: ${failed.reason}`;
}

/**
 * Describes a failed run, with the end of the hook's output or just its last line. The output may contain anything,
 * including secrets.
 */
export function describeRunFailure(result: RunResult, only?: 'last line'): string {
  const failed = findFailedHook(result);
  const tail = failed === undefined ? '' : getOutputTail(failed, OUTPUT_TAIL_CHARS);
  const output = only ? tail.slice(tail.lastIndexOf('\n') + 1) : tail;
  return output === '' ? summarizeFailure(result) : `${summarizeFailure(result)}: ${output}`;
}

function findFailedHook({ results }: RunResult): HookResult | undefined {
  return results.findLast(({ status }) => status !== 'ok' && status !== 'warning');
}

/** How many characters of a hook's output are shown next to its result in lists. */
export const OUTPUT_TAIL_CHARS = 300;

/** Returns the end of a hook's stderr, or of its stdout if stderr is empty. */
export function getOutputTail(
  { stdout, stderr }: Pick<HookOutcome, 'stdout' | 'stderr'>,
  characters: number,
): string {
  return (stderr.trim() || stdout.trim()).slice(-characters).toWellFormed();
}

/**
 * Runs an event's hooks in order until one of them stops the run. The Salt refresh hook never stops the others. Hooks
 * that finished in an earlier attempt are not repeated, and neither is one that was interrupted, which counts as
 * `unknown`. Never throws: an unusable folder or parameter is reported as an error in the result.
 */
export async function runHooks(
  options: RunOptions,
  listener: RunListener,
  ledger: RunLedger,
  signal?: AbortSignal,
): Promise<RunResult> {
  const results: HookResult[] = [];
  try {
    const { hooks: allHooks, ignored } = await listHooks(options.folder, options);
    const hooks = selectHooks(allHooks, options.parameters);
    listener.onIgnored(ignored);
    if (hooks.length === 0) return { status: 'ok', results, notRun: [], fault: undefined };
    const env = buildEnvironment(options.parameters, options.runnerEnv, options.allowedEnv);
    const stoppedAt = (index: number): RunResult => {
      const notRun = hooks.slice(index).map(({ name }) => name);
      return { status: 'error', results, notRun, fault: undefined };
    };
    for (const [index, hook] of hooks.entries()) {
      if (signal?.aborted) return stoppedAt(index);
      const result = await runOrReuseResult(hook, env, options, listener, ledger, signal);
      results.push(result);
      if (!isRefreshHook(hook.name) && shouldStopRun(result.status, options.unknownStops))
        return stoppedAt(index + 1);
    }
    return { status: computeRunStatus(results, options.unknownStops), results, notRun: [], fault: undefined };
  } catch (error) {
    return { status: 'error', results, notRun: [], fault: toColonnadeError(error) };
  }
}

function computeRunStatus(results: readonly HookResult[], unknownStops: boolean): RunResult['status'] {
  if (results.some(({ status }) => shouldStopRun(status, unknownStops))) return 'error';
  return results.every(({ status }) => status === 'ok') ? 'ok' : 'warning';
}

function shouldStopRun(status: HookStatus, unknownStops: boolean): boolean {
  return status === 'error' || status === 'killed' || (status === 'unknown' && unknownStops);
}

async function runOrReuseResult(
  hook: Hook,
  env: Readonly<Record<string, string>>,
  options: RunOptions,
  listener: RunListener,
  ledger: RunLedger,
  signal: AbortSignal | undefined,
): Promise<HookResult> {
  const { name } = hook;
  const previous = ledger.find(name);
  const shouldRerun =
    options.isRetry &&
    previous !== undefined &&
    previous !== 'begun' &&
    shouldStopRun(previous.status, false);
  if (previous !== undefined && previous !== 'begun' && !shouldRerun) return previous;
  const outcome =
    previous === 'begun'
      ? unknownOutcome()
      : await withSpan(
          `hook ${name}`,
          {},
          () => executeHook(hook, env, options, listener, ledger, signal),
          ({ status }) => (status === 'ok' || status === 'warning' ? undefined : status),
        );
  const result = { hook: name, ...outcome };
  ledger.recordResult(result);
  listener.onEnd(result);
  return result;
}

async function executeHook(
  hook: Hook,
  env: Readonly<Record<string, string>>,
  options: RunOptions,
  listener: RunListener,
  ledger: RunLedger,
  signal: AbortSignal | undefined,
): Promise<HookOutcome> {
  if (options.substitute) return options.substitute;
  const { name, file, declared, fault } = hook;
  if (fault !== undefined) return buildEmptyOutcome('error', fault);
  for (const headerProblem of declared.faults) listener.onHeaderProblem(name, headerProblem);
  if (hook.unsafe !== undefined) listener.onUnsafe(name, hook.unsafe);
  const timeouts = resolveTimeouts(hook, options.timeouts);
  const { folder, graceMs, captureBytes } = options;
  using slot = await options.reserveSlot?.(hook);
  await ledger.recordBegin(name);
  if (slot?.runOnStandby !== undefined) {
    using _slow = setTimeout(() => listener.onSlow(name, timeouts.warnMs), timeouts.warnMs);
    const outcome = await slot.runOnStandby({ ...options.parameters, ...getTraceVariables() });
    if (outcome !== undefined) return outcome;
  }
  return await runHook(
    { file, folder, env: { ...env, ...getTraceVariables() }, timeouts, graceMs, captureBytes },
    {
      onStart: (pid) => ledger.recordPid(name, pid),
      onLine: (stream, line) => listener.onLine(name, stream, line),
      onSlow: (warnMs) => listener.onSlow(name, warnMs),
    },
    signal,
  );
}

export function resolveTimeouts({ declared }: Hook, defaults: HookTimeouts): HookTimeouts {
  return { warnMs: declared.warnMs ?? defaults.warnMs, killMs: declared.killMs ?? defaults.killMs };
}

function getTraceVariables(): Record<string, string> {
  return Object.fromEntries(
    Object.entries(getCurrentTrace() ?? {}).map(([name, value]) => [name.toUpperCase(), value]),
  );
}

function unknownOutcome(): HookOutcome {
  return buildEmptyOutcome('unknown', 'hook-runner stopped while the hook was running; it was not run again');
}

export function buildEmptyOutcome(status: HookStatus, reason: string): HookOutcome {
  const emptyFields = { code: undefined, signal: undefined, durationMs: 0, slow: false };
  return { status, reason, ...emptyFields, stdout: '', stderr: '', droppedBytes: 0 };
}
