import { setTimeout as sleep } from 'node:timers/promises';
import {
  AUDIT_ANCHOR_STREAM,
  type AUDIT_DEAD_STREAM,
  type AuditAnchor,
  type CallContext,
  ColonnadeError,
  type DeadLetter,
  decode,
  type Endpoint,
  type EVENTS_DEAD_STREAM,
  HEADER_HOOKS_SUCCEEDED,
  POSSIBLE_CONSUMERS,
  POSSIBLE_STREAMS,
  type Vitals,
  zAuditAnchor,
  zDeadLetter,
} from '@colonnade/contracts';
import { jetstreamManager, type StoredMsg } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import type { z } from 'zod';
import { findStalledStreams } from './ack-tracker.ts';
import { type BusOptions, openConnection } from './connect.ts';
import { findServerNames, readDeployMetadata } from './deploy-metadata.ts';
import { isNotFound } from './not-found.ts';
import { isColonnadeStream, requireColonnadeStream } from './ownership.ts';
import { listServices, type Processes, type ServiceInstance, startRollCall, WAIT_MS } from './processes.ts';
import { findUnreachableReplicas } from './replicas.ts';
import { callEndpoint } from './request.ts';
import { createReplyCipher } from './sealed-reply.ts';
import { collectVitals } from './vitals.ts';
import { fromNatsError } from './wire-error.ts';

export type StreamStatus = {
  name: string;
  messages: number;
  bytes: number;
  maxBytes: number;
  firstSeq: number;
  lastSeq: number;
  /** The Unix time at which the oldest remaining message was stored. */
  firstAtMs: number;
  /** The Unix time at which the last message was stored. */
  lastAtMs: number;
  /** The current time on the clock that set those two. */
  seenAtMs: number;
  /** `copies` is the number of servers that should hold the stream, and `behind` names the unreachable ones. */
  copies: number;
  behind: string[];
};

export type ConsumerLag = {
  stream: string;
  name: string;
  /**
   * `pending` counts undelivered messages, `unacknowledged` counts delivered ones, and `readers` counts waiting pull
   * requests.
   */
  pending: number;
  unacknowledged: number;
  readers: number;
  redelivered: number;
  /** Every message up to this one is acknowledged. */
  handledSeq: number;
};

export type BusSnapshot = Processes & {
  /** The span within which all the vitals were read. */
  vitalsWindowMs: number;
  streams: StreamStatus[];
  consumers: ConsumerLag[];
  notes: Awaited<ReturnType<typeof readDeployMetadata>>;
  storageFailure: string | undefined;
};

export type Surveyor = (isConclusive?: (snapshot: BusSnapshot) => boolean) => Promise<BusSnapshot>;

type DeadLetterStream = typeof AUDIT_DEAD_STREAM | typeof EVENTS_DEAD_STREAM;

export type StoredDeadLetter = {
  letter: DeadLetter;
  /**
   * For an audit record, the backend that rejected it: `file`, `webhook` or `ingest`. For an event, the service that
   * sent it.
   */
  source: string;
  /** RFC 3339. */
  storedAt: string;
  /** True if the letter is not a failure, but a note that the event's hooks eventually succeeded. */
  hooksSucceeded: boolean;
};

/** Gives an operator read-only access to services, streams, consumers, audit anchors and dead letters. */
export type Inspector = AsyncDisposable & {
  /** Lists the services that answer within `waitMs`, which defaults to one second. */
  listServices(waitMs?: number): Promise<ServiceInstance[]>;
  /** Lists the streams, and names those that NATS has stopped writing to. Takes one second. */
  readStorage(): Promise<{ streams: StreamStatus[]; stalledStreams: string[] }>;
  /** Lists the expected streams that exist. */
  listStreams(): Promise<StreamStatus[]>;
  listConsumers(): Promise<ConsumerLag[]>;
  /** Takes the snapshot that the health checks read. */
  survey(): Promise<BusSnapshot>;
  readAnchors(): Promise<AuditAnchor[]>;
  /**
   * Calls an endpoint that the operator has access to.
   * @throws ColonnadeError, like `Bus.request`
   */
  request<Req extends z.ZodType, Res extends z.ZodType>(
    endpoint: Endpoint<Req, Res>,
    message: z.output<Req>,
    call: CallContext,
  ): Promise<z.output<Res>>;
  /** Yields rejected audit records or rejected service events, oldest first. */
  readDeadLetters(stream: DeadLetterStream): AsyncIterable<StoredDeadLetter>;
};

const CONNECT_TIMEOUT_MS = 5000;
const READ_CONCURRENCY = 64;
/**
 * The maximum number of times to check the consumers within WAIT_MS. One check is not enough, because a reader appears
 * to be absent between pulls.
 */
const MAX_POLLS = 10;
const POLL_INTERVAL_MS = 80;

/**
 * Connects as `operator`. Someone is waiting for the result, so `timeoutMs` defaults to just five seconds.
 * @throws ColonnadeError `bus_unavailable`
 */
