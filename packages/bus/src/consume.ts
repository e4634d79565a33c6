import { ColonnadeError, type ConsumerDefinition, toColonnadeError } from '@colonnade/contracts';
import { type BackoffOptions, computeBackoffMs } from '@colonnade/service-kit/backoff';
import type { FlowHealthRecorder } from '@colonnade/service-kit/flow';
import { pause } from '@colonnade/service-kit/scheduling';
import { type ConsumerInfo, jetstreamManager, type StreamInfo } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { createHeldDeliveries } from './held-deliveries.ts';
import { isNotFound } from './not-found.ts';
import { type Delivery, openPullReader, type PullOptions, type PullReader } from './pull.ts';
import { CONTINUED_STREAM_KEY } from './read-stream.ts';
import { fromNatsError } from './wire-error.ts';

/**
 * The outcome of handling a message. Use `poison` only if the message provably can never succeed; its dead letter is
 * stored before the message is dropped. When in doubt, use `retry`.
 */
export type MessageVerdict =
  | { kind: 'done' }
  | { kind: 'poison'; publishDeadLetter: () => Promise<void> }
  /** The message is not due yet and will be redelivered. This is not an error. */
  | { kind: 'later'; delayMs: number }
  /** The message waits for earlier ones. It stays in memory, space permitting, and is part of the next batch. */
  | { kind: 'hold' }
  | { kind: 'retry'; error: unknown };

export const DONE_VERDICT: MessageVerdict = { kind: 'done' };

export type ConsumerState = {
  /** Every message up to this sequence number is acknowledged. */
  ackedSeq: number;
  /** The last message that any reader has received. */
  deliveredSeq: number;
  /** The number of messages that are undelivered or unacknowledged. */
  waiting: number;
  stream: {
    created: string;
    firstSeq: number;
    lastSeq: number;
    /** The number of messages still stored. Their sequence numbers may not be contiguous. */
    messages: number;
    bytes: number;
    maxBytes: number;
  };
};

export type ConsumeOptions = {
  /** Asked before each pull, which waits until the answer is true. An error counts as a failed pull. */
  mayPull?: () => Promise<boolean>;
  /** Returns the limits for the next batch. Called before each pull. */
  pull: () => PullOptions;
  /**
   * Whether the server must confirm each batch's acknowledgement. The next batch is handled in the meantime, but is not
   * acknowledged until then.
   */
  confirm: boolean;
  /**
   * Handles a batch in stream order and returns one verdict per message, in the same order. Throwing retries the whole
   * batch. There is no time limit, because the reader keeps telling the server that the messages are in progress.
   */
  handle: (batch: readonly Delivery[], signal: AbortSignal) => Promise<readonly MessageVerdict[]>;
  /** Called when a batch fails and will be redelivered, or when the bus cannot be read. */
  onFailure: (error: ColonnadeError, attempt: number) => void;
};

export const CONSUMER_BACKOFF: BackoffOptions = { firstMs: 200, maxMs: 5000, jitter: [0.5, 1] };
export const ACK_BODY = Buffer.from('+ACK');
const TERM = Buffer.from('+TERM');
/** Held messages go to the handler this often, even if nothing else arrives. */
const HELD_RECHECK_MS = 250;

/**
 * Reads a durable consumer until the signal is aborted, prefetching the next batch while the current one is handled. On
 * abort, the current batch is finished and the prefetched one is returned to the server for the next reader.
 */
export async function consume(
  connection: NatsConnection,
  consumer: ConsumerDefinition,
  options: ConsumeOptions,
  signal: AbortSignal,
  flow: FlowHealthRecorder | undefined,
): Promise<void> {
  await using reader = openPullReader(connection, consumer, options.mayPull);
  let failures = 0;
  const reportAndBackOff = async (error: unknown, tookMs?: number) => {
    failures += 1;
    flow?.recordFailure(error, CONSUMER_BACKOFF.maxMs, tookMs);
    options.onFailure(toColonnadeError(error), failures);
    await pause(computeBackoffMs(failures, CONSUMER_BACKOFF), signal);
  };
  const held = createHeldDeliveries(3 * consumer.ackWaitMs);
  const pullNext = () => prefetch(reader, options, held.isEmpty() ? Infinity : HELD_RECHECK_MS, signal);
  let next: ReturnType<typeof prefetch> | undefined;
  let confirmation: Promise<unknown> = Promise.resolve();
  while (!signal.aborted) {
    const fetched = await (next ?? pullNext());
    // While messages are held, there may be no room for another batch.
    next = held.isEmpty() ? pullNext() : undefined;
    if ('error' in fetched) {
      await reportAndBackOff(fetched.error);
      continue;
    }
    const { batch, obsolete } = held.mergeInto(fetched.batch);
    // If the stream still has one of these, it is redelivered after `ackWaitMs`.
    reader.release(obsolete);
    const startMs = performance.now();
    const { done, waiting, error } = await handleBatch(reader, consumer, options, batch, failures, signal);
    const surplus = held.keep(waiting, done.length > 0);
    reader.reply(surplus, buildNakBody(consumer.ackWaitMs));
    // This runs for an empty batch too, or a missing confirmation would go unnoticed.
    const confirmationError = await confirmation;
    confirmation = acknowledge(reader, consumer, options.confirm, done).catch(
      (ackError: unknown) => ackError,
    );
    const failure = error ?? confirmationError;
    if (failure !== undefined) await reportAndBackOff(failure, performance.now() - startMs);
    else if (batch.length > 0) {
      failures = 0;
      if (done.length > 0) flow?.recordRecovery();
    }
    // After this long, the server sends the messages of a crashed reader before any others.
    if (surplus.length > 0) await pause(consumer.ackWaitMs, signal);
  }
  await confirmation;
  await next;
}

