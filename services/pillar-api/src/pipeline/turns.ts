import type { Basis } from '@colonnade/estate-store';
import { outdates } from './claims.ts';

/**
 * Lets a change that lost a race retry undisturbed, since a stream of fast writes would otherwise starve a slow one.
 * Only conflicting changes wait, and only within this process. Correctness depends on the store alone.
 */
export type Turns = {
  /** Waits for earlier conflicting turns. Dispose of the result to end the turn. */
  take(basis: Basis): Promise<Disposable>;
  /** Waits for any turns that a commit with this basis would invalidate. */
  giveWay(basis: Basis): Promise<void>;
};

export function createTurns(): Turns {
  const locks = new Set<{ basis: Basis; ended: Promise<void> }>();
  const waitFor = async (conflicts: (other: Basis) => boolean) => {
    await Promise.all([...locks].filter((lock) => conflicts(lock.basis)).map(({ ended }) => ended));
  };
  return {
    async take(basis) {
      const earlier = waitFor((other) => outdates(basis, other) || outdates(other, basis));
      const { promise: released, resolve } = Promise.withResolvers<void>();
      const lock = { basis, ended: released };
      locks.add(lock);
      await earlier;
      return {
        [Symbol.dispose]() {
          locks.delete(lock);
          resolve();
        },
      };
    },
    giveWay: (basis) => waitFor((other) => outdates(basis, other)),
  };
}
