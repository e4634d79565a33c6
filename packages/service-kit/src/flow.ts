import {
  ColonnadeError,
  clipText,
  type FlowName,
  type FlowState,
  toColonnadeError,
} from '@colonnade/contracts';
import type { Counter, Gauge } from 'prom-client';

/** Records what goes wrong in one queue, consumer or kind of request, for both the metrics and `colonnade health`. */
export type FlowHealthRecorder = {
  /**
   * Records a failure. A run of failures ends by itself once they stop, so it needs no traffic to clear.
   * @param retryInMs for work that is retried, the longest time until the next attempt
   * @param tookMs how long this attempt took to fail, because the next one may take as long
   */
  recordFailure(error: unknown, retryInMs?: number, tookMs?: number): void;
  /** Ends the run of failures. This is only for retried work, since one good request says nothing about the others. */
  recordRecovery(): void;
  /** Reports the length of the queue whenever it changes. Items are taken to leave in the order in which they came. */
  setQueueLength(count: number): void;
  /** @param cause an error, or a sentence that is safe to show */
  recordDrops(count: number, cause: unknown): void;
};

export type FlowHealthRegistry = {
  /** @param subject the flow's subject, such as a master. It becomes a label, so a stranger must not get to choose it */
  flow(name: FlowName, subject?: string): FlowHealthRecorder;
  /** Returns the flows that have something to report, for the vitals. */
  readFlows(): FlowState[];
};

/** The kinds of metric that flows are counted in. */
export type MetricFactory = {
  counter<L extends string>(name: string, help: string, labels: readonly L[]): Counter<L>;
  gauge<L extends string>(name: string, help: string, labels: readonly L[]): Gauge<L>;
};

type TrackedFlow = {
  name: FlowName;
  about: string;
  failures?: { count: number; firstMs: number; lastMs: number; untilMs: number; error: unknown } | undefined;
  /** The waiting items, oldest first, in groups that arrived at about the same time. */
  queue: { count: number; sinceMs: number }[];
  drops?: { count: number; untilMs: number; cause: unknown } | undefined;
};

const FAILURE_EXPIRY_MS = 20_000;
/** The limit for slow failures. It is short because a job that runs until it is stopped never reports a success. */
const SLOW_FAILURE_EXPIRY_MS = 50_000;
const GROUP_MS = 1000;
const DROP_EXPIRY_MS = 3_600_000;
/** Further subjects share one flow. This bounds the metrics, and keeps the vitals within one message. */
const MAX_SUBJECTS = 500;
const MAX_ERROR_CHARS = 300;

