import { type ConsumerDefinition, LIMITS, toColonnadeError } from '@colonnade/contracts';
import { computeBackoffMs } from '@colonnade/service-kit/backoff';
import type { FlowHealthRecorder } from '@colonnade/service-kit/flow';
import { pause } from '@colonnade/service-kit/scheduling';
import type { NatsConnection } from '@nats-io/transport-node';
import {
  ACK_BODY,
  buildNakBody,
  CONSUMER_BACKOFF,
  type ConsumeOptions,
  readConsumerInfo,
} from './consume.ts';
import { createLaneScheduler, type LaneScheduler, type LaneSchedulerOptions } from './lanes.ts';
import { type Delivery, openPullReader, type PullReader } from './pull.ts';

/** The steps before a message is acknowledged. Both must be safe to repeat. */
export type MessageTask = {
  /** Runs after the lane's earlier messages. A failure is retried in place, so later ones cannot overtake it. */
  ordered?: { lane: string; group?: string; run(): Promise<void> };
  /** Runs last, and holds up no other message. If it fails, the message is redelivered. */
  finish?(): Promise<void>;
};

export type SlidingWindowOptions = Pick<LaneSchedulerOptions, 'getConcurrency'> &
  Pick<ConsumeOptions, 'onFailure' | 'mayPull'> & {
    /** Returns a task for each message, in the same order. */
    plan(batch: readonly Delivery[]): Promise<readonly MessageTask[]>;
    /** See `PullOptions`. */
    spacingMs(): number;
  };

const PULL_DEFAULTS = { maxBytes: 8 * LIMITS.natsPayloadBytes, waitMs: 5000, fillMs: 0 };
const ORPHAN_PULL_MS = 250;
/** Planning a batch blocks the thread, so a large window is filled in several steps. */
const MAX_BATCH_MESSAGES = 256;
/** No more messages are pulled while the window holds this much. */
const MAX_WINDOW_BYTES = 32 * 1024 * 1024;

/**
 * Reads a consumer with explicit acknowledgements through a sliding window: each message that is done makes room for
 * another. On abort, running tasks are finished, and the other messages are returned to the server.
 */
export async function consumeWindow(
  connection: NatsConnection,
  consumer: ConsumerDefinition,
  options: SlidingWindowOptions,
  signal: AbortSignal,
  flow: FlowHealthRecorder | undefined,
): Promise<void> {
  await using reader = openPullReader(connection, consumer, options.mayPull);
  const onFailure = (error: unknown, attempt: number, tookMs?: number): number => {
    flow?.recordFailure(error, CONSUMER_BACKOFF.maxMs, tookMs);
    options.onFailure(toColonnadeError(error), attempt);
    return computeBackoffMs(attempt, CONSUMER_BACKOFF);
  };
  const lanes = createLaneScheduler({ getConcurrency: options.getConcurrency, onFailure }, signal);
  const window = createWindow(reader, lanes, { onFailure, onDone: () => flow?.recordRecovery() });
  /** Messages stay here until they are planned, so that a failure loses none. */
  const batch: Delivery[] = [];
  let isFirst = true;
  let failures = 0;
  while (!signal.aborted) {
    try {
      const maxMessages = Math.min(await window.waitForCapacity(consumer.maxAckPending), MAX_BATCH_MESSAGES);
      if (batch.length === 0)
        batch.push(
          ...(await reader.pull({ ...PULL_DEFAULTS, maxMessages, spacingMs: options.spacingMs() }, signal)),
        );
      if (isFirst && batch.length > 0)
        await collectOrphanedMessages(connection, consumer, reader, batch, signal);
      if (batch.length === 0) continue;
      const tasks = await options.plan(batch.sort((a, b) => a.seq - b.seq));
      for (const [index, delivery] of batch.splice(0).entries()) window.add(delivery, tasks[index] ?? {});
      isFirst = false;
      failures = 0;
    } catch (error) {
      failures += 1;
      await pause(onFailure(error, failures), signal);
    }
  }
  await window.waitForCapacity(1);
}

/**
 * Adds the messages that a crashed reader held to the first batch. The server redelivers them only after `ackWaitMs`,
 * so newer messages would otherwise overtake them.
 */
async function collectOrphanedMessages(
  connection: NatsConnection,
  consumer: ConsumerDefinition,
  reader: PullReader,
  batch: Delivery[],
  signal: AbortSignal,
): Promise<void> {
  const redeliveryMs = performance.now() + consumer.ackWaitMs;
  const deadlineMs = redeliveryMs + consumer.ackWaitMs;
  while (!signal.aborted && performance.now() < deadlineMs) {
    const { num_ack_pending: pending } = await readConsumerInfo(connection, consumer);
    const missing = pending - new Set(batch.map(({ seq }) => seq)).size;
    if (missing <= 0) return;
    // Until then, a pull may bring only newer messages, for which there is no room.
    if (batch.reduce((bytes, { payload }) => bytes + payload.length, 0) >= MAX_WINDOW_BYTES)
      await pause(Math.max(0, redeliveryMs - performance.now()), signal);
    const pull = { ...PULL_DEFAULTS, maxMessages: missing, waitMs: ORPHAN_PULL_MS };
    batch.push(...(await reader.pull(pull, signal)));
  }
}

/** Holds each message until its task has ended, and then answers the server. */
function createWindow(
  reader: PullReader,
  lanes: LaneScheduler,
  { onFailure, onDone }: { onFailure(error: unknown, attempt: number): number; onDone(): void },
) {
  const inFlight = new Set<string>();
  let bytes = 0;
  let notifyCapacity = (): void => {};
  const handle = async (delivery: Delivery, { ordered, finish }: MessageTask): Promise<void> => {
    if (ordered !== undefined && !(await lanes.run(ordered.lane, ordered.run, ordered.group))) return;
    try {
      await finish?.();
      reader.reply([delivery], ACK_BODY);
      onDone();
    } catch (error) {
      reader.reply([delivery], buildNakBody(onFailure(error, delivery.tries)));
    }
  };
  return {
    add(delivery: Delivery, task: MessageTask): void {
      // After a stall, the server redelivers messages that are still here. A recreated stream reuses their numbers.
      const key = `${delivery.seq} ${delivery.storedAtNs}`;
      if (inFlight.has(key)) return void reader.release([delivery]);
      inFlight.add(key);
      bytes += delivery.payload.length;
      void handle(delivery, task)
        .catch((error: unknown) => onFailure(error, delivery.tries))
        .finally(() => {
          inFlight.delete(key);
          bytes -= delivery.payload.length;
          notifyCapacity();
        });
    },
    /** Waits until fewer than `size` messages are in flight and there is room for more, and returns the difference. */
    async waitForCapacity(size: number): Promise<number> {
      while (inFlight.size >= size || bytes >= MAX_WINDOW_BYTES) {
        const capacityFreed = Promise.withResolvers<void>();
        notifyCapacity = capacityFreed.resolve;
        await capacityFreed.promise;
      }
      return size - inFlight.size;
    },
  };
}
