import type { Value } from '@colonnade/value';

/** What writes leave beside the records. */

/** The one clock of the estate. A restore changes the incarnation, and then nothing cached may be used. */
export type Clock = { incarnation: string; tick: number };

/** What a cached piece of the estate is filed under; the merger drops exactly these when they change. */
export type ChangeKey =
  | `scope:${string}`
  | 'collections'
  | `minion:${string}/${string}`
  | `master:${string}`
  | `task:${string}`;

/** An event to be published, without what only the transaction knows (clock, position in the batch). */
export type OutboxDraft = { type: string; subject: string; data: Value };

export type OutboxRow = OutboxDraft & {
  tick: number;
  /** Position within the tick, from 0. */
  index: number;
  /** Milliseconds since the epoch, of the write. */
  timeMs: number;
};

export type AnswerDraft = {
  /** Principal and route and key, already joined by the caller. */
  scope: string;
  /** HMAC of the request body. */
  fingerprint: string;
  /** The answer to give again; the tick of the write is put in for `ticks` readers by the caller afterwards. */
  response: Value;
  expiresAtMs: number;
};

/** An answer kept for a repeated request. */
export type KeptAnswer = AnswerDraft & { tick: number };

export type Lease = { name: string; holder: string; fence: number; expiresAtMs: number };

/** A record that was changed or deleted. */
export type FormerRow = {
  /** `formerPrefix` and `tickKey`, so that the rows of a record stand together, the oldest first. */
  id: string;
  /** The record as JSON. It held from its own tick on. */
  was: string;
  isDeleted: boolean;
  endedBy: string;
  /** Milliseconds since the epoch. */
  endedAtMs: number;
  /** The first tick at which it did not hold any more. */
  tick: number;
};

/** Why a tick was made. `id` is its `tickKey`. */
export type NoteRow = { id: string; reason: string; tick: number };
