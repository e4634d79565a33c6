import { setTimeout as sleep } from 'node:timers/promises';
import type { Inbox, InboxEvent } from '@colonnade/bus';
import { LIMITS, toColonnadeError } from '@colonnade/contracts';
import type { NextRound } from '@colonnade/service-kit/jobs';
import type { DeliveryTelemetry } from '../delivery-telemetry.ts';
import type { Subscriber } from './subscriber.ts';
import { inAttemptSpan } from './trace.ts';
import { checkWebhook, postEvent, webhookSecret } from './webhook.ts';
import {
  isMisdated,
  isPaused,
  readWebhookState,
  type WebhookState,
  writeWebhookState,
} from './webhook-state.ts';

export type PushParts = {
  key: string;
  webhookOrigins: readonly string[] | undefined;
  telemetry: DeliveryTelemetry;
};

type Push = {
  /** Runs one round of the job. */
  post(signal: AbortSignal): Promise<NextRound>;
  /** Stores the webhook's state, after the job has stopped. */
  store(): Promise<void>;
};

/** How long one read from the inbox waits for events, unless something else is due sooner. */
const TAKE_MS = 30_000;
/**
 * How often to poll for events while webhook requests are in flight. The job cannot block then, because any response
 * may start a pause.
 */
const BUSY_POLL_MS = 100;
/**
 * How often to extend the deadline of an event that is being posted. This is half the shortest delay between attempts.
 */
const PROLONG_MS = 500;
/** The minimum interval between state writes, and the interval between reads during a pause. */
const STATE_MS = 1000;
/** The longest interval between state writes while a webhook keeps succeeding. Each write is synced to disk. */
const SUCCESS_STATE_MS = 10_000;
/**
 * After this long without a failure, the waiting events are posted again one by one until one fails. Their next
 * attempts may be hours away, so a repaired webhook would otherwise stay behind.
 */
const CATCH_UP_MS = 45_000;

/**
 * Posts an inbox's events to a webhook. Each request has its own slot, so one that hangs does not block the others. The
 * exchange redelivers any event that the webhook does not accept.
 */
