import { setTimeout as sleep } from 'node:timers/promises';
import { type Inbox, type InboxEvent, parseReceiptSeq } from '@colonnade/bus';
import { ColonnadeError, isFromFuture, LIMITS, toColonnadeError } from '@colonnade/contracts';
import type { NextRound } from '@colonnade/service-kit/jobs';
import type { DeliveryTelemetry } from '../delivery-telemetry.ts';
import { createDueRetries } from './due-retries.ts';
import type { Subscriber } from './subscriber.ts';
import { inWebhookAttemptSpan } from './trace.ts';
import { assertWebhookAllowed, postWebhookEvent } from './webhook.ts';
import { listSigningSecrets } from './webhook-secret.ts';
import {
  isBeyondMaxPause,
  isWebhookPaused,
  readWebhookState,
  type WebhookState,
  writeWebhookState,
} from './webhook-state.ts';

export type WebhookPushDeps = {
  key: string;
  webhookOrigins: readonly string[] | undefined;
  isRehearsal: boolean;
  telemetry: DeliveryTelemetry;
};

type WebhookPush = {
  /** Runs one round of the job. */
  post(signal: AbortSignal): Promise<NextRound>;
  /** Stores the webhook's state, after the job has stopped. */
  store(): Promise<void>;
};

/** How long one read from the inbox waits for events, unless something else is due sooner. */
const TAKE_TIMEOUT_MS = 30_000;
/**
 * How often to poll for events while webhook requests are in flight. The job cannot block then, because any response
 * may start a pause.
 */
const BUSY_POLL_MS = 100;
/**
 * How often to extend the deadline of an event that is being posted. This is half the shortest delay between attempts.
 */
const EXTEND_INTERVAL_MS = 500;
/** The minimum interval between state writes, and the interval between reads during a pause. */
const STATE_SYNC_MS = 1000;
/** The longest interval between state writes while a webhook keeps succeeding. Each write is synced to disk. */
const SUCCESS_STATE_SYNC_MS = 10_000;
/**
 * After this long without a failure, the waiting events are posted again one by one until one fails. Their next
 * attempts may be hours away, so a repaired webhook would otherwise stay behind.
 */
const CATCH_UP_MS = 45_000;

/**
 * Posts an inbox's events to a webhook. Each request has its own slot, so one that hangs does not block the others. The
 * exchange redelivers any event that the webhook does not accept, and retries get only some of the slots.
 */
