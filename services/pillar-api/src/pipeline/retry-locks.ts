import type { WriteBasis } from '@colonnade/estate-store';
import { invalidatesBasis } from './conflict-claims.ts';

/**
 * Lets a change that lost a race retry undisturbed, since a stream of fast writes would otherwise starve a slow one.
 * Only conflicting changes wait, and only within this process. Correctness depends on the store alone.
 */
export type RetryLocks = {
  /** Waits for earlier conflicting locks. Dispose of the result to release the lock. */
  acquire(basis: WriteBasis): Promise<Disposable>;
  /** Waits for any locks that a commit with this basis would invalidate. */
  waitForConflicts(basis: WriteBasis): Promise<void>;
};

export function createRetryLocks(): RetryLocks {
  const locks = new Set<{ basis: WriteBasis; released: Promise<void> }>();
  const waitFor = async (conflicts: (other: WriteBasis) => boolean) => {
    await Promise.all([...locks].filter((lock) => conflicts(lock.basis)).map(({ released }) => released));
  };
  return {
    async acquire(basis) {
      const earlier = waitFor((other) => invalidatesBasis(basis, other) || invalidatesBasis(other, basis));
      const { promise: released, resolve } = Promise.withResolvers<void>();
      const lock = { basis, released };
      locks.add(lock);
      await earlier;
      return {
        [Symbol.dispose]() {
          locks.delete(lock);
          resolve();
        },
      };
    },
    waitForConflicts: (basis) => waitFor((other) => invalidatesBasis(basis, other)),
  };
}
