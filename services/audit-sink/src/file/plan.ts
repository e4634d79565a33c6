import {
  applyLevelFilter,
  type ChainPoint,
  type EventLevelFilter,
  getEventTimestamp,
  isRecurringWrite,
  isRoutineEvent,
  parseAuditMessage,
} from '@colonnade/audit-log';
import type { ConsumerState, Delivery } from '@colonnade/bus';
import type { DeadLetterReason } from '@colonnade/contracts';
import type { LogEntry } from './chunk.ts';
import { formatLogLine, type LogFormat } from './line-format.ts';

/** An inclusive range of sequence numbers that have not arrived. */
export type SequenceHole = { from: number; to: number };

export type BatchPlan = {
  entries: LogEntry[];
  poison: { delivery: Delivery; reason: DeadLetterReason; detail: string; index: number }[];
  /** The missing sequence numbers at which planning stopped. Later messages of the batch are not in the plan. */
  hole: SequenceHole | undefined;
  counts: { taken: number; again: number; filtered: number };
};

type PlanOptions = { format: LogFormat; filter?: EventLevelFilter | undefined; seen?: SeenIds };

/**
 * Plans a batch in stream order. It skips messages that are already in the file (under any sequence number), formats
 * events as lines, sets invalid events aside, and stops at the first hole.
 */
export function planBatch(
  batch: readonly Delivery[],
  point: Pick<ChainPoint, 'seq'>,
  options: PlanOptions,
): BatchPlan {
  const plan: BatchPlan = {
    entries: [],
    poison: [],
    hole: undefined,
    counts: { taken: 0, again: 0, filtered: 0 },
  };
  let lastSeq = point.seq;
  for (const delivery of batch) {
    const { seq } = delivery;
    if (seq <= lastSeq) {
      plan.counts.again += 1;
      continue;
    }
    if (seq > lastSeq + 1) {
      plan.hole = { from: lastSeq + 1, to: seq - 1 };
      break;
    }
    if (options.seen?.isRepeated(delivery) === true) {
      plan.counts.again += 1;
      plan.entries.push({ kind: 's', seq, storedAtNs: delivery.storedAtNs, lines: [] });
    } else plan.entries.push(planEntry(delivery, options, plan));
    lastSeq = seq;
  }
  return plan;
}

function planEntry(delivery: Delivery, { format, filter }: PlanOptions, plan: BatchPlan): LogEntry {
  const { seq, storedAtNs, payload } = delivery;
  const lines: Uint8Array[] = [];
  const routineAt: (string | undefined)[] = [];
  const recurringAt: (string | undefined)[] = [];
  for (const [index, parsed] of parseAuditMessage(payload).entries()) {
    if (!parsed.ok) {
      const { reason, detail, bytes } = parsed;
      plan.poison.push({ delivery: { ...delivery, payload: bytes }, reason, detail, index });
      continue;
    }
    const accepted = applyLevelFilter(parsed, filter);
    if (accepted === undefined) {
      plan.counts.filtered += 1;
      continue;
    }
    lines.push(formatLogLine(format, accepted.bytes, accepted.text, accepted.event));
    const isRoutine = isRoutineEvent(accepted.event);
    const timestamp = getEventTimestamp(accepted.event);
    routineAt.push(isRoutine ? timestamp : undefined);
    recurringAt.push(!isRoutine && isRecurringWrite(accepted.event) ? timestamp : undefined);
  }
  plan.counts.taken += lines.length;
  return { kind: lines.length > 0 ? 'e' : 's', seq, storedAtNs, lines, routineAt, recurringAt };
}

/**
 * Finds a message with an old sequence number but a newer timestamp. That means the stream is reusing numbers, because
 * it was recreated or lost its latest messages.
 */
export function findSequenceReset(batch: readonly Delivery[], point: ChainPoint): Delivery | undefined {
  return batch.find(({ seq, storedAtNs }) => seq <= point.seq && storedAtNs > point.storedAtNs);
}

/**
 * Returns the part of a hole that the stream will never deliver, because it was acknowledged or removed. Redelivered
 * messages arrive in any order, so the hole may be wider than the loss.
 * @param hole the gap in the messages received so far
 * @returns undefined if all of it may still arrive
 */
export function findLostRange(
  hole: SequenceHole,
  { ackedSeq, stream }: ConsumerState,
): SequenceHole | undefined {
  const lastGoneSeq = Math.max(ackedSeq, stream.firstSeq - 1);
  return lastGoneSeq < hole.from ? undefined : { from: hole.from, to: Math.min(hole.to, lastGoneSeq) };
}

/** Detects messages that the stream has stored twice. */
type SeenIds = {
  /** Whether a message with the same ID has already arrived under another sequence number. New IDs are remembered. */
  isRepeated(delivery: Pick<Delivery, 'seq' | 'msgId'>): boolean;
};

/**
 * This must exceed the number of messages that all publishers can send between a lost acknowledgement and its retry.
 * The IDs take about 15 MB.
 */
const MAX_IDS = 100_000;

/**
 * Catches duplicates that the stream misses. The stream normally drops a message whose ID it has seen in the last two
 * minutes, but a restart makes it forget the IDs of consumed messages, so a resent record would be written twice.
 * @param limit the maximum number of IDs to remember. At least the newest half are always kept
 */
export function createDuplicateDetector(limit = MAX_IDS): SeenIds {
  // Drop the older half all at once, because evicting IDs one by one would cost as much as all the other work on a
  // record.
  let newer = new Map<string, number>();
  let older = newer;
  return {
    isRepeated({ seq, msgId }) {
      if (msgId === undefined) return false;
      const firstSeq = newer.get(msgId) ?? older.get(msgId);
      // The same sequence number means a redelivery, which the caller detects on its own.
      if (firstSeq !== undefined) return firstSeq !== seq;
      if (newer.size >= limit / 2) {
        older = newer;
        newer = new Map();
      }
      newer.set(msgId, seq);
      return false;
    },
  };
}
