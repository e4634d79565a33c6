import {
  applyFilter,
  type ChainPoint,
  type EventFilter,
  readMessage,
  statedTime,
} from '@colonnade/audit-log';
import type { ConsumerState, Delivery } from '@colonnade/bus';
import type { DeadLetterReason } from '@colonnade/contracts';
import { isRoutine } from '../summarise.ts';
import type { Entry } from './chunk.ts';
import { type LogFormat, lineOf } from './line-format.ts';

/** Sequences that have not come, both ends included. */
export type Hole = { from: number; to: number };

/** What is to be done with one batch. Pure. */
export type Plan = {
  entries: Entry[];
  poison: { delivery: Delivery; reason: DeadLetterReason; detail: string; index: number }[];
  /** Sequences that should have come before the rest of the batch; the rest is not in the plan. */
  hole: Hole | undefined;
  counts: { taken: number; again: number; filtered: number };
};

type PlanOptions = { format: LogFormat; filter?: EventFilter | undefined; seen?: SeenIds };

/**
 * Goes through a batch in the order of the stream: skips what the file has, under the same or another sequence, turns events into lines, sets aside what is no event,
 * and stops at a hole.
 */
export function planBatch(
  batch: readonly Delivery[],
  point: Pick<ChainPoint, 'seq'>,
  options: PlanOptions,
): Plan {
  const plan: Plan = {
    entries: [],
    poison: [],
    hole: undefined,
    counts: { taken: 0, again: 0, filtered: 0 },
  };
  let at = point.seq;
  for (const delivery of batch) {
    const { seq } = delivery;
    if (seq <= at) {
      plan.counts.again += 1;
      continue;
    }
    if (seq > at + 1) {
      plan.hole = { from: at + 1, to: seq - 1 };
      break;
    }
    if (options.seen?.isRepeated(delivery) === true) {
      plan.counts.again += 1;
      plan.entries.push({ kind: 's', seq, storedAtNs: delivery.storedAtNs, lines: [] });
    } else plan.entries.push(entryOf(delivery, options, plan));
    at = seq;
  }
  return plan;
}

function entryOf(delivery: Delivery, { format, filter }: PlanOptions, plan: Plan): Entry {
  const { seq, storedAtNs, payload } = delivery;
  const lines: Uint8Array[] = [];
  const routineAt: (string | undefined)[] = [];
  for (const [index, read] of readMessage(payload).entries()) {
    if (!read.ok) {
      const { reason, detail, bytes } = read;
      plan.poison.push({ delivery: { ...delivery, payload: bytes }, reason, detail, index });
      continue;
    }
    const taken = applyFilter(read, filter);
    if (taken === undefined) {
      plan.counts.filtered += 1;
      continue;
    }
    lines.push(lineOf(format, taken.bytes, taken.text, taken.event));
    routineAt.push(isRoutine(taken.event) ? statedTime(taken.event) : undefined);
  }
  plan.counts.taken += lines.length;
  return { kind: lines.length > 0 ? 'e' : 's', seq, storedAtNs, lines, routineAt };
}

/** An old number with a newer time: the stream has lost its end, or was made anew, and numbers anew. */
export function findNewNumbering(batch: readonly Delivery[], point: ChainPoint): Delivery | undefined {
  return batch.find(({ seq, storedAtNs }) => seq <= point.seq && storedAtNs > point.storedAtNs);
}

/**
 * The part of a hole that the stream will never deliver, because it is acknowledged or gone. Redelivered messages come
 * in any order, so the hole may be wider than the loss.
 * @param hole the gap that the messages so far leave
 * @returns undefined while all of it may still come
 */
export function lostOf(hole: Hole, { ackedSeq, stream }: ConsumerState): Hole | undefined {
  const gone = Math.max(ackedSeq, stream.firstSeq - 1);
  return gone < hole.from ? undefined : { from: hole.from, to: Math.min(hole.to, gone) };
}

/** Tells a message that the stream has stored a second time. */
type SeenIds = {
  /** Whether a message of the same id has come with a lower place in the stream. Remembers this one if not. */
  isRepeated(delivery: Pick<Delivery, 'seq' | 'msgId'>): boolean;
};

/** More than all publishers together send between a try whose acknowledgement was lost and the next one; some 15 MB. */
const MAX_IDS = 100_000;

/**
 * The stream drops a message whose id it has seen within two minutes. After a restart it knows only the ids of messages
 * that it still holds, not of those that the file has taken. A record that is sent again would then be written twice.
 * @param limit the most ids that are remembered; at least the newest half of them are
 */
export function createSeenIds(limit = MAX_IDS): SeenIds {
  // The older of two halves is dropped whole. Dropping ids one by one would cost as much as the rest of a record.
  let newer = new Map<string, number>();
  let older = newer;
  return {
    isRepeated({ seq, msgId }) {
      if (msgId === undefined) return false;
      const first = newer.get(msgId) ?? older.get(msgId);
      // The same message again: what became of it the first time is told by its sequence.
      if (first !== undefined) return first !== seq;
      if (newer.size >= limit / 2) {
        older = newer;
        newer = new Map();
      }
      newer.set(msgId, seq);
      return false;
    },
  };
}
