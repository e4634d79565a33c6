import type { HistoryRow } from '../store/history-rows.ts';

/** The history is pruned before the stream gets fuller than this. A full stream drops its oldest messages, whatever they are. */
const FULL_SHARE = 0.8;
/** Pruning frees this much more, so that it is rare. */
const SPARE_SHARE = 0.05;
const POLICIES_SHARE = 0.6;
const ROUND_SHARE = 0.1;
const ROUND_BYTES = 1024 * 1024;
/** What NATS stores with each row, at most. */
const MESSAGE_BYTES = 300;

type Stream = {
  readSize(): Promise<{ bytes: number; maxBytes: number }>;
  /** Removes about so many bytes of the oldest history. @returns false if there is none */
  dropHistory(bytes: number): Promise<boolean>;
};

/** How the space of HOOK_HISTORY is shared out. */
export function createSpace(firstMaxBytes: number, stream: Stream) {
  let maxBytes = firstMaxBytes;
  /** Never below the truth. NATS is asked only when this says that the stream may be full. */
  let usedBytes = Number.POSITIVE_INFINITY;
  return {
    /** For all accepted policies together. */
    policyBytes: () => maxBytes * POLICIES_SHARE,
    /** For the rows that are sent together. */
    roundBytes: () => Math.min(ROUND_BYTES, maxBytes * ROUND_SHARE),
    /** An operator may raise the limit at any time. */
    async readLimit(): Promise<void> {
      ({ maxBytes } = await stream.readSize());
    },
    async makeRoomFor(rows: readonly HistoryRow[]): Promise<void> {
      const bytes = rows.reduce((sum, { payload }) => sum + payload.length + MESSAGE_BYTES, 0);
      const excess = () => usedBytes + bytes - maxBytes * FULL_SHARE;
      while (excess() > 0) {
        ({ bytes: usedBytes, maxBytes } = await stream.readSize());
        if (excess() > 0 && !(await stream.dropHistory(excess() + maxBytes * SPARE_SHARE))) break;
      }
      usedBytes += bytes;
    },
  };
}
