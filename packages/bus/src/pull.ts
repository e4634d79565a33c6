import { setTimeout as sleep } from 'node:timers/promises';
import {
  ColonnadeError,
  type ConsumerDefinition,
  inboxPrefix,
  readTraceFromHeaders,
  type TraceContext,
} from '@colonnade/contracts';
import { startJob } from '@colonnade/service-kit/jobs';
import { pause } from '@colonnade/service-kit/scheduling';
import { PubHeaders } from '@nats-io/jetstream';
import { createInbox, type Msg, type NatsConnection, nanos } from '@nats-io/transport-node';
import { createStreamOwnerCheck } from './ownership.ts';
import { createPendingPull, type PendingPull, type PullResult } from './pending-pull.ts';
import { fromNatsError } from './wire-error.ts';

/** A message delivered to a durable consumer. */
export type Delivery = {
  readonly seq: number;
  /** The Unix time at which the stream stored the message. */
  readonly storedAtNs: bigint;
  /** The delivery count, starting at 1. */
  readonly tries: number;
  readonly subject: string;
  /** The `Nats-Msg-Id`, which is the same on every delivery. Read lazily from the headers. */
  readonly msgId?: string | undefined;
  /** The publisher's trace context. */
  readonly trace?: TraceContext | undefined;
  readonly payload: Uint8Array;
};

export type PullOptions = {
  maxMessages: number;
  /** Must be at least as large as the largest message, or that message would never be delivered. */
  maxBytes: number;
  /** How long to wait for a first message. */
  waitMs: number;
  /** How long to wait for a full batch after the first message. With 0, take only what is already available. */
  fillMs: number;
  /**
   * Keep filling the batch until at least this long after the pull began. That way a lone message is delivered
   * immediately, while a flood arrives in a few large batches.
   */
  spacingMs?: number;
};

/** Reads a durable consumer one pull at a time, and holds each message until it is answered. */
export type PullReader = AsyncDisposable & {
  /**
   * Returns messages in delivery order, or an empty list on timeout.
   * @throws ColonnadeError `bus_unavailable`, or `misconfigured` if the stream belongs to another application
   */
  pull(options: PullOptions, signal: AbortSignal): Promise<Delivery[]>;
  /** Sends the server the same reply for each message, and releases them. */
  reply(deliveries: readonly Delivery[], body: Uint8Array): void;
  /**
   * Like `reply` for a single message, but waits for the server to confirm.
   * @throws ColonnadeError
   */
  replyAndWait(delivery: Delivery, body: Uint8Array): Promise<void>;
  /** Releases messages without answering, because a later cumulative acknowledgement covers them. */
  release(deliveries: readonly Delivery[]): void;
};

const REPLY_TIMEOUT_MS = 5000;
/** A restarted server forgets pending pulls, so repeat the pull at least this often. */
const MAX_PULL_MS = 5000;
/**
 * The pause after the first message. Its publisher is still responding to its own caller at that point, so waiting
 * avoids competing with it for the CPU.
 */
const PUBLISHER_GRACE_MS = 3;
const HELD_PULL_MS = 1000;
const IN_PROGRESS = Buffer.from('+WPI');
const NAK = Buffer.from('-NAK');

type HeldDelivery = Delivery & { readonly reply: string };

/**
 * Opens a reader that reports held messages to the server as in progress. Disposing of it returns them for redelivery.
 */