/** @param nowMs a monotonic clock */
export function createFlowHealthRegistry(
  metrics: MetricFactory,
  nowMs: () => number = () => performance.now(),
): FlowHealthRegistry {
  const labelNames = ['flow', 'about'] as const;
  const failures = metrics.counter('flow_failures_total', 'Failed requests, batches and rounds', labelNames);
  const drops = metrics.counter('flow_dropped_total', 'Items that were permanently lost', labelNames);
  const lengths = metrics.gauge('flow_waiting', 'Items that are waiting inside the process', labelNames);
  const flowsByKey = new Map<string, { tracked: TrackedFlow; flow: FlowHealthRecorder }>();

  const track = (tracked: TrackedFlow): FlowHealthRecorder => {
    const labels = { flow: tracked.name, about: tracked.about };
    const getIfActive = <Run extends { untilMs: number }>(run: Run | undefined) =>
      run !== undefined && nowMs() < run.untilMs ? run : undefined;
    let length = 0;
    return {
      recordFailure(error, retryInMs = 0, tookMs = 0) {
        failures.inc(labels);
        const lastMs = nowMs();
        const { count = 0, firstMs = lastMs } = getIfActive(tracked.failures) ?? {};
        const quietMs = Math.min(Math.max(FAILURE_EXPIRY_MS, 2 * tookMs), SLOW_FAILURE_EXPIRY_MS);
        const untilMs = lastMs + retryInMs + quietMs;
        tracked.failures = { count: count + 1, firstMs, lastMs, untilMs, error };
      },
      recordRecovery() {
        tracked.failures = undefined;
      },
      setQueueLength(count) {
        lengths.set(labels, count);
        if (count > length) addItems(tracked.queue, count - length, nowMs());
        else removeItems(tracked.queue, length - count);
        length = count;
      },
      recordDrops(count, cause) {
        if (count === 0) return;
        drops.inc(labels, count);
        const previousCount = getIfActive(tracked.drops)?.count ?? 0;
        tracked.drops = { count: previousCount + count, untilMs: nowMs() + DROP_EXPIRY_MS, cause };
      },
    };
  };
  return {
    flow(name, subject = '') {
      const about =
        flowsByKey.size < MAX_SUBJECTS || flowsByKey.has(`${name} ${subject}`) ? subject : '(others)';
      const key = `${name} ${about}`;
      const existing = flowsByKey.get(key);
      if (existing !== undefined) return existing.flow;
      const tracked: TrackedFlow = { name, about, queue: [] };
      const flow = track(tracked);
      flowsByKey.set(key, { tracked, flow });
      return flow;
    },
    readFlows: () => [...flowsByKey.values()].flatMap(({ tracked }) => toFlowStates(tracked, nowMs())),
  };
}

function addItems(queue: TrackedFlow['queue'], count: number, atMs: number): void {
  const newest = queue.at(-1);
  if (newest !== undefined && atMs - newest.sinceMs < GROUP_MS) newest.count += count;
  else queue.push({ count, sinceMs: atMs });
}

function removeItems(queue: TrackedFlow['queue'], count: number): void {
  let remaining = count;
  while (queue[0] !== undefined && queue[0].count <= remaining) remaining -= queue.shift()?.count ?? 0;
  if (queue[0] !== undefined) queue[0].count -= remaining;
}

function toFlowStates(
  { name, about, failures, queue: [oldest], drops }: TrackedFlow,
  atMs: number,
): FlowState[] {
  const state: Omit<FlowState, 'name' | 'about'> = {};
  if (failures !== undefined && atMs < failures.untilMs) {
    const { count, firstMs, lastMs, error } = failures;
    state.failures = { count, span_ms: Math.round(lastMs - firstMs), error: describeError(error) };
    if (error instanceof ColonnadeError) state.failures.cause = error.reason ?? error.code;
  }
  if (oldest !== undefined) state.waiting_ms = Math.round(atMs - oldest.sinceMs);
  if (drops !== undefined && atMs < drops.untilMs)
    state.drops = { count: drops.count, cause: describeError(drops.cause) };
  return Object.keys(state).length === 0 ? [] : [{ name, about, ...state }];
}

/**
 * Describes an error for everyone who may read `health`. A library's message could quote anything, so only its code is
 * shown. URLs are cut down to their origin, because a credential can be in the path or the query too.
 */
function describeError(error: unknown): string {
  const message = typeof error === 'string' ? error : toColonnadeError(error).message;
  const code = findSystemErrorCode(error);
  const text = code === undefined || message.includes(code) ? message : `${message} (${code})`;
  return clipText(text.replaceAll(/:\/\/(?:\S*@)?([^\s/?#]*)\S*/gu, '://$1'), MAX_ERROR_CHARS);
}

/** Finds a code such as ENOSPC among an error's causes. */
function findSystemErrorCode(error: unknown, depth = 5): string | undefined {
  if (!(error instanceof Error) || depth === 0) return undefined;
  const code = !(error instanceof ColonnadeError) && 'code' in error ? String(error.code) : '';
  return /^[A-Z][A-Z\d_]+$/u.test(code) ? code : findSystemErrorCode(error.cause, depth - 1);
}
