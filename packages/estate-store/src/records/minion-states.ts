import type { MinionFailureKind, MinionStateName } from '@colonnade/contracts';

/**
 * The known state of a registered minion's pillar. These rows are evidence rather than part of the estate: writing one
 * doesn't advance the clock, copies leave them out, and those of another incarnation are ignored.
 */
export type MinionStateRow = {
  master: string;
  id: string;
  incarnation: string;
  /** Derived from the other fields, so that it can be counted. */
  state: MinionStateName;
  /** The last request. A refused inventory has no pillarenv. */
  askedAtMs?: number;
  pillarenv?: string;
  /**
   * Set while the last request is a failure. `stray` is a single request for a pillarenv that the minion may not use.
   * `failedTick` is the clock when the failure was stored.
   */
  fault?: MinionFailureKind | 'stray';
  code?: string;
  reason?: string;
  /** Cleared when the minion becomes gone, which takes the failure out of `health`. */
  failedAtMs?: number;
  failedTick?: number;
  /** The last request that succeeded. */
  servedAtMs?: number;
  servedTick?: number;
  servedGeneration?: string;
  /** The digest of the compiled pillar, the last tick that may have changed it, and the generation that first had it. */
  digest?: string;
  changedTick?: number;
  changedGeneration?: string;
  /** If the master serves generations: the one that the minion would get now. */
  acceptedGeneration?: string;
  isRejected: boolean;
  rejectedGeneration?: string;
  /** When this row was created, if that is known. */
  knownAtMs?: number;
  /** JSON that says which hosts of its master have listed its Salt key. See `applySaltKeyReport`. */
  keys?: string;
  goneAtMs?: number;
  rekeyedAtMs?: number;
};