export function openPullReader(
  connection: NatsConnection,
  consumer: ConsumerDefinition,
  mayPull?: () => Promise<boolean>,
): PullReader {
  const heldDeliveries = new Set<HeldDelivery>();
  const requester = openPullRequester(connection, consumer, heldDeliveries);
  const checkOwner = createStreamOwnerCheck(connection, consumer.stream);
  // No `logFailure`: publishing fails only on a closed connection, which the next pull reports.
  const heartbeat = startJob({
    everyMs: consumer.ackWaitMs / 3,
    waitsFirst: true,
    run() {
      for (const { reply } of heldDeliveries) connection.publish(reply, IN_PROGRESS);
    },
  });
  const release = (deliveries: readonly Delivery[]) => {
    for (const delivery of deliveries) heldDeliveries.delete(delivery as HeldDelivery);
  };
  return {
    async pull(options, signal) {
      if (connection.isClosed()) throw new ColonnadeError('bus_unavailable', 'the bus is closed');
      await checkOwner(signal);
      while (mayPull !== undefined && !(await mayPull())) {
        if (signal.aborted) return [];
        await pause(HELD_PULL_MS, signal);
      }
      return pullBatch(requester, options, signal);
    },
    release,
    reply(deliveries, body) {
      for (const delivery of deliveries) connection.publish((delivery as HeldDelivery).reply, body);
      release(deliveries);
    },
    async replyAndWait(delivery, body) {
      try {
        await connection.request((delivery as HeldDelivery).reply, body, { timeout: REPLY_TIMEOUT_MS });
      } catch (error) {
        throw fromNatsError(error, `${consumer.stream} ${consumer.durable}`);
      } finally {
        release([delivery]);
      }
    },
    async [Symbol.asyncDispose]() {
      await heartbeat.stop();
      // The last pull may still be open on the server, and would receive the messages that are being returned.
      await requester.close();
      if (connection.isClosed()) return;
      for (const { reply } of heldDeliveries) connection.publish(reply, NAK);
      await connection.flush().catch(() => {});
    },
  };
}

type PullRequester = {
  /** Sends one pull request. A wait of 0 takes what is already available and ignores the signal. */
  send(
    maxMessages: number,
    maxBytes: number,
    waitMs: number,
    signal: AbortSignal,
  ): Promise<PullResult<HeldDelivery>>;
  /** Returns the messages that arrived after their request was abandoned. */
  takeLate(): HeldDelivery[];
  /** Resolves once the server has stopped sending. Messages that were in flight are held. */
  close(): Promise<void>;
};

function openPullRequester(
  connection: NatsConnection,
  consumer: ConsumerDefinition,
  heldDeliveries: Set<HeldDelivery>,
): PullRequester {
  const inbox = createInbox(inboxPrefix(consumer.user));
  const consumerName = `${consumer.stream} ${consumer.durable}`;
  let pendingPull: PendingPull<HeldDelivery> | undefined;
  let lateDeliveries: HeldDelivery[] = [];
  let requestNumber = 0;
  const subscription = connection.subscribe(`${inbox}.*`, {
    callback: (error, message) => {
      if (error !== null) return pendingPull?.fail(fromNatsError(error, consumerName));
      if (message.subject.startsWith(inbox)) return pendingPull?.handleStatus(message);
      const delivery = toDelivery(message);
      heldDeliveries.add(delivery);
      if (pendingPull === undefined) lateDeliveries.push(delivery);
      else pendingPull.addMessage(delivery);
    },
  });
  const statuses = connection.status();
  void (async () => {
    // After a reconnect, the server no longer knows about the request.
    for await (const { type } of statuses) if (type === 'reconnect') pendingPull?.giveUp();
  })();
  return {
    async send(maxMessages, maxBytes, waitMs, signal) {
      requestNumber += 1;
      const replySubject = `${inbox}.${requestNumber}`;
      pendingPull = createPendingPull<HeldDelivery>({
        replySubject,
        maxMessages,
        waitMs,
        consumerName,
        signal: waitMs === 0 ? undefined : signal,
      });
      const waitOptions = waitMs === 0 ? { no_wait: true } : { expires: nanos(waitMs) };
      const options = JSON.stringify({ batch: maxMessages, max_bytes: maxBytes, ...waitOptions });
      try {
        connection.publish(getPullSubject(consumer), options, { reply: replySubject });
        return await pendingPull.ended;
      } finally {
        pendingPull = undefined;
      }
    },
    takeLate() {
      const deliveries = lateDeliveries;
      lateDeliveries = [];
      return deliveries;
    },
    async close() {
      (statuses as AsyncIterable<unknown> & { stop?: () => void }).stop?.();
      await subscription.drain().catch(() => subscription.unsubscribe());
    },
  };
}

