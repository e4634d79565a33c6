import { applyFilter, type EventFilter, readMessage } from '@colonnade/audit-log';
import { fitEvent, type Item, type SendList, type SizeLimits, splitLists } from '@colonnade/audit-webhook';
import { type Delivery, DONE, type Verdict } from '@colonnade/bus';
import type { DeadLetterReason } from '@colonnade/contracts';
import type { PublishDeadLetter } from '../dead-letters.ts';
import type { Telemetry } from '../telemetry.ts';

export type DeliverOptions = {
  limits: SizeLimits;
  filter?: EventFilter | undefined;
};

type Deps = { publishDeadLetter: PublishDeadLetter; sendList: SendList; telemetry: Telemetry };

/** An event, with its message and its index in that message. */
type MessageItem = Item & { delivery: Delivery; index: number };

/** The remaining work for one message: the number of undelivered events, and the dead letters to store. */
type Progress = { open: number; deadLetters: (() => Promise<void>)[] };

const NAME = 'webhook';
/** An interrupted message is redelivered immediately, so that it can be skipped or go to another replica. */
const AGAIN: Verdict = { kind: 'later', delayMs: 1 };

/** Creates a function that delivers one batch to the webhook and returns a verdict for each message. */
export function createDeliverer(options: DeliverOptions, deps: Deps) {
  return async (
    batch: readonly Delivery[],
    stream: string,
    signal: AbortSignal,
  ): Promise<readonly Verdict[]> => {
    const progress = new Map(batch.map((d): [Delivery, Progress] => [d, { open: 0, deadLetters: [] }]));
    const lose = (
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
    const items = batch.flatMap((delivery) => prepare(delivery, options, lose, deps.telemetry));
    for (const { delivery } of items) stepOf(progress, delivery).open += 1;
    for (const list of splitLists(items, options.limits)) {
      const sent = await deps.sendList(list, signal).catch(() => undefined);
      if (sent === undefined) break;
      for (const { delivery } of list) stepOf(progress, delivery).open -= 1;
      for (const { item, status } of sent.refused) {
        const { delivery, index, bytes } = item;
        lose(delivery, index, bytes, 'refused_by_webhook', `HTTP ${status}`);
      }
      report(deps.telemetry, list);
    }
    return batch.map((delivery) => verdictOf(stepOf(progress, delivery)));
  };
}

function stepOf(progress: ReadonlyMap<Delivery, Progress>, delivery: Delivery): Progress {
  return progress.get(delivery) as Progress;
}

function verdictOf({ open, deadLetters }: Progress): Verdict {
  if (open > 0) return AGAIN;
  if (deadLetters.length === 0) return DONE;
  return {
    kind: 'poison',
    publishDeadLetter: async () => {
      for (const publishDeadLetter of deadLetters) await publishDeadLetter();
    },
  };
}

/** Returns the events of a message that should be sent, and passes those that can never be sent to `lose`. */
function prepare(
  delivery: Delivery,
  { limits, filter }: DeliverOptions,
  lose: (
    delivery: Delivery,
    index: number,
    bytes: Uint8Array,
    reason: DeadLetterReason,
    detail: string,
  ) => void,
  telemetry: Telemetry,
): MessageItem[] {
  const items: MessageItem[] = [];
  for (const [index, read] of readMessage(delivery.payload).entries()) {
    if (!read.ok) {
      lose(delivery, index, read.bytes, read.reason, read.detail);
      continue;
    }
    const taken = applyFilter(read, filter);
    if (taken === undefined) {
      telemetry.counted(NAME, 'filtered', 1);
      continue;
    }
    const bytes = fitEvent(taken.bytes, taken.event, limits);
    if (bytes !== undefined) items.push({ delivery, index, bytes });
    else {
      const detail = `over ${limits.maxEventBytes} bytes without its bodies`;
      lose(delivery, index, read.bytes, 'too_large', detail);
    }
  }
  return items;
}

function report(telemetry: Telemetry, list: readonly MessageItem[]): void {
  telemetry.counted(NAME, 'taken', list.length);
  const oldest = list[0]?.delivery.storedAtNs ?? 0n;
  telemetry.batchTaken(NAME, list.length, Date.now() - Number(oldest / 1_000_000n));
}
