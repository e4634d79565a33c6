import type { Bus, ConsumerState } from '@colonnade/bus';
import type { Backend } from './backends/backend.ts';
import type { WebhookBackend } from './backends/webhook.ts';
import type { Telemetry } from './telemetry.ts';

type BacklogLimits = {
  /** Events that may wait for the webhook. */
  maxEvents: number;
  /** Share of the stream's bytes that what waits for the webhook may take, of 1. */
  maxShare: number;
};

const ALERT_AT = 0.7;
const CALM_AT = 0.6;
/** This share of the limit must arrive again before the next skip. */
const SKIP_STEP = 0.1;
const SKIP_STEP_MIN = 10;
/** The stream is refused new records when it is full; before that this replica says that it is not ready. */
const NOT_READY_AT = 0.95;

export type BacklogWatch = {
  /** Measures how far the backends are behind, and acts on it. @throws ColonnadeError `bus_unavailable` */
  measure(): Promise<void>;
  /** @throws Error when the stream is nearly full */
  check(): void;
};

/**
 * The stream drops a record by itself once both backends have acknowledged it. What is left to do here is to measure, to
 * raise the alarm at 70 % of a limit, and to let the webhook skip ahead at the limit: the records of others come first.
 */
export function createBacklogWatch(
  bus: Bus,
  backends: { file: Backend; webhook: WebhookBackend | undefined },
  limits: BacklogLimits,
  telemetry: Telemetry,
): BacklogWatch {
  const alarmed = new Set<string>();
  let fill = 0;
  let skipped = 0;
  const report = (name: string, waiting: number, ratio: number) => {
    telemetry.lag(name, waiting, ratio);
    if (ratio >= ALERT_AT && !alarmed.has(name)) {
      alarmed.add(name);
      telemetry.backlogAlert(name, waiting, ratio);
    }
    if (ratio < CALM_AT) alarmed.delete(name);
  };
  const measure = async () => {
    const file = await bus.consumerState(backends.file.consumer);
    fill = fillOf(file);
    report('file', file.waiting, fill);
    if (backends.webhook === undefined) return;
    const webhook = await bus.consumerState(backends.webhook.consumer);
    const ratio = backlogRatio(webhook, file.waiting, limits);
    report('webhook', webhook.waiting, ratio);
    backends.webhook.observe(webhook);
    const target = ratio >= 1 ? nextSkip(skipped, webhook, limits) : undefined;
    if (target === undefined) return;
    skipped = target;
    backends.webhook.skipTo(target);
  };
  return {
    measure,
    check() {
      if (fill >= NOT_READY_AT) throw new Error(`the audit stream is ${Math.round(fill * 100)} % full`);
    },
  };
}

function fillOf({ stream }: ConsumerState): number {
  return stream.maxBytes > 0 ? stream.bytes / stream.maxBytes : 0;
}

/**
 * How much of its limit the webhook's backlog takes. Bytes count only where the webhook alone holds them: skipping frees
 * nothing that the file still needs.
 */
export function backlogRatio(webhook: ConsumerState, fileWaiting: number, limits: BacklogLimits): number {
  const byEvents = webhook.waiting / limits.maxEvents;
  // One replica may hold old messages while others have skipped later ones, so sequences do not give the count.
  const held = Math.max(1, webhook.stream.messages);
  const alone = Math.max(0, webhook.waiting - fileWaiting);
  const byBytes = (fillOf(webhook) * Math.min(1, alone / held)) / limits.maxShare;
  return Math.max(byEvents, byBytes);
}

/**
 * The sequence up to which the webhook skips now, or undefined if the last skip is too recent. Each skip puts a gap
 * record into the stream, and another replica may hold the skipped messages. Without a step between skips, each gap
 * record would cause the next.
 * @param skipped the sequence of the last skip; 0: never
 */
export function nextSkip(skipped: number, webhook: ConsumerState, limits: BacklogLimits): number | undefined {
  const target = skipTarget(webhook, limits);
  const step = Math.max(SKIP_STEP_MIN, Math.ceil(Math.min(webhook.waiting, limits.maxEvents) * SKIP_STEP));
  // A lower number means that the stream was created again.
  const near = target < skipped + step && webhook.stream.lastSeq >= skipped;
  return skipped > 0 && near ? undefined : target;
}

/** Up to where the webhook is given up: half of what waits, or what is over half the limit, whichever is more. */
export function skipTarget({ waiting, stream }: ConsumerState, limits: BacklogLimits): number {
  return stream.lastSeq - Math.floor(Math.min(waiting, limits.maxEvents) / 2);
}
