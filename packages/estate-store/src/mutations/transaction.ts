import type { Awaitable } from '../records/awaitable.ts';
import type { Clock, OutboxDraft } from '../records/bookkeeping.ts';
import type { ProtectionRecord } from '../records/records.ts';
import type { RowStore } from '../records/rows.ts';
import type { ProtectionClearance } from '../rules/protection.ts';
import type { WriteBasis } from '../rules/write-conflict-claims.ts';
import type { Packed, Tx } from './tx.ts';

export type WriteHeader = {
  /** The user's sub or the service's name, stored as `createdBy` and `updatedBy`. */
  by: string;
  /** Milliseconds since the epoch. */
  atMs: number;
  /** The user's reason for the change. */
  reason?: string | undefined;
  clearance?: ProtectionClearance | undefined;
  /**
   * The state that the write was checked against. A write without a basis makes no claims, and other writes' claims
   * cannot block it.
   */
  basis?: WriteBasis | undefined;
};

export type BatchHeader = WriteHeader & { events: readonly Packed<OutboxDraft>[] };

/** An open transaction, implemented by each adapter. */
export type Transaction = {
  rows: RowStore;
  readClock(): Awaitable<Clock>;
  readClosedKids(): Awaitable<readonly string[]>;
  readProtections(): Awaitable<readonly ProtectionRecord[]>;
  /** Writes one tick: checks the basis, calls `run`, and stores the changed keys, the claims and the events. */
  writeTick(header: BatchHeader, run: (tx: Tx) => Promise<void>): Promise<Clock>;
};
