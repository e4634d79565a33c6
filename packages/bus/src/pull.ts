import { setTimeout as delay } from 'node:timers/promises';
import {
  ColonnadeError,
  type ConsumerDefinition,
  inboxPrefix,
  type TraceContext,
  traceOfHeaders,
} from '@colonnade/contracts';
import { startJob } from '@colonnade/service-kit/jobs';
import { PubHeaders } from '@nats-io/jetstream';
import { createInbox, type Msg, type NatsConnection, nanos } from '@nats-io/transport-node';
import { createOwnerCheck } from './ownership.ts';
import { createPullWait, type PullResult, type PullWait } from './pull-wait.ts';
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
  /** Sends the server the same answer for each message, and releases them. */
  answer(deliveries: readonly Delivery[], body: Uint8Array): void;
  /**
   * Like `answer` for a single message, but waits for the server to confirm.
   * @throws ColonnadeError
   */
  answerAndWait(delivery: Delivery, body: Uint8Array): Promise<void>;
  /** Releases messages without answering, because a later cumulative acknowledgement covers them. */
  release(deliveries: readonly Delivery[]): void;
};

const ANSWER_MS = 5000;
/** A restarted server forgets pending pulls, so repeat the pull at least this often. */
const LONGEST_PULL_MS = 5000;
/**
 * The pause after the first message. Its publisher is still responding to its own caller at that point, so waiting
 * avoids competing with it for the CPU.
 */
const PUBLISHER_MS = 3;
const WORKING = Buffer.from('+WPI');
const NAK = Buffer.from('-NAK');

type Held = Delivery & { readonly reply: string };

/**
 * Opens a reader that reports held messages to the server as in progress. Disposing of it returns them for redelivery.
 */
export function openPullReader(connection: NatsConnection, consumer: ConsumerDefinition): PullReader {
  const held = new Set<Held>();
  const requests = openRequests(connection, consumer, held);
  const checkOwner = createOwnerCheck(connection, consumer.stream);
  // No `logFailure`: publishing fails only on a closed connection, which the next pull reports.
  const heartbeat = startJob({
    everyMs: consumer.ackWaitMs / 3,
    waitsFirst: true,
    run() {
      for (const { reply } of held) connection.publish(reply, WORKING);
    },
  });
  const release = (deliveries: readonly Delivery[]) => {
    for (const one of deliveries) held.delete(one as Held);
  };
  return {
    async pull(options, signal) {
      if (connection.isClosed()) throw new ColonnadeError('bus_unavailable', 'the bus is closed');
      await checkOwner(signal);
      return pullBatch(requests, options, signal);
    },
    release,
    answer(deliveries, body) {
      for (const one of deliveries) connection.publish((one as Held).reply, body);
      release(deliveries);
    },
    async answerAndWait(delivery, body) {
      try {
        await connection.request((delivery as Held).reply, body, { timeout: ANSWER_MS });
      } catch (thrown) {
        throw fromNatsError(thrown, `${consumer.stream} ${consumer.durable}`);
      } finally {
        release([delivery]);
      }
    },
    async [Symbol.asyncDispose]() {
      await heartbeat.stop();
      // The last pull may still be open on the server, and would receive the messages that are being returned.
      await requests.close();
      if (connection.isClosed()) return;
      for (const { reply } of held) connection.publish(reply, NAK);
      await connection.flush().catch(() => {});
    },
  };
}

type Requests = {
  /** Sends one pull request. A wait of 0 takes what is already available and ignores the signal. */
  ask(room: number, maxBytes: number, waitMs: number, signal: AbortSignal): Promise<PullResult<Held>>;
  /** Returns the messages that arrived after their request was abandoned. */
  takeLate(): Held[];
  /** Resolves once the server has stopped sending. Messages that were in flight are held. */
  close(): Promise<void>;
};

