import { setTimeout as sleep } from 'node:timers/promises';
import { type Bus, type DurableMessage, isStreamFull, type StreamSpace } from '@colonnade/bus';
import {
  adviseMoreSpace,
  type Call,
  ColonnadeError,
  eventNameOf,
  remainingMs,
  SERVICE_EVENTS_STREAM,
  serviceHooksConsumer,
  toColonnadeError,
} from '@colonnade/contracts';
import type { NextRound } from '@colonnade/service-kit/jobs';
import { type Reader, slowestReader, trimHandled } from './trim.ts';
import { bytesOf, createUsageMeter } from './usage.ts';

export type RoomParts = {
  bus: Pick<Bus, 'readStream' | 'readStreamSpace' | 'trimStream' | 'consumerState'>;
  /** Reads the position of each subscriber's inbox. */
  readInboxes(space: StreamSpace): Promise<Reader[]>;
  /** Wakes the job that calls `make`. */
  wake(): void;
  requestBudgetMs: number;
};

/** Manages the space in the service event stream. */
export type Room = {
  /**
   * Runs one round of the job: checks the stream, and removes handled events if space is short.
   * @throws ColonnadeError
   */
  make(): Promise<NextRound>;
  /**
   * Calls `publish` once there is room for the message's service. Each service's messages stay in order.
   * @throws ColonnadeError `bus_unavailable` if there is no room before the call's deadline, or any error from
   * `publish`
   */
  store<T>(message: DurableMessage, call: Call, publish: () => Promise<T>): Promise<T>;
};

/** Below the 70% at which `health` warns, so that a warning always refers to events that are still needed. */
const TRIM_FROM = 0.65;
const MEASURE_FROM = 0.7;
/**
 * A service may use up to this multiple of the free space. On its own it can fill 80% of the stream, and it can never
 * take all the remaining space.
 */
const SHARE_OF_FREE = 4;
/** The job checks again after this process has filled this fraction of the stream. */
const LOOK_AFTER = 0.02;
const POLL_MS = 50;
/** Once a service has had no room for this fraction of the request budget, it is rejected without waiting. */
const PATIENCE = 0.8;
/** The time reserved for publishing and responding. */
const RESERVE_MS = 750;
/** Back off after a permission error, because the server logs every forbidden request. */
const FORBIDDEN_PAUSE_MS = 60_000;

/** A snapshot of the stream's usage. */
type Look = {
  atMs: number;
  bytes: number;
  maxBytes: number;
  /** Bytes per service. If not measured, each service is assumed to hold the entire contents. */
  usage: Map<string, number> | undefined;
  /** The bytes per service that this process had finished publishing at that time. */
  finished: Map<string, number>;
};

/** The key for the total across all services in the byte counts. */
const ALL = '*';