export async function connectInspector(options: Omit<BusOptions, 'user'>): Promise<Inspector> {
  const { timeoutMs = CONNECT_TIMEOUT_MS } = options;
  const connection = await openConnection({ ...options, timeoutMs, user: 'operator' });
  return {
    listServices: (waitMs) => listServices(connection, waitMs),
    async readStorage() {
      const vitals = await collectVitals(connection, WAIT_MS);
      const streams = await listStreams(connection, timeoutMs);
      return { streams, stalledStreams: findStalledStreams(streams, vitals) };
    },
    listStreams: () => listStreams(connection, timeoutMs),
    listConsumers: () => listConsumers(connection, timeoutMs),
    survey: () => takeBusSnapshot(connection),
    readAnchors: () => readAnchors(connection),
    request: (endpoint, message, call) =>
      callEndpoint(connection, endpoint, message, call, createReplyCipher()),
    readDeadLetters: (stream) => readDeadLetters(connection, stream),
    [Symbol.asyncDispose]: () => connection.close(),
  };
}

/**
 * Takes a snapshot of the services, their vitals, the streams and their readers. Takes one second. If the services
 * answer but a stream does not, as during an election, `storageFailure` says why and the lists from JetStream may be empty.
 * @param early gets a snapshot sooner, if exactly the expected processes answer and the streams are in order
 * @throws ColonnadeError `bus_unavailable`, `unavailable`
 */
async function takeBusSnapshot(
  connection: NatsConnection,
  early?: { expected: Processes; deliver(snapshot: BusSnapshot): void },
): Promise<BusSnapshot> {
  const errors: ColonnadeError[] = [];
  const withFallback = <T>(promise: Promise<T>, fallback: NoInfer<T>) =>
    promise.catch((error: unknown) => {
      if (!(error instanceof ColonnadeError)) throw error;
      errors.push(error);
      return fallback;
    });
  const startMs = performance.now();
  const rollCall = early && startRollCall(early.expected);
  const storage = Promise.all([
    withFallback(listStreams(connection), []),
    withFallback(listConsumers(connection), []),
    withFallback(readDeployMetadata(connection), {
      lastBackup: undefined,
      certificates: [],
      placement: [],
      minimums: {},
    }),
  ]);
  const deliverEarly = async () => {
    const [[, consumers, notes]] = await Promise.all([storage, rollCall?.answered]);
    const streams = await listStreams(connection);
    const processes = rollCall?.readIfExpected();
    if (!processes || errors.length > 0 || streams.some(({ behind }) => behind.length > 0)) return;
    const vitalsWindowMs = performance.now() - startMs;
    early?.deliver({ ...processes, vitalsWindowMs, streams, consumers, notes, storageFailure: undefined });
  };
  // The full snapshot repeats each read, and reports its failure.
  if (early) deliverEarly().catch(() => {});
  const [services, firstVitals, [streamsBefore, consumers, notes]] = await Promise.all([
    listServices(connection, WAIT_MS, rollCall?.noteServices),
    collectTimedVitals(connection, rollCall?.noteVitals),
    storage,
  ]);
  // Vitals take longer than a ping, so give a busy process a second chance. Standbys answer no pings.
  const active = firstVitals.vitals.filter((report) => report.hook_runner?.role !== 'standby');
  const secondVitals = active.length < services.length ? await collectTimedVitals(connection) : firstVitals;
  const bestVitals = secondVitals.vitals.length > firstVitals.vitals.length ? secondVitals : firstVitals;
  const streamsAfter = errors.length > 0 ? [] : await withFallback(listStreams(connection), []);
  const [firstError] = errors;
  // Not even the caller's own service answered, so the connection is at fault.
  if (firstError !== undefined && services.length === 0) throw firstError;
  // A new leader has not heard from its peers yet, so a copy only counts as lost if it is still unreachable a second
  // later.
  const listPreviouslyBehind = (name: string) =>
    streamsBefore.find((stream) => stream.name === name)?.behind ?? [];
  const streams = streamsAfter.map((stream) => ({
    ...stream,
    behind: stream.behind.filter((server) => listPreviouslyBehind(stream.name).includes(server)),
  }));
  return { services, ...bestVitals, streams, consumers, notes, storageFailure: firstError?.message };
}

/**
 * Returns a function that takes snapshots. If the processes of the last survey all answer and `isConclusive` accepts
 * the result, the caller doesn't wait out the second. The survey itself always does, so the next one expects a new
 * process even if it is slow.
 */
export function createSurveyor(connection: NatsConnection): Surveyor {
  let expected: Processes | undefined;
  return (isConclusive) =>
    new Promise((resolve, reject) => {
      const deliver = (snapshot: BusSnapshot) => isConclusive?.(snapshot) && resolve(snapshot);
      takeBusSnapshot(connection, expected && isConclusive && { expected, deliver }).then((snapshot) => {
        expected = snapshot;
        resolve(snapshot);
      }, reject);
    });
}

