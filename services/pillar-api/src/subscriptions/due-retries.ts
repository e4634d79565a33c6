import type { Inbox, InboxEvent } from '@colonnade/bus';

type DueRetries = {
  count(): number;
  add(event: InboxEvent): void;
  /** Removes the retry that has waited longest, and returns it unless it has left the inbox. */
  takeNext(): Promise<InboxEvent | undefined>;
  /** Must be called at least every `intervalMs`. */
  extendDeadlines(): void;
};

/**
 * Holds the retries that a webhook has no room for yet. The exchange hands out due retries first, so new events can be
 * reached only by taking them all. Only their receipts are kept, because there may be tens of thousands.
 */
export function createDueRetries(inbox: Inbox, intervalMs: number): DueRetries {
  const retries = new Map<string, { attempt: number; extendAtMs: number }>();
  let scannedAtMs = 0;
  const getExtendAtMs = (attempt: number): number =>
    performance.now() + inbox.getAckWaitMs(attempt) / 2 - intervalMs;
  return {
    count: () => retries.size,
    add({ receipt, attempt }) {
      retries.set(receipt, { attempt, extendAtMs: getExtendAtMs(attempt) });
    },
    async takeNext() {
      const [receipt, retry] = retries.entries().next().value ?? [];
      if (receipt === undefined || retry === undefined) return undefined;
      retries.delete(receipt);
      const payload = await inbox.readDelivered(receipt);
      if (payload === undefined) return undefined;
      // The wait for the next attempt begins now.
      inbox.extendAckDeadline(receipt);
      return { receipt, attempt: retry.attempt, payload };
    },
    extendDeadlines() {
      const nowMs = performance.now();
      if (nowMs - scannedAtMs < intervalMs / 2) return;
      scannedAtMs = nowMs;
      for (const [receipt, retry] of retries) {
        if (retry.extendAtMs > nowMs) continue;
        inbox.extendAckDeadline(receipt);
        retry.extendAtMs = getExtendAtMs(retry.attempt);
      }
    },
  };
}
