import path from 'node:path';
import type { HookRunnerConfig } from '../config.ts';
import { LEASE_HOLD_MS, LEASE_LOST_GRACE_MS } from '../leadership/lease.ts';
import { buildEnvironment } from '../run/environment.ts';
import { HOOK_EVENTS } from '../run/hook-events.ts';
import type { Hook } from '../run/list-hooks.ts';
import { type HookOutcome, runHook } from '../run/run-hook.ts';
import { buildEmptyOutcome, resolveTimeouts } from '../run/run-hooks.ts';
import type { Telemetry } from '../telemetry.ts';
import type { RunnerMessage } from './messages.ts';

export const STANDBY_ELIGIBLE_EVENT = 'external-event';
/** The only variables that a message may set, so that it cannot change PATH, for example. */
const ALLOWED_VARIABLES = [
  ...Object.keys(HOOK_EVENTS[STANDBY_ELIGIBLE_EVENT].parameters),
  'TRACEPARENT',
  'TRACESTATE',
];
/** The history shows only the end of a hook's output. The standby logs all of it. */
const MAX_REPORTED_CHARS = 8192;

export type AssignedHookDeps = {
  config: Pick<HookRunnerConfig, 'allowedEnv' | 'graceMs' | 'outputBytes'>;
  telemetry: Telemetry;
  env: Readonly<Record<string, string | undefined>>;
};

/** A standby's side of one hook that the leader has reserved. */
export type AssignedHook = {
  receive(message: RunnerMessage): void;
  /** Terminates the hook, or declines it if it has not started. */
  stop(): void;
  /** Resolves once the hook is not running, and the leader has released it or gone silent. */
  closed: Promise<void>;
  /** Waits for the hook to end, or declines it if it has not started. */
  finish(): Promise<void>;
};

export function acceptHook(
  deps: AssignedHookDeps,
  { job, run, hook }: { job: string; run: string; hook: Hook },
  send: (message: RunnerMessage) => void,
): AssignedHook {
  const reservedMs = performance.now();
  const stopping = new AbortController();
  const closed = Promise.withResolvers<void>();
  let state: RunnerMessage = { kind: 'reserved', job };
  let running = Promise.resolve();
  const report = (next: RunnerMessage): void => {
    state = next;
    send(state);
  };
  const stop = (): void => {
    stopping.abort();
    if (state.kind === 'reserved') report({ kind: 'declined', job });
  };
  const close = (): void => {
    stop();
    clearTimeout(silenceTimer);
    closed.resolve(running);
  };
  const silenceTimer = setTimeout(close, LEASE_HOLD_MS).unref();
  const start = (variables: Record<string, string>): void => {
    state = { kind: 'running', job };
    running = execute(deps, run, hook, variables, stopping.signal)
      .catch((error: unknown) => {
        deps.telemetry.sharingFailed(error);
        return buildEmptyOutcome('error', 'could not be started on a standby');
      })
      .then((end) => report({ kind: 'ended', job, end }));
  };
  send(state);
  return {
    receive(message) {
      if (message.kind === 'release') return close();
      silenceTimer.refresh();
      // A frozen standby may read a start after the leader has moved on, and before its own timer fires.
      const canStart = state.kind === 'reserved' && performance.now() - reservedMs < LEASE_HOLD_MS;
      if (message.kind === 'start' && canStart) return start(message.variables);
      // If the leader asks about a hook that is only reserved, its start was lost.
      if (message.kind === 'stop' || state.kind === 'reserved') return stop();
      send(state);
    },
    stop,
    closed: closed.promise,
    finish() {
      if (state.kind === 'reserved') stop();
      return running;
    },
  };
}

async function execute(
  { config, telemetry, env }: AssignedHookDeps,
  run: string,
  hook: Hook,
  variables: Record<string, string>,
  signal: AbortSignal,
): Promise<HookOutcome> {
  using listener = telemetry.createRunListener(STANDBY_ELIGIBLE_EVENT, run);
  if (hook.unsafe !== undefined) listener.onUnsafe(hook.name, hook.unsafe);
  const allowed = Object.entries(variables).filter(([name]) => ALLOWED_VARIABLES.includes(name));
  const command = {
    file: hook.file,
    folder: path.dirname(hook.file),
    env: buildEnvironment(Object.fromEntries(allowed), env, config.allowedEnv),
    timeouts: resolveTimeouts(hook, HOOK_EVENTS[STANDBY_ELIGIBLE_EVENT].timeouts),
    // The hook must be gone before a leader that has lost touch starts its subject's next one.
    graceMs: Math.min(config.graceMs, LEASE_LOST_GRACE_MS),
    captureBytes: config.outputBytes,
  };
  const outcome = await runHook(
    command,
    { onStart() {}, onSlow() {}, onLine: (stream, line) => listener.onLine(hook.name, stream, line) },
    signal,
  );
  const getTail = (text: string) => text.slice(-MAX_REPORTED_CHARS).toWellFormed();
  return { ...outcome, stdout: getTail(outcome.stdout), stderr: getTail(outcome.stderr) };
}
