import {
  createEventListSender,
  createThrottle,
  type ReloadingWebhookClient,
  type SendOptions,
  type WebhookFormat,
} from '@colonnade/audit-webhook';
import {
  type Bus,
  type ConsumerState,
  type Delivery,
  DONE_VERDICT,
  type MessageVerdict,
} from '@colonnade/bus';
import { auditWebhookConsumer, LIMITS } from '@colonnade/contracts';
import { createDeadLetterPublisher, createGapRecorder } from '../dead-letters.ts';
import type { Telemetry } from '../telemetry.ts';
import type { SinkBackend } from './backend.ts';
import { createWebhookDeliverer, type WebhookDeliveryOptions } from './deliver-to-webhook.ts';

export type WebhookBackendOptions = WebhookDeliveryOptions & {
  client: ReloadingWebhookClient;
  format: WebhookFormat;
  batchMaxWaitMs: number;
  throttleQps: number;
  throttleBurst: number;
  initialBackoffMs: number;
};

export type WebhookBackend = SinkBackend & {
  /** Skips the stream up to this sequence number and records the gap. Any request in flight is aborted. */
  skipTo(seq: number): void;
  /** Gives the backend the current state of its consumer and the stream. */
  observe(state: ConsumerState): void;
};

const NAME = 'webhook';
/** Payloads are not kept while skipping, so batches can be large and one gap record covers many messages. */
const SKIP_BATCH = { maxMessages: 4096, maxBytes: 16 * 1024 * 1024, waitMs: 1000, fillMs: 0 };
const SKIP_LATER: MessageVerdict = { kind: 'later', delayMs: 500 };
/**
 * How long to wait for more messages to skip. Any that have not arrived by then are held by another replica, which
 * handles them.
 */
const SKIP_WAIT_MS = 2000;

/** The grace period for a request in flight when the sink stops. The process is killed after ten seconds. */
const SHUTDOWN_GRACE_MS = 4000;

/**
 * Implements the Kubernetes audit webhook. It sends EventLists in stream order, one request at a time, and delivers
 * each record at least once. While the webhook is down or slow, undelivered records stay in the stream.
 */
export function createWebhookBackend(
  options: WebhookBackendOptions,
  deps: { bus: Bus; telemetry: Telemetry },
): WebhookBackend {
  const { bus, telemetry } = deps;
  const publishDeadLetter = createDeadLetterPublisher(bus, NAME, telemetry);
  const recordGap = createGapRecorder(bus, NAME, telemetry);
  let skipController = new AbortController();
  const sendList = createEventListSender(createSendOptions(options, telemetry, () => skipController.signal));
  const deliver = createWebhookDeliverer(options, { publishDeadLetter, sendList, telemetry });
  let stream: string | undefined;
  let skipSeq = 0;
  let ackedSeq = 0;
  let skipUntilMs = 0;
  const isSkipping = () => ackedSeq < skipSeq && performance.now() < skipUntilMs;
  const observe = (state: ConsumerState) => {
    const { created, lastSeq } = state.stream;
    // The stream was recreated or lost its latest messages, so the same numbers now refer to different records.
    if (created !== stream || lastSeq < skipSeq) skipSeq = 0;
    stream = created;
    ackedSeq = state.ackedSeq;
  };
  /** Records a gap for the messages in the batch that are being skipped, and returns those messages. */
  const recordSkipped = async (batch: readonly Delivery[]) => {
    if (!batch.some(({ seq }) => seq <= skipSeq)) return new Set<Delivery>();
    observe(await bus.readConsumerState(auditWebhookConsumer));
    const skipped = batch.filter(({ seq }) => seq <= skipSeq);
    await recordGap(skipped, stream ?? '');
    skipUntilMs = performance.now() + SKIP_WAIT_MS;
    return new Set(skipped);
  };
  return {
    name: NAME,
    consumer: auditWebhookConsumer,
    getPullOptions: () =>
      isSkipping()
        ? SKIP_BATCH
        : {
            maxMessages: options.limits.maxBatchEvents,
            maxBytes: options.limits.maxBatchBytes + LIMITS.natsPayloadBytes,
            waitMs: 5000,
            fillMs: options.batchMaxWaitMs,
          },
    async run(signal) {
      signal.addEventListener(
        'abort',
        () => setTimeout(() => skipController.abort(), SHUTDOWN_GRACE_MS).unref(),
        {
          once: true,
        },
      );
      stream = (await bus.readConsumerState(auditWebhookConsumer)).stream.created;
    },
    async process(batch, signal) {
      const skipped = await recordSkipped(batch);
      // Postpone the other messages, because sending them to a dead webhook would hold up the skipping.
      if (isSkipping()) return batch.map((delivery) => (skipped.has(delivery) ? DONE_VERDICT : SKIP_LATER));
      const rest = batch.filter((delivery) => !skipped.has(delivery));
      const stop = AbortSignal.any([signal, skipController.signal]);
      const results = await deliver(rest, stream ?? '', stop);
      const verdicts = new Map(
        rest.map((delivery, i): [Delivery, MessageVerdict] => [delivery, results[i] as MessageVerdict]),
      );
      return batch.map((delivery) => verdicts.get(delivery) ?? DONE_VERDICT);
    },
    async shutdown() {
      options.client[Symbol.dispose]();
    },
    check() {
      if (stream === undefined) throw new Error('the stream has no consumer for the webhook');
    },
    observe,
    skipTo(seq) {
      if (seq <= skipSeq) return;
      skipSeq = seq;
      skipUntilMs = performance.now() + SKIP_WAIT_MS;
      skipController.abort();
      skipController = new AbortController();
    },
  };
}

function createSendOptions(
  options: WebhookBackendOptions,
  telemetry: Telemetry,
  getSkipSignal: () => AbortSignal,
): SendOptions {
  let isFailing = false;
  return {
    format: options.format,
    // Starting a skip aborts the request. Otherwise a slow webhook could delay the skip by half a minute.
    post: (body) => options.client.post(body, getSkipSignal()),
    throttle: createThrottle(options.throttleQps, options.throttleBurst),
    initialBackoffMs: options.initialBackoffMs,
    onResponse: telemetry.webhookResponded,
    onErrorBody: telemetry.webhookExplainedError,
    onFailure(error, attempt) {
      if (isFailing) return telemetry.batchFailed(NAME, error, attempt);
      isFailing = true;
      telemetry.backendFailing(NAME, error);
    },
    onSuccess() {
      if (isFailing) telemetry.backendRecovered(NAME);
      isFailing = false;
    },
  };
}
