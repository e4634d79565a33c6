import {
  AUDIT_ANCHOR_STREAM,
  type AUDIT_DEAD_STREAM,
  type AuditAnchor,
  type CallContext,
  type DeadLetter,
  decode,
  type Endpoint,
  type EVENTS_DEAD_STREAM,
  HEADER_HOOKS_SUCCEEDED,
  zAuditAnchor,
  zDeadLetter,
} from '@colonnade/contracts';
import { jetstreamManager, type StoredMsg } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import type { z } from 'zod';
import { findStalledStreams } from './ack-tracker.ts';
import { type BusOptions, openConnection } from './connect.ts';
import { requireColonnadeStream } from './ownership.ts';
import { listServices, type ServiceInstance, WAIT_MS } from './processes.ts';
import { callEndpoint } from './request.ts';
import { createReplyCipher } from './sealed-reply.ts';
import {
  type ConsumerLag,
  INSPECT_TIMEOUT_MS,
  ignoreNotFound,
  listConsumers,
  listStreams,
  type StreamStatus,
} from './stream-status.ts';
import { type BusSnapshot, takeBusSnapshot } from './survey.ts';
import { collectVitals } from './vitals.ts';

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

const READ_CONCURRENCY = 64;

/**
 * Connects as `operator`. Someone is waiting for the result, so `timeoutMs` defaults to just five seconds.
 * @throws ColonnadeError `bus_unavailable`
 */
export async function connectInspector(options: Omit<BusOptions, 'user'>): Promise<Inspector> {
  const { timeoutMs = INSPECT_TIMEOUT_MS } = options;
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
