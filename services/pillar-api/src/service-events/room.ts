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
  /** How far the inbox of each subscriber is. */
  readInboxes(space: StreamSpace): Promise<Reader[]>;
  /** Wakes the job that calls `make`. */
  wake(): void;
  requestBudgetMs: number;
};

/** The space in the stream of services' events. */
export type Room = {
  /** One round of the job: looks at the stream, and removes handled events if space is short. @throws ColonnadeError */
  make(): Promise<NextRound>;
  /**
   * Calls `publish` when the message's service has room. The messages of one service keep their order.
   * @throws ColonnadeError `bus_unavailable` if no room comes within the time of the call; what `publish` throws
   */
  store<T>(message: DurableMessage, call: Call, publish: () => Promise<T>): Promise<T>;
};

/** Below the 70 % at which `health` warns, so that a warning always means events that somebody still needs. */
const TRIM_FROM = 0.65;
const MEASURE_FROM = 0.7;
/** A service may hold so many times the free space: 80 % of the stream if it is alone, and never all that is left. */
const SHARE_OF_FREE = 4;
/** The job looks again when this process has stored such a part of the stream. */
const LOOK_AFTER = 0.02;
const POLL_MS = 50;
/** A service that has had no room for this part of a request's budget is refused without further waiting. */
const PATIENCE = 0.8;
/** What a call keeps for publishing and answering. */
const RESERVE_MS = 750;
/** The server logs each request that its configuration forbids. */
const FORBIDDEN_PAUSE_MS = 60_000;

/** The stream at one moment. */
type Look = {
  atMs: number;
  bytes: number;
  maxBytes: number;
  /** Undefined: not measured, so any service may hold all. */
  usage: Map<string, number> | undefined;
  /** The bytes that this process had finished publishing by then, for each service. */
  finished: Map<string, number>;
};

/** Stands for all services in the counts of bytes. */
const ALL = '*';

export function createRoom({ bus, readInboxes, wake, requestBudgetMs }: RoomParts): Room {
  const measure = createUsageMeter(bus);
  const [begun, finished] = [new Map<string, number>(), new Map<string, number>()];
  const lines = new Map<string, Promise<unknown>>();
  const waitingSince = new Map<string, number>();
  let look: Look | undefined;
  /** When the last round began that has ended without removing anything. */
  let fruitlessMs = Number.NEGATIVE_INFINITY;
  let readers: readonly Reader[] = [];
  let forbidden: { error: ColonnadeError; untilMs: number } | undefined;

  const addedSince = (since: Look, service: string) =>
    (begun.get(service) ?? 0) - (since.finished.get(service) ?? 0);

  // Without a look, or without the right to make room, only the server's own limit holds.
  const fits = (service: string, bytes: number): boolean => {
    if (look === undefined || forbidden !== undefined || look.maxBytes <= 0) return true;
    const held = (look.usage ? (look.usage.get(service) ?? 0) : look.bytes) + addedSince(look, service);
    return held + bytes <= SHARE_OF_FREE * (look.maxBytes - look.bytes - addedSince(look, ALL) - bytes);
  };

  const refusal = (service: string) =>
    new NoRoom(service, forbidden?.error.message ?? whoIsBehind(slowestReader(readers, service)));

  /** @param afterMs an early refusal needs a round that began after this, and made no room */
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
      const isMeasured = isOver(MEASURE_FROM) && look?.usage !== undefined;
      look = { ...before, bytes, maxBytes, usage: isMeasured ? await measure(space) : undefined };
      if (isOver(TRIM_FROM) && (await trim(space))) return 'more';
      // The first measurement reads the whole stream, so it waits until nothing else helps.
      if (isOver(MEASURE_FROM) && !isMeasured && forbidden === undefined) look.usage = await measure(space);
      fruitlessMs = before.atMs;
      return undefined;
    },
    async store(message, call, publish) {
      // Other processes may have filled the stream since the last look.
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

/** The stream has no room for an event of this service. */
export class NoRoom extends ColonnadeError {
  constructor(service: string, why: string) {
    super(
      'bus_unavailable',
      `the stream ${SERVICE_EVENTS_STREAM} is full for ${service}: ${why}. ${adviseMoreSpace('events')}`,
      { reason: 'event_stream_full' },
    );
  }
}
