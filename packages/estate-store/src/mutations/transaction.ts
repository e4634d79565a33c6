import type { Await } from '../records/await.ts';
import type { ProtectionRecord } from '../records/records.ts';
import type { Rows } from '../records/rows.ts';
import type { Clock, OutboxDraft } from '../records/traces.ts';
import type { Basis } from '../rules/claims.ts';
import type { Clearance } from '../rules/protection.ts';
import type { Packed, Tx } from './tx.ts';

export type WriteHead = {
  /** The user's sub or the service's name, stored as `createdBy` and `updatedBy`. */
  by: string;
  /** Milliseconds since the epoch. */
  atMs: number;
  /** The user's reason for the change. */
  reason?: string | undefined;
  clearance?: Clearance | undefined;
  /**
   * The state that the write was checked against. A write without a basis makes no claims, and other writes' claims
   * cannot block it.
   */
  basis?: Basis | undefined;
};

export type BatchHead = WriteHead & { events: readonly Packed<OutboxDraft>[] };

/** An open transaction, implemented by each adapter. */
export type Transaction = {
  rows: Rows;
  readClock(): Await<Clock>;
  readClosedKids(): Await<readonly string[]>;
  readProtections(): Await<readonly ProtectionRecord[]>;
  /** Writes one tick: checks the basis, calls `run`, and stores the changed keys, the claims and the events. */
  makeTick(header: BatchHead, run: (tx: Tx) => Promise<void>): Promise<Clock>;
};
