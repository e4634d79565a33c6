import { setTimeout as sleep } from 'node:timers/promises';
import { type Bus, type DurableMessage, isStreamFull, type StreamSpace } from '@colonnade/bus';
import {
  type CallContext,
  ColonnadeError,
  getStreamCapacityAdvice,
  ownsService,
  parseEventSubject,
  remainingMs,
  SERVICE_EVENTS_STREAM,
  serviceEventHooksConsumer,
  type Teams,
  toColonnadeError,
} from '@colonnade/contracts';
import type { NextRound } from '@colonnade/service-kit/jobs';
import { type EventReaderProgress, findSlowestReader, trimHandledEvents } from './trim.ts';
import { createStreamUsageMeter, estimateEventBytes } from './usage.ts';

export type StreamCapacityManagerDeps = {
  bus: Pick<Bus, 'readStream' | 'readStreamSpace' | 'trimStream' | 'readConsumerState'>;
  /** Reads the position of each subscriber's inbox. */
  readInboxes(space: StreamSpace): Promise<EventReaderProgress[]>;
  /** Wakes the job that calls `reclaim`. */
  wake(): void;
  requestBudgetMs: number;
  teams?: Teams | undefined;
};

/** Manages the space in the service event stream. */
export type StreamCapacityManager = {
  /**
   * Runs one round of the job: checks the stream, and removes handled events if space is short.
   * @throws ColonnadeError
   */
  reclaim(): Promise<NextRound>;
  /**
   * Calls `publish` once there is room for the message's service. Each service's messages stay in order.
   * @throws ColonnadeError `bus_unavailable` if there is no room before the call's deadline, or any error from
   * `publish`
   */
  store<T>(message: DurableMessage, call: CallContext, publish: () => Promise<T>): Promise<T>;
};

/** Below the 70% at which `health` warns, so that a warning always refers to events that are still needed. */
const TRIM_THRESHOLD = 0.65;
const MEASURE_THRESHOLD = 0.7;
/**
 * A service may use up to this multiple of the free space. On its own it can fill 80% of the stream, and it can never
 * take all the remaining space.
 */
const FREE_SPACE_MULTIPLE = 4;
/** The job checks again after this process has filled this fraction of the stream. */
const RECHECK_FRACTION = 0.02;
const POLL_MS = 50;
/** Once a service has had no room for this fraction of the request budget, it is rejected without waiting. */
const MAX_WAIT_FRACTION = 0.8;
/** The time reserved for publishing and responding. */
const RESERVE_MS = 750;
/** Back off after a permission error, because the server logs every forbidden request. */
const FORBIDDEN_PAUSE_MS = 60_000;

/** A snapshot of the stream's usage. */
type UsageSnapshot = {
  atMs: number;
  bytes: number;
  maxBytes: number;
  /** Bytes per service. If not measured, each service is assumed to hold the entire contents. */
  usage: Map<string, number> | undefined;
  /** The bytes per service that this process had finished publishing at that time. */
  finishedBytes: Map<string, number>;
};

/** The key for the total across all services in the byte counts. */
const ALL_SERVICES = '*';