/**
 * Takes whatever is available, or waits for a first message. Then keeps filling the batch until it is full or time runs
 * out.
 */
async function pullBatch(
  requester: PullRequester,
  options: PullOptions,
  signal: AbortSignal,
): Promise<Delivery[]> {
  const spacingDeadlineMs = performance.now() + (options.spacingMs ?? 0);
  const deliveries = requester.takeLate();
  if (signal.aborted) return deliveries;
  const countBytesLeft = () =>
    options.maxBytes - deliveries.reduce((sum, { payload }) => sum + payload.length, 0);
  const pullMore = async (maxMessages: number, waitMs: number) => {
    const { messages, end } = await requester.send(maxMessages, countBytesLeft(), waitMs, signal);
    deliveries.push(...messages);
    return end;
  };
  const pullUntil = async (deadlineMs: number, getLimit: () => number) => {
    for (
      let remainingMs = deadlineMs - performance.now();
      remainingMs >= 1;
      remainingMs = deadlineMs - performance.now()
    ) {
      if (getLimit() <= 0 || signal.aborted) return;
      const waitMs = Math.floor(Math.min(remainingMs, MAX_PULL_MS));
      if ((await pullMore(getLimit(), waitMs)) === 'bytes') return;
    }
  };
  const countFreeSlots = () => options.maxMessages - deliveries.length;
  if (countFreeSlots() > 0) await pullMore(countFreeSlots(), 0);
  const wasIdle = deliveries.length === 0;
  await pullUntil(performance.now() + options.waitMs, () => (deliveries.length === 0 ? 1 : 0));
  if (deliveries.length === 0) return deliveries;
  const fillMs = Math.max(options.fillMs, spacingDeadlineMs - performance.now());
  const fillDeadlineMs = performance.now() + fillMs;
  if (wasIdle && countFreeSlots() > 0 && fillMs > 2 * PUBLISHER_GRACE_MS) await sleep(PUBLISHER_GRACE_MS);
  await pullUntil(fillDeadlineMs, countFreeSlots);
  return deliveries;
}

function getPullSubject({ stream, durable }: ConsumerDefinition): string {
  return `$JS.API.CONSUMER.MSG.NEXT.${stream}.${durable}`;
}

/**
 * JetStream encodes a message's metadata in its reply subject (ADR-15): `$JS.ACK`, optionally domain and account,
 * stream, consumer, tries, stream sequence, consumer sequence, time, pending.
 */
function toDelivery(message: Msg): HeldDelivery {
  const reply = message.reply ?? '';
  const tokens = reply.split('.');
  const first = tokens.length >= 11 ? 6 : 4;
  return new HeldMessage(message, reply, {
    tries: Number(tokens[first]),
    seq: Number(tokens[first + 1]),
    storedAtNs: BigInt(tokens[first + 3] ?? 0),
  });
}

/** A class, so that the header getters are not recreated for every message. */
class HeldMessage implements HeldDelivery {
  readonly #message: Msg;
  readonly reply: string;
  readonly seq: number;
  readonly storedAtNs: bigint;
  readonly tries: number;
  readonly subject: string;
  readonly payload: Uint8Array;

  constructor(message: Msg, reply: string, metadata: Pick<HeldDelivery, 'seq' | 'storedAtNs' | 'tries'>) {
    this.#message = message;
    this.reply = reply;
    this.seq = metadata.seq;
    this.storedAtNs = metadata.storedAtNs;
    this.tries = metadata.tries;
    this.subject = message.subject;
    this.payload = message.data;
  }

  get trace(): TraceContext | undefined {
    return readTraceFromHeaders(this.#message.headers);
  }

  get msgId(): string | undefined {
    return this.#message.headers?.get(PubHeaders.MsgIdHdr) || undefined;
  }
}