export async function openPush(
  { key, webhookOrigins, telemetry }: PushParts,
  subscriber: Subscriber,
  url: string,
  inbox: Inbox,
): Promise<Push> {
  const { service } = subscriber;
  const secret = webhookSecret(key, subscriber);
  const open = new Map<InboxEvent, { ended: Promise<void>; prolongedMs: number }>();
  const faults: unknown[] = [];
  let state = await readWebhookState(inbox, url);
  let written = { state, atMs: Number.NEGATIVE_INFINITY };
  const note = (news: Partial<WebhookState>) => {
    state = { ...state, ...news };
  };

  try {
    checkWebhook(url, webhookOrigins);
  } catch (thrown) {
    // Keep filling the inbox, so that this subscriber does not hold events in the streams.
    await writeWebhookState(inbox, {
      ...state,
      error: { why: toColonnadeError(thrown).message, atMs: Date.now() },
    });
    return {
      async post() {
        telemetry.countFailure();
        telemetry.failed(thrown, service);
        return { pauseMs: 60_000 };
      },
      async store() {},
    };
  }

  const post = async (event: InboxEvent, signal: AbortSignal) => {
    const refusal = await postEvent(url, secret, event.payload, signal);
    if (refusal === undefined) {
      note({ successMs: Date.now(), failingSinceMs: undefined });
      return await inbox.acknowledge([event.receipt]);
    }
    if (signal.aborted) return;
    const { why, pauseMs } = refusal;
    note({ error: { why, atMs: Date.now() }, failingSinceMs: state.failingSinceMs ?? Date.now() });
    if (pauseMs > 0) note({ pausedUntilMs: Math.max(state.pausedUntilMs ?? 0, Date.now() + pauseMs) });
    telemetry.webhookFailed(
      service,
      JSON.parse(Buffer.from(event.payload).toString()).id,
      event.attempt,
      why,
    );
    if (await inbox.deadLetterIfLast(event, why)) telemetry.deadLettered(service, 1);
  };

  const successStateMs = SUCCESS_STATE_MS * (1 - Math.random() / 2);
  const stateDueInMs = () => {
    if (state === written.state) return Number.POSITIVE_INFINITY;
    const isRoutine = state.error === written.state.error && written.state.failingSinceMs === undefined;
    return written.atMs + (isRoutine ? successStateMs : STATE_MS) - performance.now();
  };
  const shareState = async () => {
    const before = state;
    if (before === written.state) {
      // An admin may have ended the pause.
      const kept = isPaused(before) ? await readWebhookState(inbox, url) : before;
      if (state !== before) return;
      state = kept;
      written.state = kept;
    } else if (isPaused(before) || stateDueInMs() <= 0) {
      await writeWebhookState(inbox, before);
      written = { state: before, atMs: performance.now() };
    }
  };

  const begin = (event: InboxEvent, signal: AbortSignal, prolongedMs: number) => {
    const ended = inAttemptSpan(service, event, () => post(event, signal))
      .catch((thrown) => void faults.push(thrown))
      .finally(() => open.delete(event));
    open.set(event, { ended, prolongedMs });
  };

  /** The position moves past an event that fails again, so that it cannot block the others. */
  let position = { seq: 0, atMs: 0 };
  const catchUpInMs = () => {
    if (state.error === undefined) return Number.POSITIVE_INFINITY;
    // Count from the end of a pause, or an event that always causes one would leave no time for the others.
    const { error, pausedUntilMs = 0 } = state;
    const times = [error.atMs, pausedUntilMs, position.seq === 0 ? position.atMs : 0];
    const quietSinceMs = Math.max(...times.filter((ms) => !isMisdated(ms)));
    return quietSinceMs + CATCH_UP_MS - Date.now();
  };
  const findWaiting = async () => {
    const { error } = state;
    if (error === undefined || open.size > 0 || catchUpInMs() > 0) return undefined;
    const mayStartOver = position.seq > 0 && error.atMs >= position.atMs;
    const next = await inbox.peekUnacknowledged(position.seq);
    const event = next ?? (mayStartOver ? await inbox.peekUnacknowledged(0) : undefined);
    position = { seq: event?.seq ?? 0, atMs: Date.now() };
    return event;
  };

  const round = async (signal: AbortSignal): Promise<NextRound> => {
    if (faults.length > 0) throw faults.splice(0)[0];
    await shareState();
    for (const [event, request] of open) {
      if (performance.now() - request.prolongedMs < PROLONG_MS) continue;
      inbox.prolong(event);
      request.prolongedMs = performance.now();
    }
    if (isPaused(state) && open.size === 0 && state === written.state) return { pauseMs: STATE_MS };
    const free = isPaused(state) ? 0 : LIMITS.webhookRequests - open.size;
    const waiting = free === 0 ? undefined : await findWaiting();
    // Prolonging this request would postpone the event's next regular attempt.
    if (waiting !== undefined) begin(waiting, signal, Number.POSITIVE_INFINITY);
    const room = waiting === undefined ? free : free - 1;
    const waitMs = Math.ceil(Math.max(STATE_MS, Math.min(TAKE_MS, stateDueInMs(), catchUpInMs())));
    const events = room === 0 ? [] : await inbox.take(room, open.size === 0 ? waitMs : 0, signal);
    for (const event of events) begin(event, signal, performance.now());
    if (open.size > 0)
      await Promise.race([sleep(BUSY_POLL_MS), ...Array.from(open.values(), ({ ended }) => ended)]);
    return 'more';
  };
  return {
    post: round,
    async store() {
      // Setting a subscription ends a pause, and also stops this job, which must not bring the pause back.
      if (state !== written.state && !isPaused(state)) await writeWebhookState(inbox, state);
    },
  };
}
