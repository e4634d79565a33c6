import type { Bus, ConsumerState } from '@colonnade/bus';
import type { SinkBackend } from './backends/backend.ts';
import type { WebhookBackend } from './backends/webhook.ts';
import type { Telemetry } from './telemetry.ts';

type BacklogLimits = {
  /** The maximum number of events that may wait for the webhook. */
  maxEvents: number;
  /** The fraction (0 to 1) of the stream's capacity that the webhook's backlog may use. */
  maxShare: number;
};

const ALERT_RATIO = 0.7;
const ALERT_CLEAR_RATIO = 0.6;
/** The minimum distance between two skips, as a fraction of the limit. */
const SKIP_STEP = 0.1;
const SKIP_STEP_MIN = 10;
/** A full stream rejects new records, so the replica reports that it is not ready before that happens. */
const NOT_READY_RATIO = 0.95;

export type BacklogMonitor = {
  /**
   * Measures how far behind the backends are, and alerts or skips if necessary.
   * @throws ColonnadeError `bus_unavailable`
   */
  measure(): Promise<void>;
  /** @throws Error when the stream is nearly full */
  check(): void;
};

/**
 * Measures the webhook's backlog and raises an alert at 70% of a limit. At the limit, it makes the webhook skip ahead,
 * because room for new records matters more. It never removes records: the stream drops them once both backends have
 * acknowledged them.
 */
export function createBacklogMonitor(
  bus: Bus,
  backends: { file: SinkBackend; webhook: WebhookBackend | undefined },
  limits: BacklogLimits,
  telemetry: Telemetry,
): BacklogMonitor {
  const alertedBackends = new Set<string>();
  let fillRatio = 0;
  let lastSkipSeq = 0;
  const report = (name: string, waiting: number, ratio: number) => {
    telemetry.setLag(name, waiting, ratio);
    if (ratio >= ALERT_RATIO && !alertedBackends.has(name)) {
      alertedBackends.add(name);
      telemetry.backlogAlert(name, waiting, ratio);
    }
    if (ratio < ALERT_CLEAR_RATIO) alertedBackends.delete(name);
  };
  const measure = async () => {
    const file = await bus.readConsumerState(backends.file.consumer);
    fillRatio = getFillRatio(file);
    report('file', file.waiting, fillRatio);
    if (backends.webhook === undefined) return;
    const webhook = await bus.readConsumerState(backends.webhook.consumer);
    const ratio = computeBacklogRatio(webhook, file.waiting, limits);
    report('webhook', webhook.waiting, ratio);
    backends.webhook.observe(webhook);
    const target = ratio >= 1 ? findNextSkip(lastSkipSeq, webhook, limits) : undefined;
    if (target === undefined) return;
    lastSkipSeq = target;
    backends.webhook.skipTo(target);
  };
  return {
    measure,
    check() {
      if (fillRatio >= NOT_READY_RATIO)
        throw new Error(`the audit stream is ${Math.round(fillRatio * 100)}% full`);
    },
  };
}

function getFillRatio({ stream }: ConsumerState): number {
  return stream.maxBytes > 0 ? stream.bytes / stream.maxBytes : 0;
}

/**
 * Returns the webhook's backlog as a fraction of its limit. Only messages that the file has already consumed count
 * toward the byte limit, because skipping the others would free no space.
 */
export function computeBacklogRatio(
  webhook: ConsumerState,
  fileWaiting: number,
  limits: BacklogLimits,
): number {
  const byEvents = webhook.waiting / limits.maxEvents;
  // Use the message count rather than the range of sequence numbers, because one replica may still hold old messages
  // after others have skipped later ones.
  const messageCount = Math.max(1, webhook.stream.messages);
  const webhookOnlyCount = Math.max(0, webhook.waiting - fileWaiting);
  const byBytes = (getFillRatio(webhook) * Math.min(1, webhookOnlyCount / messageCount)) / limits.maxShare;
  return Math.max(byEvents, byBytes);
}

/**
 * Returns the sequence number that the webhook should skip to, or undefined if the last skip is too recent. Each skip
 * adds a gap record to the stream, and another replica may hold the skipped messages, so without a minimum step each
 * gap record would trigger the next skip.
 * @param lastSkipSeq the target of the last skip, or 0 if there was none
 */
export function findNextSkip(
  lastSkipSeq: number,
  webhook: ConsumerState,
  limits: BacklogLimits,
): number | undefined {
  const target = computeSkipTarget(webhook, limits);
  const step = Math.max(SKIP_STEP_MIN, Math.ceil(Math.min(webhook.waiting, limits.maxEvents) * SKIP_STEP));
  // If the stream's last sequence number is below the previous skip, the stream was recreated.
  const isTooClose = target < lastSkipSeq + step && webhook.stream.lastSeq >= lastSkipSeq;
  return lastSkipSeq > 0 && isTooClose ? undefined : target;
}

/** Returns the sequence number to skip to, which leaves half the backlog or half the limit, whichever is less. */
export function computeSkipTarget({ waiting, stream }: ConsumerState, limits: BacklogLimits): number {
  return stream.lastSeq - Math.floor(Math.min(waiting, limits.maxEvents) / 2);
}
