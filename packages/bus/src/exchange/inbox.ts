import { addAbortListener } from 'node:events';
import { isDeepStrictEqual } from 'node:util';
import { ColonnadeError } from '@colonnade/contracts';
import { withTimeout } from '@colonnade/service-kit/scheduling';
import { AckPolicy, type JetStreamManager, RetentionPolicy, type StreamInfo } from '@nats-io/jetstream';
import { headers, type NatsConnection, nanos, type Subscription } from '@nats-io/transport-node';
import { undefinedIfNotFound } from '../not-found.ts';
import { describeForeignStream } from '../ownership.ts';
import { supportsBatches } from '../publish-batch.ts';
import { readStream } from '../read-stream.ts';
import { isTimeout } from '../wire-error.ts';
import { getServiceSubjects, INBOX_STREAM_PREFIX } from './config.ts';
import { buildOwnerMetadata, type InboxOwner, mayDeleteInbox, planInboxReuse } from './inbox-owner.ts';
import { type OutgoingEvent, publishEvents } from './publish-events.ts';

export type InboxSettings = {
  replicas: number;
  /** The number of seconds that a subscriber has to acknowledge each attempt. */
  attemptsS: readonly number[];
  getOwner?: () => InboxOwner;
};

export type InboxEvent = { receipt: string; attempt: number; payload: Uint8Array };

/** The connection, stream name and subjects of one service's inbox. */
export type InboxContext = ReturnType<typeof buildInboxContext>;

const REPLY_TIMEOUT_MS = 3000;
const DRAIN_MS = 1000;
/** The server's error code when another process has just created the stream. */
const NAME_IN_USE = 10058;

export const getInboxEventSubject = (service: string): string => `colonnade.inbox.v1.${service}.event`;

/** An inbox is a single stream that holds the events, the dead letters, the fill position and the webhook's state. */
export function buildInboxContext(connection: NatsConnection, manager: JetStreamManager, service: string) {
  const stream = `${INBOX_STREAM_PREFIX}${service}`;
  const subjects = {
    event: getInboxEventSubject(service),
    dead: `colonnade.inbox.v1.${service}.dead`,
    position: `colonnade.inbox.v1.${service}.position`,
    webhook: `colonnade.inbox.v1.${service}.webhook`,
    /** The server's advisory that an event has run out of attempts. */
    exhausted: `$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.${stream}.${service}`,
  };
  return { connection, manager, client: manager.jetstream(), service, stream, subjects };
}

/** Whether Colonnade created a stream on the exchange. The inboxes of every release have had this subject. */
export function isColonnadeInbox({ config: { name, subjects = [] } }: StreamInfo): boolean {
  return (
    name.startsWith(INBOX_STREAM_PREFIX) &&
    subjects.includes(getInboxEventSubject(name.slice(INBOX_STREAM_PREFIX.length)))
  );
}

/** @throws ColonnadeError `conflict` if another application's stream has the inbox's name */
async function findInbox(manager: JetStreamManager, stream: string): Promise<StreamInfo | undefined> {
  const info = await manager.streams.info(stream).catch(undefinedIfNotFound);
  if (info === undefined || isColonnadeInbox(info)) return info;
  throw new ColonnadeError('conflict', `on the exchange, ${describeForeignStream(info.config)}`);
}

/**
 * The server matches an acknowledgment by sequence number alone, so no inbox may reuse the numbers of an earlier one.
 * None takes a million messages a second.
 */
export const pickFirstInboxSeq = (): number => Date.now() * 1000;

/** Leaves an inbox alone if another store created it. */
export async function deleteInbox(
  { manager, stream }: InboxContext,
  { getOwner }: InboxSettings,
): Promise<void> {
  const existing = await findInbox(manager, stream);
  if (existing && mayDeleteInbox(existing.config, getOwner?.())) await manager.streams.delete(stream);
}