export function createStreamCapacityManager({
  bus,
  readInboxes,
  wake,
  requestBudgetMs,
  teams = {},
}: StreamCapacityManagerDeps): StreamCapacityManager {
  const measure = createStreamUsageMeter(bus);
  const startedBytes = new Map<string, number>();
  const finishedBytes = new Map<string, number>();
  const queues = new Map<string, Promise<unknown>>();
  const waitingSince = new Map<string, number>();
  let snapshot: UsageSnapshot | undefined;
  /** The start time of the last round that removed nothing. */
  let lastEmptyRoundMs = Number.NEGATIVE_INFINITY;
  let readers: readonly EventReaderProgress[] = [];
  let forbidden: { error: ColonnadeError; untilMs: number } | undefined;

  const countBytesSince = (baseline: UsageSnapshot, service: string) =>
    (startedBytes.get(service) ?? 0) - (baseline.finishedBytes.get(service) ?? 0);

  // Without a snapshot, or without permission to trim, only the server's own limit applies.
  const hasCapacity = (service: string, bytes: number): boolean => {
    if (snapshot === undefined || forbidden !== undefined || snapshot.maxBytes <= 0) return true;
    const usedBytes =
      (snapshot.usage ? (snapshot.usage.get(service) ?? 0) : snapshot.bytes) +
      countBytesSince(snapshot, service);
    return (
      usedBytes + bytes <=
      FREE_SPACE_MULTIPLE *
        (snapshot.maxBytes - snapshot.bytes - countBytesSince(snapshot, ALL_SERVICES) - bytes)
    );
  };

  const streamFullError = (service: string) =>
    new NoRoom(service, forbidden?.error.message ?? describeSlowReader(readers, service, teams));

  /**
   * Waits until the stream has room for a service's event.
   * @param afterMs give up early only if a round that began after this time freed no space
   */
  const waitForCapacity = async (
    service: string,
    bytes: number,
    call: CallContext,
    afterMs: number,
    needsFreshSnapshot: boolean,
  ) => {
    const hasFreshSnapshot = () => snapshot === undefined || snapshot.atMs > afterMs;
    while (!hasCapacity(service, bytes) || (needsFreshSnapshot && !hasFreshSnapshot())) {
      const sinceMs = waitingSince.get(service) ?? performance.now();
      waitingSince.set(service, sinceMs);
      const shouldGiveUp =
        lastEmptyRoundMs > afterMs && performance.now() - sinceMs > requestBudgetMs * MAX_WAIT_FRACTION;
      if (shouldGiveUp || remainingMs(call) < RESERVE_MS) throw streamFullError(service);
      wake();
      await sleep(POLL_MS);
    }
    waitingSince.delete(service);
    addBytes(startedBytes, service, bytes);
    if (
      snapshot === undefined ||
      countBytesSince(snapshot, ALL_SERVICES) > snapshot.maxBytes * RECHECK_FRACTION
    )
      wake();
  };

  const tryPublish = async <T>(
    message: DurableMessage,
    call: CallContext,
    publish: () => Promise<T>,
    needsFreshSnapshot: boolean,
  ) => {
    const { service = '' } = parseEventSubject(message.subject);
    const bytes = estimateEventBytes(message);
    const receivedAtMs = performance.now();
    const admission = Promise.resolve(queues.get(service)).then(() =>
      waitForCapacity(service, bytes, call, receivedAtMs, needsFreshSnapshot),
    );
    queues.set(
      service,
      admission.catch(() => {}),
    );
    await admission;
    return await publish().finally(() => addBytes(finishedBytes, service, bytes));
  };

  const trim = async (space: StreamSpace): Promise<boolean> => {
    if (forbidden !== undefined && performance.now() < forbidden.untilMs) return false;
    const [{ ackedSeq }, inboxes] = await Promise.all([
      bus.readConsumerState(serviceEventHooksConsumer),
      readInboxes(space),
    ]);
    readers = [{ why: 'hook-runner has not taken its events yet', handledUntil: () => ackedSeq }, ...inboxes];
    try {
      const hasTrimmed = await trimHandledEvents(bus, space, readers);
      if (hasTrimmed) forbidden = undefined;
      return hasTrimmed;
    } catch (cause) {
      const error = toColonnadeError(cause);
      if (error.code === 'forbidden') forbidden = { error, untilMs: performance.now() + FORBIDDEN_PAUSE_MS };
      throw error;
    }
  };

  return {
    async reclaim() {
      const before = { atMs: performance.now(), finishedBytes: new Map(finishedBytes) };
      const space = await bus.readStreamSpace(SERVICE_EVENTS_STREAM).catch((error) => {
        snapshot = undefined;
        throw error;
      });
      const { bytes, maxBytes } = space;
      const isOver = (fraction: number) => maxBytes > 0 && bytes >= maxBytes * fraction;
      // A new process has no earlier snapshot to apply while it measures.
      snapshot ??= { ...before, bytes, maxBytes, usage: undefined };
      const usage = isOver(MEASURE_THRESHOLD) && forbidden === undefined ? await measure(space) : undefined;
      snapshot = { ...before, bytes, maxBytes, usage: usage?.byService };
      if (isOver(TRIM_THRESHOLD) && (await trim(space))) return 'more';
      lastEmptyRoundMs = before.atMs;
      return usage?.isComplete === false ? 'more' : undefined;
    },
    async store(message, call, publish) {
      // Other processes may have filled the stream since the last snapshot.
      for (const needsFreshSnapshot of [false, true]) {
        try {
          return await tryPublish(message, call, publish, needsFreshSnapshot);
        } catch (error) {
          if (!isStreamFull(error)) throw error;
        }
      }
      throw streamFullError(parseEventSubject(message.subject).service ?? '');
    },
  };
}

function addBytes(totals: Map<string, number>, service: string, bytes: number): void {
  for (const key of [service, ALL_SERVICES]) totals.set(key, (totals.get(key) ?? 0) + bytes);
}

/** A team's service isn't told of a subscriber outside that team. */
function describeSlowReader(readers: readonly EventReaderProgress[], service: string, teams: Teams): string {
  const { why, subscriber } = findSlowestReader(readers, service) ?? {};
  const team = Object.values(teams).find((candidate) => ownsService(candidate, service));
  const isForeign = team !== undefined && subscriber !== undefined && !ownsService(team, subscriber);
  return `${why === undefined || isForeign ? 'a reader has not taken its events yet' : why}; "colonnade health" shows why`;
}

export class NoRoom extends ColonnadeError {
  constructor(service: string, reason: string) {
    super(
      'bus_unavailable',
      `the stream ${SERVICE_EVENTS_STREAM} is full for ${service}: ${reason}. ${getStreamCapacityAdvice('service_events')}`,
      { reason: 'event_stream_full' },
    );
  }
}
