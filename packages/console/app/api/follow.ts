// Keeps loaded data current: decides when to read it again, and whether to show the result or only offer it.
import type { OperationName } from '@colonnade/contracts';
import { computed, effect, signal } from '@preact/signals';
import { isSameData } from '../lib/same-data.ts';
import { changeCount, isTabVisible } from './change-stream.ts';
import { isApiErrorWithStatus, isTransient, recordOperations } from './client.ts';
import { changesOnlyWithClock, isAction, isAlwaysAudited } from './operation-traits.ts';

export const RETRY_SECONDS = 5;

/**
 * The first few changes are followed after `delayMs`, and further ones once in `intervalMs`. `pollMs` is for data that
 * changes without the clock. Audited reads wait longer, because a change reaches the audit log a moment after the store.
 */
const PACE = { delayMs: 200, intervalMs: 20_000, pollMs: 30_000 };
const AUDITED_PACE = { delayMs: 1500, intervalMs: 60_000, pollMs: 60_000 };
const BURST = 5;
/** A screen that waits longer than this to follow a change is not live. */
const MAX_LIVE_WAIT_MS = 5000;
/** A load that takes more requests than this is repeated less often, in proportion. */
const ORDINARY_REQUESTS = 5;
/** After a slow load, leave the server alone for this many times as long. */
const REST_FACTOR = 4;
/** These fields move with any change to the estate, so they are no reason to offer an update. */
const VOLATILE_FIELDS = ['clock', 'at'];

export type FollowOptions<T> = {
  /** Reads this often. Such data is a status, so it is never held back, and an error replaces it. */
  pollMs?: number | undefined;
  /** False if the screen has another way to stay current. */
  follows?: boolean;
  /** Whether to offer new data rather than show it, because one click would act on it. */
  mustOffer?: (shown: T, fresh: T) => boolean;
};
export type Outcome<T> = { data?: T; error?: Error };

/** The number of open forms. While there is one, updates are offered instead of shown. */
export const openFormCount = signal(0);
const offers = signal<ReadonlySet<object>>(new Set());
const failures = signal<ReadonlyMap<object, number>>(new Map());

/** The number of loads that know of a change, but must wait before they read it. */
export const delayedLoadCount = signal(0);
export const hasOfferedUpdates = computed(() => offers.value.size > 0);
/** When some data on the screen first failed to reload, in epoch milliseconds. */
export const outdatedSince = computed(() => failures.value.values().next().value);

/** Loads data, and keeps calling `show` with what has changed until `stop` is aborted. */
export async function follow<T>(
  read: (signal: AbortSignal) => Promise<T> | undefined,
  show: (outcome: Outcome<T>) => void,
  options: FollowOptions<T>,
  stop: AbortSignal,
): Promise<void> {
  const present = createPresenter(show, options, stop);
  let paidUntil = 0;
  while (!stop.aborted) {
    const seenCount = changeCount.peek();
    const startedAt = performance.now();
    const { result, operations } = recordOperations(read, stop);
    const outcome: Outcome<T> = await result.then(
      (data) => ({ data }),
      (error) => ({ error }),
    );
    if (stop.aborted) return;
    present(outcome);
    const restUntil = performance.now() + REST_FACTOR * (performance.now() - startedAt);
    const { delayMs, intervalMs, pollMs } = choosePace(operations, outcome.error, options);
    const isDue = signal(false);
    const timer = pollMs === undefined ? undefined : setTimeout(() => (isDue.value = true), pollMs);
    const hasChanged = () => intervalMs !== undefined && changeCount.value !== seenCount;
    await waitUntil(() => isTabVisible.value && (isDue.value || hasChanged()), stop);
    if (intervalMs !== undefined && !isDue.peek()) {
      const now = performance.now();
      paidUntil = Math.max(paidUntil, now) + intervalMs;
      const pacedMs = Math.max(delayMs, restUntil - now, paidUntil - BURST * intervalMs - now);
      // The start of the first stream counts as a change, but that alone must not make a slow screen "Delayed".
      const waitMs = seenCount === 0 ? Math.min(pacedMs, MAX_LIVE_WAIT_MS) : pacedMs;
      const pause = setTimeout(() => (isDue.value = true), waitMs);
      const delayed = Math.min(waitMs, pollMs ?? waitMs) > MAX_LIVE_WAIT_MS ? 1 : 0;
      delayedLoadCount.value += delayed;
      await waitUntil(() => isTabVisible.value && isDue.value, stop);
      delayedLoadCount.value -= delayed;
      clearTimeout(pause);
    }
    clearTimeout(timer);
  }
}