/** Never rejects, because the pull runs in the background while the previous batch is being handled. */
function prefetch(
  reader: PullReader,
  options: ConsumeOptions,
  maxWaitMs: number,
  signal: AbortSignal,
): Promise<{ batch: Delivery[] } | { error: unknown }> {
  const limits = options.pull();
  return reader.pull({ ...limits, waitMs: Math.min(limits.waitMs, maxWaitMs) }, signal).then(
    (batch) => ({ batch }),
    (error: unknown) => ({ error }),
  );
}

/** @returns the messages to acknowledge, those to hold, and the error if part of the batch must be retried */
async function handleBatch(
  reader: PullReader,
  consumer: ConsumerDefinition,
  options: ConsumeOptions,
  batch: readonly Delivery[],
  failures: number,
  signal: AbortSignal,
): Promise<{ done: readonly Delivery[]; waiting: readonly Delivery[]; error: unknown }> {
  if (batch.length === 0) return { done: [], waiting: [], error: undefined };
  const verdicts = await options
    .handle(batch, signal)
    .catch((error: unknown) => batch.map((): MessageVerdict => ({ kind: 'retry', error })));
  const done: Delivery[] = [];
  const waiting: Delivery[] = [];
  let blocked: MessageVerdict | undefined;
  let firstError: unknown;
  for (const [i, delivery] of batch.entries()) {
    // A cumulative acknowledgement would also cover an earlier message that must be redelivered.
    const verdict: MessageVerdict = blocked ?? (await settlePoison(verdicts[i] ?? buildMissingVerdict()));
    if (verdict.kind === 'done') {
      done.push(delivery);
    } else if (verdict.kind === 'poison') {
      // With cumulative acknowledgements, a later one covers this message too.
      if (consumer.ack === 'explicit') reader.reply([delivery], TERM);
      else done.push(delivery);
    } else if (verdict.kind === 'hold') {
      waiting.push(delivery);
      if (consumer.ack === 'all') blocked = verdict;
    } else {
      if (verdict.kind === 'retry') firstError ??= verdict.error;
      const delayMs =
        verdict.kind === 'later'
          ? verdict.delayMs
          : computeBackoffMs(failures + delivery.tries, CONSUMER_BACKOFF);
      reader.reply([delivery], buildNakBody(delayMs));
      if (consumer.ack === 'all') blocked = verdict;
    }
  }
  return { done, waiting, error: firstError };
}

/** Turns a poison verdict into a retry if the dead letter cannot be stored. */
async function settlePoison(verdict: MessageVerdict): Promise<MessageVerdict> {
  if (verdict.kind !== 'poison') return verdict;
  try {
    await verdict.publishDeadLetter();
    return verdict;
  } catch (error) {
    return { kind: 'retry', error };
  }
}

function buildMissingVerdict(): MessageVerdict {
  return {
    kind: 'retry',
    error: new ColonnadeError('internal', 'a handler neither acknowledged nor refused a message'),
  };
}

async function acknowledge(
  reader: PullReader,
  consumer: ConsumerDefinition,
  confirm: boolean,
  done: readonly Delivery[],
): Promise<void> {
  const last = done.at(-1);
  if (last === undefined) return;
  if (consumer.ack === 'all') reader.release(done.slice(0, -1));
  else reader.reply(done.slice(0, -1), ACK_BODY);
  if (confirm) await reader.replyAndWait(last, ACK_BODY);
  else reader.reply([last], ACK_BODY);
}

export function buildNakBody(delayMs: number): Uint8Array {
  return Buffer.from(`-NAK ${JSON.stringify({ delay: delayMs * 1_000_000 })}`);
}

/** @throws ColonnadeError `bus_unavailable`, `not_found` (not provisioned) */
export async function readConsumerState(
  connection: NatsConnection,
  { stream, durable }: ConsumerDefinition,
): Promise<ConsumerState> {
  const manager = await jetstreamManager(connection, { checkAPI: false });
  let infos: readonly [ConsumerInfo, StreamInfo];
  try {
    infos = await Promise.all([manager.consumers.info(stream, durable), manager.streams.info(stream)]);
  } catch (error) {
    if (isNotFound(error)) {
      throw new ColonnadeError('not_found', `${stream} has no consumer ${durable}; provision it first`);
    }
    throw fromNatsError(error, `${stream} ${durable}`);
  }
  const [consumer, { created, state, config }] = infos;
  return {
    ackedSeq: consumer.ack_floor.stream_seq,
    deliveredSeq: consumer.delivered.stream_seq,
    waiting: consumer.num_pending + consumer.num_ack_pending,
    stream: {
      created: config.metadata?.[CONTINUED_STREAM_KEY] ?? String(created),
      firstSeq: state.first_seq,
      lastSeq: state.last_seq,
      messages: state.messages,
      bytes: state.bytes,
      maxBytes: config.max_bytes,
    },
  };
}

/**
 * Counts a consumer's pending pull requests. An idle reader always has one.
 * @throws ColonnadeError `unavailable`, `bus_unavailable`
 */
export async function countPulls(connection: NatsConnection, consumer: ConsumerDefinition): Promise<number> {
  return (await readConsumerInfo(connection, consumer)).num_waiting;
}

/** @throws ColonnadeError `unavailable`, `bus_unavailable` */
export async function readConsumerInfo(
  connection: NatsConnection,
  { stream, durable }: ConsumerDefinition,
): Promise<ConsumerInfo> {
  try {
    const manager = await jetstreamManager(connection, { checkAPI: false, timeout: 3000 });
    return await manager.consumers.info(stream, durable);
  } catch (error) {
    throw fromNatsError(error, `${stream} ${durable}`);
  }
}