export async function openWebhookPush(
  { key, webhookOrigins, isRehearsal, telemetry }: WebhookPushDeps,
  subscriber: Subscriber,
  url: string,
  inbox: Inbox,
): Promise<WebhookPush> {
  const { service } = subscriber;
  const inFlight = new Map<InboxEvent, { done: Promise<void>; extendedAtMs: number }>();
  const dueRetries = createDueRetries(inbox, EXTEND_INTERVAL_MS);
  /** When each event that the webhook has delayed is due, so that catching up leaves it alone until then. */
  const delays = new Map<number, number>();
  const errors: unknown[] = [];
  let state = await readWebhookState(inbox, url);
  // This job doesn't know which events an earlier one delayed, so it catches up only once they are all due.
  const { delayedUntilMs = 0 } = state;
  const catchUpFromMs = isFromFuture(delayedUntilMs - LIMITS.eventDelayMs) ? 0 : delayedUntilMs;
  let latestDelayMs = catchUpFromMs;
  let lastWrite = { state, atMs: Number.NEGATIVE_INFINITY };
  const updateState = (changes: Partial<WebhookState>) => {
    state = { ...state, ...changes };
  };

  try {
    if (isRehearsal) throw new ColonnadeError('unavailable', 'this is a rehearsal, so it calls no webhook');
    assertWebhookAllowed(url, webhookOrigins);
  } catch (error) {
    // Keep filling the inbox, so that this subscriber does not hold events in the streams.
    await writeWebhookState(inbox, {
      ...state,
      error: { why: toColonnadeError(error).message, atMs: Date.now() },
    });
    return {
      async post() {
        telemetry.countFailure();
        telemetry.failed(error, service);
        return { pauseMs: 60_000 };
      },
      async store() {},
    };
  }

  const post = async (event: InboxEvent, signal: AbortSignal) => {
    const secrets = listSigningSecrets(key, subscriber, Date.now());
    const failure = await postWebhookEvent(url, secrets, event.payload, signal);
    const seq = parseReceiptSeq(event.receipt);
    delays.delete(seq);
    if (failure === undefined) {
      updateState({ successMs: Date.now(), failingSinceMs: undefined });
      return await inbox.acknowledge([event.receipt]);
    }
    if (signal.aborted) return;
    const { reason, pauseMs = 0, delayMs, rejection } = failure;
    updateState({
      error: { why: reason, atMs: Date.now() },
      // A webhook that rejects an event is working.
      failingSinceMs: rejection === undefined ? (state.failingSinceMs ?? Date.now()) : state.failingSinceMs,
    });
    if (pauseMs > 0) updateState({ pausedUntilMs: Math.max(state.pausedUntilMs ?? 0, Date.now() + pauseMs) });
    if (delayMs !== undefined) {
      latestDelayMs = Math.max(latestDelayMs, Date.now() + delayMs);
      updateState({ delayedUntilMs: latestDelayMs });
    }
    telemetry.webhookFailed(
      service,
      JSON.parse(Buffer.from(event.payload).toString()).id,
      event.attempt,
      reason,
    );
    // Another extension would replace the delay.
    const request = inFlight.get(event);
    if (request !== undefined) request.extendedAtMs = Number.POSITIVE_INFINITY;
    const isDead =
      rejection === undefined
        ? await inbox.deadLetterIfLast(event, reason)
        : await inbox.reject(event.receipt, { reason, detail: rejection });
    if (isDead) return telemetry.deadLettered(service, 1);
    if (delayMs === undefined) return;
    delays.set(seq, performance.now() + delayMs);
    await inbox.delay([event.receipt], delayMs);
  };

  const successStateMs = SUCCESS_STATE_SYNC_MS * (1 - Math.random() / 2);
  const getStateDueInMs = () => {
    if (state === lastWrite.state) return Number.POSITIVE_INFINITY;
    const isRoutine = state.error === lastWrite.state.error && lastWrite.state.failingSinceMs === undefined;
    return lastWrite.atMs + (isRoutine ? successStateMs : STATE_SYNC_MS) - performance.now();
  };
  const syncState = async () => {
    const before = state;
    if (before === lastWrite.state) {
      // An admin may have ended the pause.
      const storedState = isWebhookPaused(before) ? await readWebhookState(inbox, url) : before;
      if (state !== before) return;
      state = storedState;
      lastWrite.state = storedState;
    } else if (isWebhookPaused(before) || getStateDueInMs() <= 0) {
      await writeWebhookState(inbox, before);
      lastWrite = { state: before, atMs: performance.now() };
    }
  };

  const startRequest = (event: InboxEvent, signal: AbortSignal, extendedAtMs: number) => {
    const done = inWebhookAttemptSpan(service, event, () => post(event, signal))
      .catch((error) => void errors.push(error))
      .finally(() => inFlight.delete(event));
    inFlight.set(event, { done, extendedAtMs });
  };

  /** The position moves past an event that fails again, so that it cannot block the others. */
  let position = { seq: 0, atMs: 0 };
  const getCatchUpInMs = () => {
    if (state.error === undefined) return Number.POSITIVE_INFINITY;
    // Count from the end of a pause, or an event that always causes one would leave no time for the others.
    const { error, pausedUntilMs = 0 } = state;
    const times = [error.atMs, pausedUntilMs, position.seq === 0 ? position.atMs : 0];
    const quietSinceMs = Math.max(...times.filter((ms) => !isBeyondMaxPause(ms)));
    return Math.max(quietSinceMs + CATCH_UP_MS, catchUpFromMs) - Date.now();
  };
  const findWaitingEvent = async () => {
    const { error } = state;
    if (error === undefined || inFlight.size + dueRetries.count() > 0 || getCatchUpInMs() > 0)
      return undefined;
    const canStartOver = position.seq > 0 && error.atMs >= position.atMs;
    const next = await inbox.peekUnacknowledged(position.seq);
    const event = next ?? (canStartOver ? await inbox.peekUnacknowledged(0) : undefined);
    position = { seq: event?.seq ?? 0, atMs: Date.now() };
    if (event === undefined)
      for (const [seq, dueMs] of delays) if (dueMs < performance.now()) delays.delete(seq);
    return event;
  };

  const countFreeSlots = (): number => (isWebhookPaused(state) ? 0 : LIMITS.webhookRequests - inFlight.size);
  const startRetries = async (signal: AbortSignal): Promise<void> => {
    const running = inFlight
      .keys()
      .filter(({ attempt }) => attempt > 1)
      .toArray().length;
    const length = Math.min(dueRetries.count(), countFreeSlots(), LIMITS.webhookRetries - running);
    for (const event of await Promise.all(Array.from({ length }, dueRetries.takeNext)))
      if (event !== undefined) startRequest(event, signal, performance.now());
  };

  const runRound = async (signal: AbortSignal): Promise<NextRound> => {
    if (errors.length > 0) throw errors.splice(0)[0];
    await syncState();
    for (const [event, request] of inFlight) {
      if (performance.now() - request.extendedAtMs < EXTEND_INTERVAL_MS) continue;
      inbox.extendAckDeadline(event.receipt);
      request.extendedAtMs = performance.now();
    }
    dueRetries.extendDeadlines();
    if (isWebhookPaused(state) && inFlight.size === 0 && state === lastWrite.state)
      return { pauseMs: dueRetries.count() > 0 ? EXTEND_INTERVAL_MS : STATE_SYNC_MS };
    await startRetries(signal);
    const freeSlots = countFreeSlots();
    const waitingEvent = freeSlots === 0 ? undefined : await findWaitingEvent();
    const isDelayed = waitingEvent !== undefined && (delays.get(waitingEvent.seq) ?? 0) > performance.now();
    // Extending this request's deadline would postpone the event's next regular attempt.
    if (waitingEvent !== undefined && !isDelayed)
      startRequest(waitingEvent, signal, Number.POSITIVE_INFINITY);
    const remainingSlots = waitingEvent === undefined ? freeSlots : freeSlots - 1;
    const waitMs = Math.ceil(
      Math.max(STATE_SYNC_MS, Math.min(TAKE_TIMEOUT_MS, getStateDueInMs(), getCatchUpInMs())),
    );
    const isIdle = inFlight.size === 0 && dueRetries.count() === 0 && !isDelayed;
    const events = remainingSlots === 0 ? [] : await inbox.take(remainingSlots, isIdle ? waitMs : 0, signal);
    for (const event of events) {
      if (event.attempt > 1) dueRetries.add(event);
      else startRequest(event, signal, performance.now());
    }
    // New events may be right behind the retries.
    if (events.some(({ attempt }) => attempt > 1)) return 'more';
    if (inFlight.size > 0)
      await Promise.race([sleep(BUSY_POLL_MS), ...Array.from(inFlight.values(), ({ done }) => done)]);
    return 'more';
  };
  return {
    post: runRound,
    async store() {
      // Setting a subscription ends a pause, and also stops this job, which must not bring the pause back.
      if (state !== lastWrite.state && !isWebhookPaused(state)) await writeWebhookState(inbox, state);
    },
  };
}
