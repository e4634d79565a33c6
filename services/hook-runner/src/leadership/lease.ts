import type { Bus, NewEntry } from '@colonnade/bus';
import {
  ColonnadeError,
  decode,
  encode,
  HOOK_HISTORY_STREAM,
  HOOK_LEASE_SUBJECT,
} from '@colonnade/contracts';
import { z } from 'zod';

// All times are on each process's own monotonic clock, so the hosts' clocks need not agree.
const RENEW_MS = 2000;
/**
 * The leader steps down this long after sending its last confirmed renewal. That is long enough to ride out a NATS
 * election.
 */
export const LEASE_HOLD_MS = 15_000;
/** How long a leader's hooks have to exit after it loses the lease. */
export const LEASE_LOST_GRACE_MS = 3000;
/** Another runner takes over when it has seen no renewal for this long. */
export const TAKEOVER_MS = 20_000;

/** Unknown fields are ignored, so that later versions can add some. */
const zLease = z.object({
  /** A new ID each time a process becomes the leader. */
  term: z.string(),
  /** Used only in log messages. */
  host: z.string(),
  /** The lock that the leader holds. A process that acquires the same lock knows that the leader has exited. */
  lock: z.string(),
  /** The name of the state folder that the stream mirrors. */
  folder: z.string(),
  /** Whether the stream has the accepted policies and the reported digests, which a standby needs. */
  has_policies: z.boolean(),
  /** Whether the leader has stopped and its hooks have finished. */
  is_released: z.boolean(),
  /** Set by a leader that stood down, once its hooks have finished. */
  is_handed_over: z.boolean().optional(),
});
export type LeaseRecord = z.infer<typeof zLease>;
export type ObservedLease = LeaseRecord & { seq: number; storedAtMs: number };

/**
 * Reads the lease. The result may be stale, because any NATS server can answer. Only a successful conditional write
 * proves that it was current.
 */
export async function readLease(bus: Bus): Promise<ObservedLease | undefined> {
  const range = { from: { afterSeq: 0 }, limit: 1, subject: HOOK_LEASE_SUBJECT };
  const [message] = await bus.readStream(HOOK_HISTORY_STREAM, range);
  return message && { ...decode(zLease, message.payload), seq: message.seq, storedAtMs: message.storedAtMs };
}

/** Whether the lease came from a backup, in which case its holder never ran in this installation. */
export async function isLeaseRestored(bus: Bus, { storedAtMs }: ObservedLease): Promise<boolean> {
  const { restoredMs = 0 } = await bus.readStreamBounds(HOOK_HISTORY_STREAM);
  return storedAtMs < restoredMs;
}

/**
 * A lease that this process holds. Writes through it must not overlap, and throw a ColonnadeError unless NATS confirms
 * them.
 */
export type HeldLeaderLease = Disposable & {
  term: string;
  /** The stream sequence of the claim. Everything that earlier leaders stored comes before it. */
  claimSeq: number;
  /** Aborted once another runner may be about to take over. */
  lost: AbortSignal;
  /** Gives the right answer even just after the process has stalled, before any timer has fired. */
  isHeld(): boolean;
  renewIfDue(): Promise<void>;
  /** Changes the record, which makes the next renewal due immediately. */
  amend(changes: Partial<LeaseRecord>): void;
  /** Stores entries in order. NATS rejects them once another runner has claimed the lease. */
  write(entries: readonly NewEntry[]): Promise<void>;
};

/**
 * Claims the lease, provided that nobody has written it since `afterSeq` (0 if there is no lease yet).
 * @returns undefined if another runner wrote it first
 */
export async function claimLease(
  bus: Bus,
  claim: LeaseRecord,
  afterSeq: number,
): Promise<HeldLeaderLease | undefined> {
  const sentMs = performance.now();
  const seq = await bus.appendEntry(HOOK_LEASE_SUBJECT, encode(zLease, claim), afterSeq);
  return seq === undefined ? undefined : holdLease(bus, claim, seq, sentMs);
}

function holdLease(bus: Bus, claim: LeaseRecord, claimSeq: number, claimedMs: number): HeldLeaderLease {
  const lost = new AbortController();
  let record = claim;
  let stored = claim;
  let seq = claimSeq;
  let renewedMs = claimedMs;
  const remainingMs = () => renewedMs + LEASE_HOLD_MS - performance.now();
  const scheduleExpiry = () => setTimeout(() => lost.abort(), Math.max(0, remainingMs()));
  let expiry = scheduleExpiry();
  const isHeld = () => {
    if (remainingMs() <= 0) lost.abort();
    return !lost.signal.aborted;
  };
  /**
   * @param send writes the record if the lease is still at `seq`
   * @returns whether it was stored
   */
  const renewWith = async (send: (payload: Uint8Array) => Promise<number | undefined>): Promise<boolean> => {
    if (!isHeld()) throw leaseLostError();
    const sent = record;
    const sentMs = performance.now();
    const next = await send(encode(zLease, sent));
    if (next === undefined) return false;
    stored = sent;
    seq = next;
    renewedMs = sentMs;
    clearTimeout(expiry);
    expiry = scheduleExpiry();
    return true;
  };
  /**
   * Finds out whether the lease was changed by another runner, or by one of our own writes whose acknowledgment was
   * lost.
   */
  const handleRejectedWrite = async (): Promise<never> => {
    const observed = await readLease(bus);
    if (observed !== undefined && observed.seq > seq) {
      if (observed.term === claim.term) seq = observed.seq;
      else lost.abort();
    }
    throw isHeld()
      ? new ColonnadeError('unavailable', 'NATS rejected a write under the lease')
      : leaseLostError();
  };
  const renewIfDue = async () => {
    if (record === stored && performance.now() - renewedMs < RENEW_MS) return;
    if (!(await renewWith((payload) => bus.appendEntry(HOOK_LEASE_SUBJECT, payload, seq))))
      await handleRejectedWrite();
  };
  return {
    term: claim.term,
    claimSeq,
    lost: lost.signal,
    isHeld,
    renewIfDue,
    amend(changes) {
      record = { ...record, ...changes };
    },
    async write(entries) {
      const appendBatch = (payload: Uint8Array) =>
        bus.appendEntries([...entries, { subject: HOOK_LEASE_SUBJECT, payload }], seq);
      if (await renewWith(appendBatch)) return;
      for (const entry of entries) {
        await renewIfDue();
        const entrySeq = await bus.appendFenced(entry, { subject: HOOK_LEASE_SUBJECT, seq });
        if (entrySeq === undefined) await handleRejectedWrite();
      }
    },
    [Symbol.dispose]() {
      clearTimeout(expiry);
      lost.abort();
    },
  };
}

export function leaseLostError(): ColonnadeError {
  return new ColonnadeError('unavailable', 'this hook-runner no longer leads');
}
