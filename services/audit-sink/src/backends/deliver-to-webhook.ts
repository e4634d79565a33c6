import {
  applyLevelFilter,
  type EventLevelFilter,
  getEventTimestamp,
  parseAuditMessage,
} from '@colonnade/audit-log';
import {
  type EventListSender,
  type SizeLimits,
  splitIntoBatches,
  truncateToLimit,
  type WebhookEvent,
} from '@colonnade/audit-webhook';
import { type Delivery, DONE_VERDICT, type MessageVerdict } from '@colonnade/bus';
import type { DeadLetterReason } from '@colonnade/contracts';
import type { PublishDeadLetter } from '../dead-letters.ts';
import type { Telemetry } from '../telemetry.ts';

export type WebhookDeliveryOptions = {
  limits: SizeLimits;
  filter?: EventLevelFilter | undefined;
};

type Deps = { publishDeadLetter: PublishDeadLetter; sendList: EventListSender; telemetry: Telemetry };

/** An event, with its message and its index in that message. */
type MessageItem = WebhookEvent & { delivery: Delivery; index: number };

/** The remaining work for one message: the number of undelivered events, and the dead letters to store. */
type Progress = { pendingCount: number; deadLetters: (() => Promise<void>)[] };

const NAME = 'webhook';
/** An interrupted message is redelivered immediately, so that it can be skipped or go to another replica. */
const REDELIVER_NOW: MessageVerdict = { kind: 'later', delayMs: 1 };

/** Creates a function that delivers one batch to the webhook and returns a verdict for each message. */
export function createWebhookDeliverer(options: WebhookDeliveryOptions, deps: Deps) {
  return async (
    batch: readonly Delivery[],
    stream: string,
    signal: AbortSignal,
  ): Promise<readonly MessageVerdict[]> => {
    const progress = new Map(
      batch.map((delivery): [Delivery, Progress] => [delivery, { pendingCount: 0, deadLetters: [] }]),
    );
    const addDeadLetter = (
      delivery: Delivery,
      index: number,
      bytes: Uint8Array,
      reason: DeadLetterReason,
      detail: string,
    ) => {
      const publishDeadLetter = () =>
        deps.publishDeadLetter({ ...delivery, payload: bytes }, { reason, detail, stream, index });
      progress.get(delivery)?.deadLetters.push(publishDeadLetter);
    };
    const items = batch.flatMap((delivery) => prepareItems(delivery, options, addDeadLetter, deps.telemetry));
    for (const { delivery } of items) getProgress(progress, delivery).pendingCount += 1;
    for (const list of splitIntoBatches(items, options.limits)) {
      const result = await deps.sendList(list, signal).catch(() => undefined);
      if (result === undefined) break;
      for (const { delivery } of list) getProgress(progress, delivery).pendingCount -= 1;
      for (const { item, status } of result.refused) {
        const { delivery, index, bytes } = item;
        addDeadLetter(delivery, index, bytes, 'refused_by_webhook', `HTTP ${status}`);
      }
      recordDelivery(deps.telemetry, list);
    }
    return batch.map((delivery) => toVerdict(getProgress(progress, delivery)));
  };
}

function getProgress(progress: ReadonlyMap<Delivery, Progress>, delivery: Delivery): Progress {
  return progress.get(delivery) as Progress;
}

function toVerdict({ pendingCount, deadLetters }: Progress): MessageVerdict {
  if (pendingCount > 0) return REDELIVER_NOW;
  if (deadLetters.length === 0) return DONE_VERDICT;
  return {
    kind: 'poison',
    publishDeadLetter: async () => {
      for (const publishDeadLetter of deadLetters) await publishDeadLetter();
    },
  };
}

/** Returns the events of a message that should be sent, and passes those that can never be sent to `addDeadLetter`. */
function prepareItems(
  delivery: Delivery,
  { limits, filter }: WebhookDeliveryOptions,
  addDeadLetter: (
    delivery: Delivery,
    index: number,
    bytes: Uint8Array,
    reason: DeadLetterReason,
    detail: string,
  ) => void,
  telemetry: Telemetry,
): MessageItem[] {
  const items: MessageItem[] = [];
  for (const [index, parsed] of parseAuditMessage(delivery.payload).entries()) {
    if (!parsed.ok) {
      addDeadLetter(delivery, index, parsed.bytes, parsed.reason, parsed.detail);
      continue;
    }
    const filtered = applyLevelFilter(parsed, filter);
    if (filtered === undefined) {
      telemetry.countEvents(NAME, 'filtered', 1);
      continue;
    }
    const bytes = truncateToLimit(filtered.bytes, filtered.event, limits);
    if (bytes !== undefined) items.push({ delivery, index, bytes, time: getEventTimestamp(filtered.event) });
    else {
      const detail = `over ${limits.maxEventBytes} bytes without its bodies`;
      addDeadLetter(delivery, index, parsed.bytes, 'too_large', detail);
    }
  }
  return items;
}

function recordDelivery(telemetry: Telemetry, list: readonly MessageItem[]): void {
  telemetry.countEvents(NAME, 'taken', list.length);
  const oldest = list[0]?.delivery.storedAtNs ?? 0n;
  telemetry.batchProcessed(NAME, list.length, Date.now() - Number(oldest / 1_000_000n));
}