async function collectTimedVitals(connection: NatsConnection, onProgress?: (vitals: Vitals[]) => void) {
  const startMs = performance.now();
  const vitals = await collectVitals(connection, WAIT_MS, onProgress);
  return { vitals, vitalsWindowMs: performance.now() - startMs };
}

async function listStreams(
  connection: NatsConnection,
  timeout = CONNECT_TIMEOUT_MS,
): Promise<StreamStatus[]> {
  const manager = await jetstreamManager(connection, { checkAPI: false, timeout });
  const requests = POSSIBLE_STREAMS.map((name) => manager.streams.info(name).catch(ignoreNotFound(name)));
  const infos = (await Promise.all(requests)).flatMap((info) =>
    info && isColonnadeStream(info.config) ? [info] : [],
  );
  const servers = findServerNames(infos);
  return infos.map((info) => {
    const { messages, bytes, first_seq: firstSeq, last_seq: lastSeq } = info.state;
    return {
      name: info.config.name,
      copies: info.config.num_replicas,
      behind: findUnreachableReplicas(info, servers),
      messages,
      bytes,
      maxBytes: info.config.max_bytes,
      firstSeq,
      lastSeq,
      firstAtMs: Math.max(0, Date.parse(info.state.first_ts)),
      lastAtMs: Math.max(0, Date.parse(info.state.last_ts)),
      seenAtMs: info.ts === undefined ? Date.now() : Date.parse(info.ts),
    };
  });
}

async function listConsumers(
  connection: NatsConnection,
  timeout = CONNECT_TIMEOUT_MS,
): Promise<ConsumerLag[]> {
  const lagByKey = new Map<string, ConsumerLag>();
  for (let poll = 1; ; poll++) {
    for (const consumer of await readConsumerLags(connection, timeout)) {
      const key = `${consumer.stream}/${consumer.name}`;
      if (!lagByKey.get(key)?.readers) lagByKey.set(key, consumer);
    }
    const consumers = [...lagByKey.values()];
    if (poll === MAX_POLLS || consumers.every(({ readers }) => readers > 0)) return consumers;
    await sleep(POLL_INTERVAL_MS);
  }
}

async function readConsumerLags(connection: NatsConnection, timeout: number): Promise<ConsumerLag[]> {
  const manager = await jetstreamManager(connection, { checkAPI: false, timeout });
  const requests = POSSIBLE_CONSUMERS.map(async ({ stream, durable: name }): Promise<ConsumerLag[]> => {
    const info = await manager.consumers.info(stream, name).catch(ignoreNotFound(name));
    if (info === undefined) return [];
    const { num_pending: pending, num_ack_pending: unacknowledged, num_waiting: readers } = info;
    const redelivered = info.num_redelivered;
    const handledSeq = info.ack_floor.stream_seq;
    return [{ stream, name, pending, unacknowledged, readers, redelivered, handledSeq }];
  });
  return (await Promise.all(requests)).flat();
}

/** Turns "not found" into undefined, and rethrows any other failure. */
function ignoreNotFound(label: string): (error: unknown) => undefined {
  return (error) => {
    if (isNotFound(error)) return undefined;
    throw fromNatsError(error, label);
  };
}

async function readAnchors(connection: NatsConnection): Promise<AuditAnchor[]> {
  const messages = await Array.fromAsync(readStream(connection, AUDIT_ANCHOR_STREAM));
  return messages.map(({ data }) => decode(zAuditAnchor, data));
}

async function* readDeadLetters(
  connection: NatsConnection,
  stream: DeadLetterStream,
): AsyncGenerator<StoredDeadLetter> {
  for await (const { data, subject, time, header } of readStream(connection, stream)) {
    yield {
      letter: decode(zDeadLetter, data),
      source: subject.split('.').at(-1) ?? '',
      storedAt: time.toISOString(),
      hooksSucceeded: header.has(HEADER_HOOKS_SUCCEEDED),
    };
  }
}

/** Yields a stream's messages, oldest first, or nothing if the stream does not exist. */
async function* readStream(connection: NatsConnection, stream: string): AsyncGenerator<StoredMsg> {
  const manager = await jetstreamManager(connection, { checkAPI: false });
  const info = await manager.streams.info(stream).catch(ignoreNotFound(stream));
  if (info === undefined) return;
  const { first_seq: first, last_seq: last } = requireColonnadeStream(info).state;
  for (let from = Math.max(first, 1); from <= last; from += READ_CONCURRENCY) {
    const until = Math.min(last, from + READ_CONCURRENCY - 1);
    const seqs = Array.from({ length: until - from + 1 }, (_, i) => from + i);
    const messages = await Promise.all(
      seqs.map((seq) => manager.direct.getMessage(stream, { seq }).catch(ignoreNotFound(stream))),
    );
    for (const message of messages) if (message) yield message;
  }
}
