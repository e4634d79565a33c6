import type { ProtectionRecord } from '../records/records.ts';
import type { Await, Rows } from '../records/rows.ts';
import type { Clock, OutboxDraft } from '../records/traces.ts';
import type { Basis } from '../rules/claims.ts';
import type { Clearance } from '../rules/protection.ts';
import type { Packed, Tx } from './tx.ts';

/** What a batch and an import have in common. */
export type WriteHead = {
  /** User sub or service name; becomes createdBy/updatedBy. */
  by: string;
  /** Milliseconds since the epoch. */
  atMs: number;
  /** Why the user writes it. */
  reason?: string | undefined;
  clearance?: Clearance | undefined;
  /** Without it, the write makes no claims and no claim can refuse it. */
  basis?: Basis | undefined;
};

export type BatchHead = WriteHead & { events: readonly Packed<OutboxDraft>[] };

/** An open transaction, as an adapter has it. */
export type Transaction = {
  rows: Rows;
  readClock(): Await<Clock>;
  readClosedKids(): Await<readonly string[]>;
  readProtections(): Await<readonly ProtectionRecord[]>;
  /** Makes a tick: checks the basis, runs the function, and stores the changed keys, the claims and the events. */
  makeTick(head: BatchHead, run: (tx: Tx) => Promise<void>): Promise<Clock>;
};
