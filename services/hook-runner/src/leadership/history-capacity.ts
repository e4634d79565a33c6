import type { HistoryRow } from '../store/history-rows.ts';

/**
 * History is pruned to keep the stream below this fraction of its limit, because a full stream drops its oldest
 * messages no matter what they hold.
 */
const FULL_SHARE = 0.8;
/** Pruning frees this much extra space, so that it rarely has to run. */
const SPARE_SHARE = 0.05;
const POLICIES_SHARE = 0.6;
const BATCH_SHARE = 0.1;
const MAX_BATCH_BYTES = 1024 * 1024;
/** The maximum overhead that NATS adds to each row. */
const MESSAGE_OVERHEAD_BYTES = 300;

type Stream = {
  readSize(): Promise<{ bytes: number; maxBytes: number }>;
  /**
   * Removes about `bytes` of the oldest history.
   * @returns false if there is none
   */
  dropHistory(bytes: number): Promise<boolean>;
};

/** Divides up the space in HOOK_HISTORY. */
export function createHistoryCapacityManager(initialMaxBytes: number, stream: Stream) {
  let maxBytes = initialMaxBytes;
  /** An upper bound on the stream's size. NATS is queried only when this suggests that the stream may be full. */
  let usedBytes = Number.POSITIVE_INFINITY;
  return {
    /** The limit for all accepted policies combined. */
    policyBytes: () => maxBytes * POLICIES_SHARE,
    /** The limit for one batch of rows. */
    maxBatchBytes: () => Math.min(MAX_BATCH_BYTES, maxBytes * BATCH_SHARE),
    /** Rereads the limit, which an operator can raise at any time. */
    async readLimit(): Promise<void> {
      ({ maxBytes } = await stream.readSize());
    },
    async ensureCapacity(rows: readonly HistoryRow[]): Promise<void> {
      const bytes = rows.reduce((sum, { payload }) => sum + payload.length + MESSAGE_OVERHEAD_BYTES, 0);
      const excessBytes = () => usedBytes + bytes - maxBytes * FULL_SHARE;
      while (excessBytes() > 0) {
        ({ bytes: usedBytes, maxBytes } = await stream.readSize());
        if (excessBytes() > 0 && !(await stream.dropHistory(excessBytes() + maxBytes * SPARE_SHARE))) break;
      }
      usedBytes += bytes;
    },
  };
}