function openRequests(connection: NatsConnection, consumer: ConsumerDefinition, held: Set<Held>): Requests {
  const inbox = createInbox(inboxPrefix(consumer.user));
  const what = `${consumer.stream} ${consumer.durable}`;
  let wait: PullWait<Held> | undefined;
  let late: Held[] = [];
  let turn = 0;
  const subscription = connection.subscribe(`${inbox}.*`, {
    callback: (error, message) => {
      if (error !== null) return wait?.fail(fromNatsError(error, what));
      if (message.subject.startsWith(inbox)) return wait?.status(message);
      const delivery = readDelivery(message);
      held.add(delivery);
      if (wait === undefined) late.push(delivery);
      else wait.take(delivery);
    },
  });
  const statuses = connection.status();
  void (async () => {
    // After a reconnect, the server no longer knows about the request.
    for await (const { type } of statuses) if (type === 'reconnect') wait?.giveUp();
  })();
  return {
    async ask(room, maxBytes, waitMs, signal) {
      turn += 1;
      const token = `${inbox}.${turn}`;
      wait = createPullWait<Held>({ token, room, waitMs, what, signal: waitMs === 0 ? undefined : signal });
      const times = waitMs === 0 ? { no_wait: true } : { expires: nanos(waitMs) };
      const options = JSON.stringify({ batch: room, max_bytes: maxBytes, ...times });
      try {
        connection.publish(nextSubject(consumer), options, { reply: token });
        return await wait.ended;
      } finally {
        wait = undefined;
      }
    },
    takeLate() {
      const taken = late;
      late = [];
      return taken;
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
async function pullBatch(requests: Requests, options: PullOptions, signal: AbortSignal): Promise<Delivery[]> {
  const spacedMs = performance.now() + (options.spacingMs ?? 0);
  const taken = requests.takeLate();
  if (signal.aborted) return taken;
  const bytesLeft = () => options.maxBytes - taken.reduce((sum, { payload }) => sum + payload.length, 0);
  const more = async (room: number, waitMs: number) => {
    const { messages, end } = await requests.ask(room, bytesLeft(), waitMs, signal);
    taken.push(...messages);
    return end;
  };
  const waitUntil = async (untilMs: number, room: () => number) => {
    for (let left = untilMs - performance.now(); left >= 1; left = untilMs - performance.now()) {
      if (room() <= 0 || signal.aborted) return;
      const waitMs = Math.floor(Math.min(left, LONGEST_PULL_MS));
      if ((await more(room(), waitMs)) === 'bytes') return;
    }
  };
  const room = () => options.maxMessages - taken.length;
  if (room() > 0) await more(room(), 0);
  const wasIdle = taken.length === 0;
  await waitUntil(performance.now() + options.waitMs, () => (taken.length === 0 ? 1 : 0));
  if (taken.length === 0) return taken;
  const fillMs = Math.max(options.fillMs, spacedMs - performance.now());
  const filledMs = performance.now() + fillMs;
  if (wasIdle && room() > 0 && fillMs > 2 * PUBLISHER_MS) await delay(PUBLISHER_MS);
  await waitUntil(filledMs, room);
  return taken;
}

function nextSubject({ stream, durable }: ConsumerDefinition): string {
  return `$JS.API.CONSUMER.MSG.NEXT.${stream}.${durable}`;
}

/**
 * JetStream encodes a message's metadata in its reply subject (ADR-15): `$JS.ACK`, optionally domain and account,
 * stream, consumer, tries, stream sequence, consumer sequence, time, pending.
 */
function readDelivery(message: Msg): Held {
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
class HeldMessage implements Held {
  readonly #message: Msg;
  readonly reply: string;
  readonly seq: number;
  readonly storedAtNs: bigint;
  readonly tries: number;
  readonly subject: string;
  readonly payload: Uint8Array;

  constructor(message: Msg, reply: string, told: Pick<Held, 'seq' | 'storedAtNs' | 'tries'>) {
    this.#message = message;
    this.reply = reply;
    this.seq = told.seq;
    this.storedAtNs = told.storedAtNs;
    this.tries = told.tries;
    this.subject = message.subject;
    this.payload = message.data;
  }

  get trace(): TraceContext | undefined {
    return traceOfHeaders(this.#message.headers);
  }

  get msgId(): string | undefined {
    return this.#message.headers?.get(PubHeaders.MsgIdHdr) || undefined;
  }
}
