import { type Bus, type BusRoute, createBusRoute } from '@colonnade/bus';
import {
  type CloudEvent,
  ColonnadeError,
  clipText,
  decode,
  encode,
  eventsDeadSubject,
  HEADER_HOOKS_SUCCEEDED,
  hooksRetryServiceEvent,
  parseServiceSource,
  readTraceContext,
  startCall,
  zDeadLetter,
  zServiceEvent,
} from '@colonnade/contracts';
import type { DateGuard } from '@colonnade/service-kit/date-guard';
import type { NextRound } from '@colonnade/service-kit/jobs';
import { withSpan } from '@colonnade/service-kit/spans';
import type { z } from 'zod';
import type { HookRunnerConfig } from './config.ts';
import { forEachConcurrently } from './for-each.ts';
import { computeRetryDelayMs } from './generation/retry-delays.ts';
import { planExternalEventRun } from './plan-run.ts';
import { describeRunFailure } from './run/run-hooks.ts';
import type { Runner } from './runner.ts';
import type { EventAwaitingRetry, EventRetryQueue } from './store/event-retries.ts';
import type { Telemetry } from './telemetry.ts';

const BUDGET_MS = 5000;
const MAX_DETAIL_CHARS = 512;

type Deps = {
  bus: Pick<Bus, 'publishDurable'>;
  retries: EventRetryQueue;
  runner: Pick<Runner, 'run'>;
  telemetry: Telemetry;
  dateGuard: DateGuard;
};

export function computeEventRetryDelayMs(tries: number): number {
  return computeRetryDelayMs(tries, Math.random());
}

/**
 * Reruns the failed hooks of external events that are due for a retry. An event whose hooks keep failing for too long
 * becomes a dead letter.
 */
export async function retryEvents(
  config: Pick<HookRunnerConfig, 'concurrency' | 'retryMs'>,
  deps: Deps,
  stop: { intake: AbortSignal; hooks: AbortSignal },
): Promise<NextRound> {
  const due = deps.retries.listDue(config.concurrency);
  await forEachConcurrently(due, config.concurrency, async (waitingEvent) => {
    if (!stop.intake.aborted) await retryEvent(waitingEvent, config.retryMs, deps, stop.hooks);
  });
  return due.length > 0 ? 'more' : undefined;
}

/** Handles `colonnade events retry-hooks`. */
export function retryRoute(retries: EventRetryQueue): BusRoute {
  return createBusRoute(hooksRetryServiceEvent, async (request) => {
    requeueEvent(retries, request);
    return {};
  });
}

/**
 * Puts an event back in the retry queue at an admin's request.
 * @throws ColonnadeError `not_found`
 */
export function requeueEvent(
  retries: EventRetryQueue,
  { subject: requestedSubject = '', seq, event }: z.output<typeof hooksRetryServiceEvent.request>,
): void {
  const stored =
    event === undefined ? retries.find(seq) : { subject: requestedSubject, payload: Buffer.from(event) };
  if (stored === undefined) throw new ColonnadeError('not_found', 'hook-runner has no copy of this event');
  const { subject, payload } = stored;
  const { id: run } = planExternalEventRun(decode(zServiceEvent, payload), payload);
  retries.add({ run, subject, seq, payload }, 0);
  retries.requestRetry(run);
}

async function retryEvent(
  waitingEvent: EventAwaitingRetry,
  retryWindowMs: number,
  deps: Deps,
  signal: AbortSignal,
): Promise<void> {
  const { retries, runner, telemetry } = deps;
  const event = decode(zServiceEvent, waitingEvent.payload);
  try {
    const planned = { ...planExternalEventRun(event, waitingEvent.payload), isRetry: true };
    const result = await withSpan(
      `hooks ${planned.event}`,
      waitingEvent.trace ?? readTraceContext(event) ?? {},
      () => runner.run(planned, false, signal),
    );
    if (result.status !== 'error') {
      if (waitingEvent.isAsked) await publishDeadLetter(waitingEvent, event, undefined, deps.bus);
      return retries.drop(waitingEvent.run);
    }
    if (waitingEvent.ageMs < retryWindowMs || deps.dateGuard.trustedNowMs() === undefined) {
      return retries.postpone(
        waitingEvent.run,
        waitingEvent.tries + 1,
        computeEventRetryDelayMs(waitingEvent.tries + 1),
      );
    }
    await publishDeadLetter(waitingEvent, event, describeRunFailure(result, 'last line'), deps.bus);
    retries.giveUp(waitingEvent.run);
    telemetry.eventDeadLettered(waitingEvent.run, waitingEvent.tries + 1);
  } catch (error) {
    if (signal.aborted) return;
    retries.postpone(waitingEvent.run, waitingEvent.tries, computeEventRetryDelayMs(waitingEvent.tries));
    throw error;
  }
}

/**
 * Publishes a dead letter that identifies the event but omits its data, which may contain secrets.
 * @param failure undefined if the hooks finally succeeded
 * @throws ColonnadeError `bus_unavailable`
 */
async function publishDeadLetter(
  { run, subject, seq }: EventAwaitingRetry,
  event: CloudEvent,
  failure: string | undefined,
  bus: Deps['bus'],
): Promise<void> {
  const { id, type, subject: eventSubject, time } = event;
  const letter = {
    reason: 'hook_failed' as const,
    detail: clipText(failure ?? 'the hooks succeeded when they were run again', MAX_DETAIL_CHARS),
    seq,
    subject,
    payload_b64: Buffer.from(JSON.stringify({ id, type, subject: eventSubject, time })).toString('base64'),
  };
  const service = parseServiceSource(event.source) ?? '-';
  await bus.publishDurable(
    {
      subject: eventsDeadSubject(service),
      msgId: `${failure === undefined ? 'succeeded' : 'dead'}:${run}`,
      allowDuplicate: true,
      headers: failure === undefined ? { [HEADER_HOOKS_SUCCEEDED]: 'true' } : {},
      payload: encode(zDeadLetter, letter),
    },
    startCall(BUDGET_MS),
  );
}