export function createRoom({ bus, readInboxes, wake, requestBudgetMs }: RoomParts): Room {
  const measure = createUsageMeter(bus);
  const [begun, finished] = [new Map<string, number>(), new Map<string, number>()];
  const lines = new Map<string, Promise<unknown>>();
  const waitingSince = new Map<string, number>();
  let look: Look | undefined;
  /** The start time of the last round that removed nothing. */
  let fruitlessMs = Number.NEGATIVE_INFINITY;
  let readers: readonly Reader[] = [];
  let forbidden: { error: ColonnadeError; untilMs: number } | undefined;

  const addedSince = (since: Look, service: string) =>
    (begun.get(service) ?? 0) - (since.finished.get(service) ?? 0);

  // Without a snapshot, or without permission to trim, only the server's own limit applies.
  const fits = (service: string, bytes: number): boolean => {
    if (look === undefined || forbidden !== undefined || look.maxBytes <= 0) return true;
    const held = (look.usage ? (look.usage.get(service) ?? 0) : look.bytes) + addedSince(look, service);
    return held + bytes <= SHARE_OF_FREE * (look.maxBytes - look.bytes - addedSince(look, ALL) - bytes);
  };

  const refusal = (service: string) =>
    new NoRoom(service, forbidden?.error.message ?? whoIsBehind(slowestReader(readers, service)));

  /**
   * Waits until the stream has room for a service's event.
   * @param afterMs give up early only if a round that began after this time freed no space
   */
  const admit = async (service: string, bytes: number, call: Call, afterMs: number, mustLook: boolean) => {
    const hasLooked = () => look === undefined || look.atMs > afterMs;
    while (!fits(service, bytes) || (mustLook && !hasLooked())) {
      const sinceMs = waitingSince.get(service) ?? performance.now();
      waitingSince.set(service, sinceMs);
      const isHopeless = fruitlessMs > afterMs && performance.now() - sinceMs > requestBudgetMs * PATIENCE;
      if (isHopeless || remainingMs(call) < RESERVE_MS) throw refusal(service);
      wake();
      await sleep(POLL_MS);
    }
    waitingSince.delete(service);
    count(begun, service, bytes);
    if (look === undefined || addedSince(look, ALL) > look.maxBytes * LOOK_AFTER) wake();
  };

  const attempt = async <T>(
    message: DurableMessage,
    call: Call,
    publish: () => Promise<T>,
    mustLook: boolean,
  ) => {
    const { service = '' } = eventNameOf(message.subject);
    const [bytes, cameMs] = [bytesOf(message), performance.now()];
    const turn = Promise.resolve(lines.get(service)).then(() =>
      admit(service, bytes, call, cameMs, mustLook),
    );
    lines.set(
      service,
      turn.catch(() => {}),
    );
    await turn;
    return await publish().finally(() => count(finished, service, bytes));
  };

  const trim = async (space: StreamSpace): Promise<boolean> => {
    if (forbidden !== undefined && performance.now() < forbidden.untilMs) return false;
    const [{ ackedSeq }, inboxes] = await Promise.all([
      bus.consumerState(serviceHooksConsumer),
      readInboxes(space),
    ]);
    readers = [{ why: 'hook-runner has not taken its events yet', handledUntil: () => ackedSeq }, ...inboxes];
    try {
      const hasTrimmed = await trimHandled(bus, space, readers);
      if (hasTrimmed) forbidden = undefined;
      return hasTrimmed;
    } catch (thrown) {
      const error = toColonnadeError(thrown);
      if (error.code === 'forbidden') forbidden = { error, untilMs: performance.now() + FORBIDDEN_PAUSE_MS };
      throw error;
    }
  };

  return {
    async make() {
      const before = { atMs: performance.now(), finished: new Map(finished) };
      const space = await bus.readStreamSpace(SERVICE_EVENTS_STREAM).catch((thrown) => {
        look = undefined;
        throw thrown;
      });
      const { bytes, maxBytes } = space;
      const isOver = (part: number) => maxBytes > 0 && bytes >= maxBytes * part;
      // A new process has no earlier snapshot to apply while it measures.
      look ??= { ...before, bytes, maxBytes, usage: undefined };
      const usage = isOver(MEASURE_FROM) && forbidden === undefined ? await measure(space) : undefined;
      look = { ...before, bytes, maxBytes, usage: usage?.byService };
      if (isOver(TRIM_FROM) && (await trim(space))) return 'more';
      fruitlessMs = before.atMs;
      return usage?.isComplete === false ? 'more' : undefined;
    },
    async store(message, call, publish) {
      // Other processes may have filled the stream since the last snapshot.
      for (const mustLook of [false, true]) {
        try {
          return await attempt(message, call, publish, mustLook);
        } catch (thrown) {
          if (!isStreamFull(thrown)) throw thrown;
        }
      }
      throw refusal(eventNameOf(message.subject).service ?? '');
    },
  };
}

function count(sums: Map<string, number>, service: string, bytes: number): void {
  for (const key of [service, ALL]) sums.set(key, (sums.get(key) ?? 0) + bytes);
}

function whoIsBehind(reader: Reader | undefined): string {
  return `${reader?.why ?? 'a reader has not taken its events yet'}; "colonnade health" shows why`;
}

export class NoRoom extends ColonnadeError {
  constructor(service: string, why: string) {
    super(
      'bus_unavailable',
      `the stream ${SERVICE_EVENTS_STREAM} is full for ${service}: ${why}. ${adviseMoreSpace('service_events')}`,
      { reason: 'event_stream_full' },
    );
  }
}