/** Without `intervalMs`, changes are not followed, and without `pollMs`, time is not. */
function choosePace(
  operations: readonly OperationName[],
  error: Error | undefined,
  { pollMs, follows = true }: Pick<FollowOptions<never>, 'pollMs' | 'follows'>,
): { delayMs: number; intervalMs?: number; pollMs?: number } {
  const pace = operations.some(isAlwaysAudited) ? AUDITED_PACE : PACE;
  const { delayMs } = pace;
  if (operations.some(isAction) || isApiErrorWithStatus(error, 403)) return { delayMs };
  if (isTransient(error)) return { delayMs, pollMs: RETRY_SECONDS * 1000 };
  if (!follows) return { delayMs };
  const weight = Math.max(1, operations.length / ORDINARY_REQUESTS);
  const intervalMs = weight * pace.intervalMs;
  if (error !== undefined || (pollMs === undefined && operations.every(changesOnlyWithClock)))
    return { delayMs, intervalMs };
  return { delayMs, intervalMs, pollMs: weight * (pollMs ?? pace.pollMs) };
}

/** Returns a function that takes each outcome, and shows it as soon as that can't surprise the user. */
function createPresenter<T>(
  show: (outcome: Outcome<T>) => void,
  { pollMs, mustOffer }: FollowOptions<T>,
  stop: AbortSignal,
): (outcome: Outcome<T>) => void {
  const id = {};
  const latest = signal<Outcome<T> | undefined>(undefined);
  let shown: Outcome<T> | undefined;
  const dispose = effect(() => {
    const fresh = latest.value;
    if (fresh === undefined) return;
    const data = pollMs === undefined ? shown?.data : undefined;
    const isFailing = data !== undefined && isTransient(fresh.error);
    setFailing(id, isFailing);
    if (isFailing) return;
    if (shown?.error === undefined && isSameData(shown, fresh)) return setOffered(id, false);
    const isHeld =
      data !== undefined &&
      (openFormCount.value > 0 || (fresh.data !== undefined && mustOffer?.(data, fresh.data) === true));
    setOffered(id, isHeld && !isSameData(shown, fresh, VOLATILE_FIELDS));
    if (isHeld) return;
    shown = fresh;
    show(fresh);
  });
  stop.addEventListener('abort', () => {
    dispose();
    setOffered(id, false);
    setFailing(id, false);
  });
  return (outcome) => {
    latest.value = outcome;
  };
}

function setOffered(id: object, isOffered: boolean): void {
  if (offers.peek().has(id) !== isOffered) offers.value = offers.peek().symmetricDifference(new Set([id]));
}

function setFailing(id: object, isFailing: boolean): void {
  if (failures.peek().has(id) === isFailing) return;
  const next = new Map(failures.peek());
  if (isFailing) next.set(id, Date.now());
  else next.delete(id);
  failures.value = next;
}

/** Resolves once a condition on signals holds, or `stop` is aborted. */
async function waitUntil(condition: () => boolean, stop: AbortSignal): Promise<void> {
  if (stop.aborted) return;
  const { promise, resolve } = Promise.withResolvers<void>();
  const finish = () => resolve();
  stop.addEventListener('abort', finish);
  const dispose = effect(() => void (condition() && finish()));
  await promise;
  dispose();
  stop.removeEventListener('abort', finish);
}
