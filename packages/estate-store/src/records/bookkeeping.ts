import type { TraceContext } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';

/** The data that writes store besides the records themselves. */

/** The estate's clock. A restore changes the incarnation, which invalidates all caches. */
export type Clock = { incarnation: string; tick: number };

/** The cache key for a part of the estate. The merger drops exactly the entries whose keys changed. */
export type ChangeKey =
  | `scope:${string}`
  | 'collections'
  /** The first node-ready hook was installed, or the last one removed. */
  | 'veto-hook'
  | `minion:${string}/${string}`
  /** A registered minion's inventory. */
  | `inventory:${string}/${string}`
  | `master:${string}`
  | `task:${string}`;

/** An event to publish, before the transaction assigns its clock and position in the batch. */
export type OutboxDraft = {
  type: string;
  subject: string;
  data: Value;
  /** The trace of the write, if tracing is on. */
  trace?: TraceContext;
};

export type OutboxRow = OutboxDraft & {
  tick: number;
  /** Position within the tick, from 0. */
  index: number;
  /** The time of the write, in milliseconds since the epoch. */
  timeMs: number;
};

export type SavedResponseDraft = {
  /** The principal, route and idempotency key, already joined by the caller. */
  scope: string;
  /** HMAC of the request body. */
  fingerprint: string;
  /** The response to replay. The caller fills in the write's tick afterward. */
  response: Value;
  expiresAtMs: number;
};

/** A response saved for replaying to a repeated request. */
export type SavedResponse = SavedResponseDraft & { tick: number };

export type StoredLease = { name: string; holder: string; fence: number; expiresAtMs: number };

/** The previous state of a record that was changed or deleted. */
export type PreviousStateRow = {
  /** `previousStatePrefix` followed by `toTickKey`, so that a record's rows sort together, oldest first. */
  id: string;
  /** The previous record as JSON. Its own tick says when it took effect. */
  was: string;
  isDeleted: boolean;
  endedBy: string;
  /** Milliseconds since the epoch. */
  endedAtMs: number;
  /** The first tick at which this state was no longer valid. */
  tick: number;
};

/** The reason given for a tick, under its `toTickKey`, or the commit that it applied, under its `toAppliedCommitNoteKey`. */
export type TickNoteRow = { id: string; reason: string; tick: number };
