import { LEASE_HOLD_MS, type ObservedLease } from '../leadership/lease.ts';

export type LeaderTermWatch = Disposable & {
  recordLease(lease: ObservedLease | undefined): void;
  /** Returns the leader's term, unless its lease may have run out. */
  current(): string | undefined;
};

/** Follows the lease, and calls `onEnd` when the leader changes or stops renewing it. */
export function followLeaderTerm(onEnd: () => void): LeaderTermWatch {
  let newest: { term: string; seq: number; atMs: number } | undefined;
  const expiry = setTimeout(onEnd, LEASE_HOLD_MS);
  const current = () => (newest && performance.now() - newest.atMs < LEASE_HOLD_MS ? newest.term : undefined);
  return {
    current,
    recordLease(lease) {
      if (lease === undefined || lease.seq === newest?.seq) return;
      // A lower number comes from a lagging server or, if no renewal follows, from a recreated stream.
      if (lease.seq < (newest?.seq ?? 0) && current() !== undefined) return;
      if (lease.term !== newest?.term) onEnd();
      newest = { term: lease.term, seq: lease.seq, atMs: performance.now() };
      expiry.refresh();
    },
    [Symbol.dispose]: () => clearTimeout(expiry),
  };
}