/** Creates an inbox or updates its settings. An inbox left by an earlier subscription in this store is deleted first. */
export async function createOrUpdateInbox(
  { connection, manager, service, stream, subjects }: InboxContext,
  subscription: string,
  { replicas, attemptsS, getOwner }: InboxSettings,
): Promise<void> {
  const existing = await findInbox(manager, stream);
  const owner = getOwner?.();
  const metadata = existing && planInboxReuse(existing.config, subscription, owner);
  const updatableConfig = {
    description: subscription,
    subjects: Object.values(subjects),
    num_replicas: Math.max(replicas, existing?.config.num_replicas ?? 1),
    ...(supportsBatches(connection) ? { allow_atomic: true } : {}),
  };
  if (existing === undefined || metadata === undefined) {
    if (existing !== undefined) await manager.streams.delete(stream);
    await manager.streams
      .add({
        name: stream,
        retention: RetentionPolicy.Workqueue,
        allow_direct: true,
        allow_rollup_hdrs: true,
        first_seq: pickFirstInboxSeq(),
        ...updatableConfig,
        metadata: { incarnation: crypto.randomUUID(), ...buildOwnerMetadata(owner, subscription) },
      })
      .catch((error) => {
        if (error.code !== NAME_IN_USE) throw error;
      });
  } else if (
    existing.config.description !== subscription ||
    !isDeepStrictEqual(metadata, existing.config.metadata ?? {}) ||
    existing.config.num_replicas < replicas ||
    (updatableConfig.allow_atomic && !existing.config.allow_atomic) ||
    !existing.config.subjects.includes(subjects.webhook)
  )
    await manager.streams.update(stream, { ...updatableConfig, metadata });
  const backoff = attemptsS.map((seconds) => nanos(seconds * 1000));
  // With a limit, the events that wait for a retry would block all others. The feed bounds the inbox instead.
  const attempts = { backoff, max_deliver: backoff.length, max_ack_pending: -1 };
  if (await manager.consumers.info(stream, service).catch(undefinedIfNotFound)) {
    await manager.consumers.update(stream, service, attempts).catch(explainFailedWrite);
    return;
  }
  await manager.consumers.add(stream, {
    durable_name: service,
    filter_subject: subjects.event,
    ack_policy: AckPolicy.Explicit,
    ...attempts,
  });
}

/** After a failed write, the server still answers questions about a stream, but ignores what is published to it. */
function explainFailedWrite(error: unknown): never {
  if (!isTimeout(error) && !String(error).includes('no space left')) throw error;
  throw new ColonnadeError('unavailable', 'the exchange stores nothing in this inbox', { cause: error });
}

/** The operations that pillar-api uses to fill an inbox. */
export function createInboxWriter({ connection, manager, client, stream, service, subjects }: InboxContext) {
  const findLastMessage = (subject: string) => manager.streams.getMessage(stream, { last_by_subj: subject });
  const readState = async (subject: string) => (await findLastMessage(subject))?.string();
  const writeState = async (subject: string, text: string, replacedSeq?: number) => {
    const rollupHeaders = headers();
    rollupHeaders.set('Nats-Rollup', 'sub');
    if (replacedSeq !== undefined)
      rollupHeaders.set('Nats-Expected-Last-Subject-Sequence', String(replacedSeq));
    return (await client.publish(subject, text, { headers: rollupHeaders }).catch(explainFailedWrite)).seq;
  };
  return {
    /**
     * Returns the inbox's event and dead letter counts, and the subscription it belongs to. Recreating an inbox changes
     * its `incarnation`.
     */
    async readUsage() {
      const [{ state, config }, consumer] = await Promise.all([
        manager.streams.info(stream, { subjects_filter: '>' }),
        manager.consumers.info(stream, service),
      ]);
      const events = state.subjects?.[subjects.event] ?? 0;
      const dead = state.subjects?.[subjects.dead] ?? 0;
      return {
        events,
        /** The events that have never been delivered. */
        untried: Math.min(events, consumer.num_pending),
        unacknowledged: consumer.num_ack_pending,
        dead,
        bytes: state.bytes,
        subscription: config.description,
        incarnation: config.metadata?.incarnation,
      };
    },
    /** Returns the time at which the oldest waiting event entered the inbox. */
    async readOldestAtMs(): Promise<number | undefined> {
      const range = { from: { afterSeq: 0 }, limit: 1, subject: subjects.event };
      return (await readStream(connection, stream, range))[0]?.storedAtMs;
    },
    /** Stores events in order. An ID that repeats within two minutes is stored only once. */
    put: (events: readonly OutgoingEvent[]) =>
      publishEvents({ connection, client }, subjects.event, events).catch(explainFailedWrite),
    readPosition: () => readState(subjects.position),
    /** Reads the position in order to move it. The server refuses `write` once anyone else has written one. */
    async openPosition() {
      const message = await findLastMessage(subjects.position);
      let seq = message?.seq ?? 0;
      return {
        text: message?.string(),
        async write(text: string): Promise<void> {
          seq = await writeState(subjects.position, text, seq);
        },
      };
    },
    readWebhookState: () => readState(subjects.webhook),
    writeWebhookState: async (text: string) => void (await writeState(subjects.webhook, text)),
  };
}

/** A receipt is the end of a reply subject: `attempt.event.delivery.time.pending`. The time is the event's. */
export const parseReceiptSeq = (receipt: string): number => Number(receipt.split('.')[1]);

/** The server finds an event by the second number of its receipt, and ignores a delay without the third. */
export const buildReceipt = (seq: number): string => `0.${seq}.0.0.0`;

/** Draining needs an answer from the server. Without one, the subscription is simply closed. */
function drainBriefly(replies: Subscription): Promise<void> {
  return withTimeout(replies.drain(), DRAIN_MS, () => new Error('no answer')).catch(() =>
    replies.unsubscribe(),
  );
}

/** The operations for subscribers that receive events over HTTP. */
export function createInboxReader(
  { connection, manager, stream, service, subjects }: InboxContext,
  { attemptsS }: InboxSettings,
  hasStayedConnectedSince: (timeMs: number) => boolean,
) {
  const { next, ack } = getServiceSubjects(service);
  /** The inbox is known to have delivered its events up to this one. */
  let deliveredSeq = 0;
  const requeue = (events: readonly InboxEvent[]): void => {
    for (const { receipt } of events) connection.publish(ack.replace('>', receipt), '-NAK');
  };
  const fetch = async (batch: number, waitMs: number, signal?: AbortSignal): Promise<InboxEvent[]> => {
    if (signal?.aborted) return [];
    const request = JSON.stringify(
      waitMs === 0 ? { batch, no_wait: true } : { batch, expires: nanos(waitMs) },
    );
    const reply = `_INBOX.pillar-api.${crypto.randomUUID()}`;
    const replies = connection.subscribe(reply, { max: batch });
    let hasTimedOut = false;
    using _timer = setTimeout(() => {
      hasTimedOut = true;
      replies.unsubscribe();
    }, waitMs + REPLY_TIMEOUT_MS).unref();
    // The server drops a pull that nobody listens to. Draining still receives an event that is already on its way.
    using _abortListener = signal && addAbortListener(signal, () => void drainBriefly(replies));
    connection.publish(next, request, { reply });
    const events: InboxEvent[] = [];
    for await (const message of replies) {
      if (message.headers?.code === 503) throw new Error('the inbox is missing');
      if (!message.reply) break;
      const numbers = message.reply.split('.').slice(-5);
      events.push({ receipt: numbers.join('.'), attempt: Number(numbers[0]), payload: message.data });
    }
    if (hasTimedOut && waitMs === 0 && events.length === 0) throw new Error('the inbox does not answer');
    deliveredSeq = Math.max(deliveredSeq, ...events.map(({ receipt }) => parseReceiptSeq(receipt)));
    if (signal?.aborted) requeue(events.splice(0));
    return events;
  };
  /**
   * If the exchange's folder was rolled back, a receipt's number may now be another event's. That takes a restart, so
   * only the receipts of events from before this connection are compared with the inbox.
   */
  const matchesItsEvent = async (receipt: string): Promise<boolean> => {
    const storedAtMs = Number(receipt.split('.')[3]?.slice(0, -6));
    if (storedAtMs === 0 || hasStayedConnectedSince(storedAtMs)) return true;
    const message = await manager.streams.getMessage(stream, { seq: parseReceiptSeq(receipt) });
    return message?.time.getTime() === storedAtMs;
  };
  /** The server never confirms a receipt for an event that this inbox has not delivered. */
  const keepDelivered = async (receipts: readonly string[]): Promise<string[]> => {
    if (receipts.some((receipt) => parseReceiptSeq(receipt) > deliveredSeq)) {
      const consumer = await manager.consumers.info(stream, service);
      deliveredSeq = Math.max(deliveredSeq, consumer.delivered.stream_seq);
    }
    const delivered = receipts.filter(
      (receipt) => parseReceiptSeq(receipt) >= 1 && parseReceiptSeq(receipt) <= deliveredSeq,
    );
    const matches = await Promise.all(delivered.map(matchesItsEvent));
    return delivered.filter((_, index) => matches[index]);
  };
  const answer = async (
    receipts: readonly string[],
    getAnswer: (receipt: string) => string,
  ): Promise<void> => {
    const send = (receipt: string) =>
      connection.request(ack.replace('>', receipt), getAnswer(receipt), { timeout: REPLY_TIMEOUT_MS });
    await Promise.all((await keepDelivered(receipts)).map(send));
  };
  /** How long the server waits after an attempt. */
  const getAckWaitMs = (attempt: number): number =>
    (attemptsS[Math.min(attempt, attemptsS.length) - 1] ?? 0) * 1000;
  return {
    getAckWaitMs,
    /** Takes the events that are due, or waits up to `waitMs` for the next one. Takes none once `signal` aborts. */
    async take(limit: number, waitMs: number, signal?: AbortSignal) {
      const due = await fetch(limit, 0, signal);
      return due.length > 0 || waitMs === 0 ? due : await fetch(1, waitMs, signal);
    },
    /** Makes events that never reached the subscriber due again at once. The server still counts the attempt. */
    requeue,
    /** Reads the first event after `afterSeq` that was delivered but not acknowledged, without using up an attempt. */
    async peekUnacknowledged(afterSeq: number) {
      const { delivered } = await manager.consumers.info(stream, service);
      const [event] = await readStream(connection, stream, {
        from: { afterSeq },
        limit: 1,
        subject: subjects.event,
      });
      if (event === undefined || event.seq > delivered.stream_seq) return undefined;
      return { seq: event.seq, receipt: buildReceipt(event.seq), attempt: 0, payload: event.payload };
    },
    /** Restarts the acknowledgement timer while the subscriber is still working on the event. */
    extendAckDeadline: (receipt: string) => connection.publish(ack.replace('>', receipt), '+WPI'),
    /** Returns the payload of a delivered event, or undefined if it has left the inbox or become a dead letter. */
    async readDelivered(receipt: string): Promise<Uint8Array | undefined> {
      if ((await keepDelivered([receipt])).length === 0) return undefined;
      const message = await manager.streams.getMessage(stream, { seq: parseReceiptSeq(receipt) });
      return message?.subject === subjects.event ? message.data : undefined;
    },
    acknowledge: (receipts: readonly string[]) => answer(receipts, () => '+ACK'),
    /** Ends the current attempt of each event after `delayMs`, whether that is sooner or later than usual. */
    delay: (receipts: readonly string[], delayMs: number) =>
      answer(receipts, (receipt) => {
        // The server adds the difference between this attempt's wait and the first's. It accepts a negative delay.
        const offsetMs = getAckWaitMs(Number.parseInt(receipt, 10)) - getAckWaitMs(1);
        return `-NAK ${delayMs - offsetMs}ms`;
      }),
  };
}

export type InboxReader = ReturnType<typeof createInboxReader>;
